// Package scrub slowly verifies a running node's database tables and snapshots, so that damage to a file that is rarely
// read is found while peers and backups still have the data. It reports damage, and neither repairs it nor stops the node.
//
// Files are read one at a time, outside the databases, so the scrubber fills none of their caches and delays no
// compaction. It saves its position and findings in data/scrub.json, and continues from there after a restart.
//
// Releases up to 0.6.0 could lose records without leaving a wrong checksum. The scrubber therefore also checks the
// retained blocks and their validator sets, once for each data directory; see history.go.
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

	cometdb "github.com/cometbft/cometbft-db"
	sm "github.com/cometbft/cometbft/state"
	"github.com/prometheus/client_golang/prometheus"

	"github.com/tallystick/tallystick/internal/atomicfile"
	"github.com/tallystick/tallystick/internal/awake"
	"github.com/tallystick/tallystick/internal/textfile"
	"github.com/tallystick/tallystick/node/setup/nodehome"
	"github.com/tallystick/tallystick/node/storage/backupcheck"
	"github.com/tallystick/tallystick/node/storage/datadir"
	"github.com/tallystick/tallystick/node/storage/disk"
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
	History History           `json:"history"`
}

// Load returns a node's saved state, or an empty state if it cannot be read. The next pass finds any damage again.
func Load(home nodehome.Dir) (s State) {
	if data, err := textfile.Read(home.ScrubFile(), textfile.MaxBytes); err != nil || json.Unmarshal(data, &s) != nil || s.Damaged == nil {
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
	if isChainDatabase(name) {
		return "check the disk, stop the node, then " + datadir.Remedy(home, file) +
			" from before the loss; if no other node has the chain, first read docs/recover/one-node.md#lost-blocks-and-validator-sets"
	}
	return "check the disk, stop the node, then " + datadir.Remedy(home, filepath.Dir(file))
}

// Scrubber verifies the files of one node. Its fields belong to the goroutine that calls Run.
type Scrubber struct {
	data     *datadir.Dir
	blocks   sm.BlockStore
	states   sm.Store
	state    State
	saved    time.Time // when save last ran
	damaged  prometheus.Gauge
	unrested int // bytes read since the last rest
}

// New loads the saved state, and registers the metric. The receipt index must be open, and `blocks` must be the store
// that the node prunes.
func New(data *datadir.Dir, blocks sm.BlockStore, states cometdb.DB, registry prometheus.Registerer) *Scrubber {
	s := &Scrubber{data: data, state: Load(data.Home), damaged: prometheus.NewGauge(prometheus.GaugeOpts{
		Name: "tallystick_storage_damaged_files", Help: "Databases, tables and snapshots that have failed background verification.",
	})}
	s.blocks, s.states = blocks, backupcheck.StateStore(states)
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

// pass verifies the files that were damaged, which may have been repaired, then the history if it is due, and then the
// files after the saved position. Newer files wait for the next pass, so that a pass ends however fast the node
// writes.
func (s *Scrubber) pass(ctx context.Context) {
	s.saved = time.Now()
	defer s.save()
	for _, name := range slices.Sorted(maps.Keys(s.state.Damaged)) {
		if !isChainDatabase(name) {
			s.check(ctx, name)
		}
	}
	s.checkHistory(ctx)
	if s.checkFiles(ctx, s.list(), &s.state.After); ctx.Err() == nil {
		s.state.After = ""
	}
}

// checkFiles verifies the names that follow a saved position, and advances that position.
func (s *Scrubber) checkFiles(ctx context.Context, names []string, after *string) {
	for _, name := range names {
		if name <= *after || s.state.Damaged[name] != "" {
			continue
		}
		if s.check(ctx, name); ctx.Err() != nil {
			return
		}
		if *after = name; time.Since(s.saved) > saveInterval {
			s.save()
		}
	}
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
	err := s.verify(ctx, filepath.Join(s.data.Home.DataDir(), name))
	used := func() bool { return slices.Contains(s.list(), name) }
	failed := err != nil && used() && awake.Sleep(ctx, confirmAfter) && used()
	if !failed {
		err = nil
	}
	s.record(ctx, name, err)
}

// record reports or clears the damage to a name. An error that says nothing about the data changes neither.
func (s *Scrubber) record(ctx context.Context, name string, err error) {
	file, before := filepath.Join(s.data.Home.DataDir(), name), len(s.state.Damaged)
	switch errno, _ := errors.AsType[syscall.Errno](err); {
	case ctx.Err() != nil:
	case err == nil:
		delete(s.state.Damaged, name)
	case errno.Temporary() || disk.Exhausted(err) || errors.Is(err, fs.ErrPermission):
		s.data.Log.Warn("cannot verify a stored file", "file", file, "err", disk.Advise(err, file))
	default:
		s.state.Damaged[name] = err.Error()
		s.data.Log.Error("a stored file is damaged", "file", file, "err", err.Error(), "advice", Remedy(s.data.Home, name))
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
	s.saved = time.Now()
	if saved := Load(s.data.Home); saved.After != s.state.After || saved.History != s.state.History || !maps.Equal(saved.Damaged, s.state.Damaged) {
		data, _ := json.Marshal(s.state) // every State can be encoded
		if err := atomicfile.WriteFile(s.data.Home.ScrubFile(), 0o600, data); err != nil {
			s.data.Log.Warn("cannot save the progress of background verification", "err", err)
		}
	}
	s.damaged.Set(float64(len(s.state.Damaged)))
}
