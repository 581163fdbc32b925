// Package scrub slowly verifies a running node's database tables and snapshots, so that damage to a file that is rarely
// read is found while peers and backups still have the data. It reports damage, and neither repairs it nor stops the node.
//
// Files are read one at a time, outside the databases, so the scrubber fills none of their caches and delays no
// compaction. It saves its position and findings in data/scrub.json, and continues from there after a restart.
package scrub

import (
	"context"
	"encoding/json"
	"errors"
	"io/fs"
	"maps"
	"os"
	"path"
	"path/filepath"
	"slices"
	"syscall"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/tallystick/tallystick/client/awake"
	"github.com/tallystick/tallystick/config/atomicfile"
	"github.com/tallystick/tallystick/config/textfile"
	"github.com/tallystick/tallystick/node/setup/nodehome"
	"github.com/tallystick/tallystick/node/storage/backupcheck"
	"github.com/tallystick/tallystick/node/storage/datadir"
	"github.com/tallystick/tallystick/node/storage/snapshot"
)

const (
	bytesPerSecond = 4 << 20
	restBytes      = bytesPerSecond / 16 // read between two rests
	passInterval   = time.Hour           // from the end of one pass to the start of the next
	saveInterval   = time.Minute
	confirmAfter   = time.Second // lets the node finish deleting an obsolete snapshot
)

// State is the scrubber's saved progress. Its names are relative to the data directory.
type State struct {
	After   string            `json:"after"`   // the last name that the current pass has verified
	Damaged map[string]string `json:"damaged"` // the error for each damaged name
}

func stateFile(home nodehome.Dir) string { return filepath.Join(home.DataDir(), "scrub.json") }

// Load returns a node's saved state, or an empty state if it cannot be read. The next pass finds any damage again.
func Load(home nodehome.Dir) (s State) {
	if data, err := textfile.Read(stateFile(home), textfile.MaxBytes); err != nil || json.Unmarshal(data, &s) != nil || s.Damaged == nil {
		return State{Damaged: map[string]string{}}
	}
	return s
}

// Remedy tells the operator how to repair a name in State.Damaged.
func Remedy(home nodehome.Dir, name string) string {
	file := filepath.Join(home.DataDir(), name)
	if filepath.Dir(file) == home.SnapshotsDir() {
		return "check the disk, run `tally snapshot create`, then delete " + file + " and restart the node"
	}
	return "check the disk, stop the node, then " + datadir.Remedy(home, filepath.Dir(file))
}

// Scrubber verifies the files of one node. Its fields belong to the goroutine that calls Run.
type Scrubber struct {
	data     *datadir.Dir
	state    State
	damaged  prometheus.Gauge
	unrested int // bytes read since the last rest
}

// New loads the saved state, and registers the metric. The receipt index must be open.
func New(data *datadir.Dir, registry prometheus.Registerer) *Scrubber {
	s := &Scrubber{data: data, state: Load(data.Home), damaged: prometheus.NewGauge(prometheus.GaugeOpts{
		Name: "tallystick_storage_damaged_files", Help: "Database tables and snapshots that have failed background verification.",
	})}
	s.damaged.Set(float64(len(s.state.Damaged)))
	registry.MustRegister(s.damaged)
	return s
}

// Run verifies the files repeatedly until ctx ends.
func (s *Scrubber) Run(ctx context.Context) {
	for ok := true; ok; ok = awake.Sleep(ctx, passInterval) {
		s.pass(ctx)
	}
}

// pass verifies the files that were damaged, which may have been repaired, and then those after the saved position.
// Newer files wait for the next pass, so that a pass ends however fast the node writes.
func (s *Scrubber) pass(ctx context.Context) {
	defer s.save()
	for _, name := range slices.Sorted(maps.Keys(s.state.Damaged)) {
		s.check(ctx, name)
	}
	saved := time.Now()
	for _, name := range s.list() {
		if name <= s.state.After || s.state.Damaged[name] != "" {
			continue
		}
		if s.check(ctx, name); ctx.Err() != nil {
			return
		}
		if s.state.After = name; time.Since(saved) > saveInterval {
			saved = time.Now()
			s.save()
		}
	}
	s.state.After = ""
}

// list returns the sorted names of the complete snapshots, and of the tables that the databases use.
func (s *Scrubber) list() (names []string) {
	dir := s.data.Home.DataDir()
	manifests, _ := fs.Glob(os.DirFS(dir), "snapshots/[0-9]*/manifest.json") // the pattern is valid
	for _, manifest := range manifests {
		names = append(names, path.Dir(manifest))
	}
	for _, table := range slices.Concat(s.data.Databases.Tables(), s.data.Ledger.Tables(), s.data.Index.Tables()) {
		name, _ := filepath.Rel(dir, table) // both paths are absolute
		names = append(names, name)
	}
	slices.Sort(names)
	return names
}

// check verifies a file, and records the result. A file that the node no longer uses is not damaged.
func (s *Scrubber) check(ctx context.Context, name string) {
	file := filepath.Join(s.data.Home.DataDir(), name)
	err, before := s.verify(ctx, file), len(s.state.Damaged)
	used := func() bool { return slices.Contains(s.list(), name) }
	failed := err != nil && used() && awake.Sleep(ctx, confirmAfter) && used()
	switch errno, _ := errors.AsType[syscall.Errno](err); {
	case ctx.Err() != nil:
	case !failed:
		delete(s.state.Damaged, name)
	case errno.Temporary() || errors.Is(err, fs.ErrPermission):
		s.data.Log.Warn("cannot verify a stored file", "file", file, "err", err)
	default:
		s.state.Damaged[name] = err.Error()
		s.data.Log.Error("a stored file is damaged", "file", file, "err", err, "advice", Remedy(s.data.Home, name))
	}
	if len(s.state.Damaged) != before {
		s.save()
	}
}

func (s *Scrubber) verify(ctx context.Context, file string) error {
	if filepath.Dir(file) != s.data.Home.SnapshotsDir() {
		return backupcheck.Table(file, func(bytes int) error { return s.pace(ctx, bytes) })
	}
	stored, err := snapshot.Open(file)
	if err != nil {
		return err
	}
	if err := stored.State(func(key, value []byte) error { return s.pace(ctx, len(key)+len(value)) }); err != nil {
		return err
	}
	_, err = stored.Prove(s.data.Genesis)
	return err
}

// pace limits the rate of reading. It returns an error once ctx has ended.
func (s *Scrubber) pace(ctx context.Context, bytes int) error {
	if s.unrested += bytes; s.unrested >= restBytes {
		awake.Sleep(ctx, time.Duration(s.unrested)*time.Second/bytesPerSecond)
		s.unrested = 0
	}
	return ctx.Err()
}

// save writes the state if it has changed, and then updates the metric.
func (s *Scrubber) save() {
	if saved := Load(s.data.Home); saved.After != s.state.After || !maps.Equal(saved.Damaged, s.state.Damaged) {
		data, _ := json.Marshal(s.state) // it contains only strings
		if err := atomicfile.WriteFile(stateFile(s.data.Home), 0o600, data); err != nil {
			s.data.Log.Warn("cannot save the progress of background verification", "err", err)
		}
	}
	s.damaged.Set(float64(len(s.state.Damaged)))
}
