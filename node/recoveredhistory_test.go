//go:build long

package node

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/tallystick/tallystick/config"
	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/node/control"
	"github.com/tallystick/tallystick/node/devnet/devnettest"
	"github.com/tallystick/tallystick/node/storage/archive"
	"github.com/tallystick/tallystick/node/storage/archiver"
	"github.com/tallystick/tallystick/node/storage/datadir"
	"github.com/tallystick/tallystick/node/storage/snapshot"
	"github.com/tallystick/tallystick/tools/recovery"
)

// replicated is a network of a running validator that retains all blocks and a stopped replica that retains 20 blocks.
// Both take snapshots only on request.
type replicated struct {
	*testnet
	replica int
	archive string // the replica's storage.archive
	nonce   ledger.Nonce
}

func newReplicated(t *testing.T) *replicated {
	n := &replicated{testnet: newTestnet(t, 1)}
	n.setEvidenceAge(10, time.Second)
	n.replica = n.stranger()
	n.o.Configure = func(i int, c *config.Config) {
		devnettest.Quick(i, c)
		c.Snapshot.Interval, c.Explorer.Listen = 0, ""
		if i == n.replica {
			c.Snapshot.Interval = 720 * time.Hour
			c.Storage.Keep, c.Storage.Archive = "20 blocks", n.archive
		}
	}
	n.start(0)
	n.reach(0, 2)
	ids := make(ledger.NodeIDs, 2)
	for i := range ids {
		noErrors(t, ids[i].UnmarshalText([]byte(n.files.Identities[i].NodeID)))
	}
	slices.SortFunc(ids, func(a, b ledger.NodeID) int { return slices.Compare(a[:], b[:]) })
	n.apply(n.act(0, &ledger.SetNodes{NodeIDs: ids}))
	return n
}

// growUntil commits blocks until `done` returns true.
func (n *replicated) growUntil(done func() bool) {
	for ; !done(); n.nonce++ {
		n.commit(0, n.nonce)
	}
}

func (n *replicated) grow(blocks ledger.Height) {
	end := n.nodes[0].Height() + blocks
	n.growUntil(func() bool { return n.nodes[0].Height() >= end })
}

func (n *replicated) takeSnapshot(i int) ledger.Height {
	n.reach(i, n.nodes[0].Height())
	_, err := n.nodes[i].snapshots.TakeNow(n.t.Context(), quietly)
	if err != nil {
		n.t.Fatal(err)
	}
	return slices.Max(n.nodes[i].snapshots.Heights())
}

func (n *replicated) prunesTo(height ledger.Height) {
	n.until("the replica prunes", func() bool { return n.nodes[n.replica].engine.Chain.Base() >= int64(height) })
}

func TestJoiningFromASnapshotAvoidsOrReportsAGapInTheBlockArchive(t *testing.T) {
	t.Parallel()
	n := newReplicated(t)
	home := n.files.Home(n.replica)
	short := n.archived(0, t.TempDir())
	n.grow(3)
	older := n.takeSnapshot(0)
	long := n.archived(0, t.TempDir())
	n.grow(3)
	newer := n.takeSnapshot(0)
	join := func(dir string, want ledger.Height, wantWarning string) {
		t.Helper()
		n.archive = dir
		noErrors(t, os.RemoveAll(home.DataDir()))
		warning := ""
		report := recovery.JoinReporter{Chunks: func(_, _ int) {}, Reporter: control.Reporter{Progress: quietly}}
		report.Notify = func(text string) {
			if strings.HasPrefix(text, "Warning") && !datadir.HasBlockStore(home) {
				warning = text
			}
		}
		joined, err := recovery.Join(t.Context(), n.configuration(n.replica), string(home), false, n.log, report)
		noErrors(t, err)
		if joined.Height != want || !strings.Contains(warning, wantWarning) || wantWarning == "" && warning != "" {
			t.Fatalf("joined at %d with %q; want %d with %q", joined.Height, warning, want, wantWarning)
		}
	}
	join(t.TempDir(), newer, "it is unknown whether")

	join(long.Dir, older, "")
	n.start(n.replica)
	n.reach(n.replica, newer+2)
	if a := n.archived(n.replica, long.Dir); a.First() != 1 || a.Last() < newer {
		t.Errorf("the archive has blocks %d to %d", a.First(), a.Last())
	}
	n.stop(n.replica)

	join(short.Dir, newer, fmt.Sprintf("will lack blocks %d to %d", short.Last()+1, newer-1))
	n.start(n.replica)
	step := n.takeSnapshot(n.replica)
	n.takeSnapshot(n.replica)
	if err := archiver.Create(t.Context(), home, short.Dir, archiver.Options{}); !strings.Contains(fmt.Sprint(err), "Closing a gap") {
		t.Errorf("extending across the gap: %v", err)
	}
	closed := n.archived(0, short.Dir).Last() // closes the gap in the archive from a node with full history
	n.grow(archiver.RangeBlocks + 1)
	n.prunesTo(step)
	n.until("the replica archives", func() bool { last, _ := archive.LastHeight(short.Dir); return last > closed })
}

func TestRestoredNodeContinuesToPrune(t *testing.T) {
	t.Parallel()
	n := newReplicated(t)
	home := n.files.Home(n.replica)
	snapshots := func() (heights []ledger.Height) {
		all, err := snapshot.List(home.SnapshotsDir())
		noErrors(t, err)
		for _, s := range all {
			heights = append(heights, s.Height)
		}
		return heights
	}
	n.grow(30)
	archived := n.archived(0, t.TempDir())
	last, err := n.rebuild(n.replica, archived)
	noErrors(t, err)
	top := last.Height
	steps := []ledger.Height{top - 25, top - 20, top - 15, top - 10, top - 5}
	if got := snapshots(); !slices.Equal(got, steps) {
		t.Fatalf("the restore from an archive took snapshots at %v; want %v", got, steps)
	}
	n.stop(0)
	n.start(n.replica)
	n.prunesTo(steps[1])
	n.stop(n.replica)

	// A restore must recreate the deleted proofs of validator set changes (LinksDir), which new snapshots need.
	noErrors(t, os.RemoveAll(home.LinksDir()))
	_, err = n.rebuild(n.replica, archived)
	_, missing := os.Stat(home.LinksDir())
	noErrors(t, err, missing)

	// A damaged snapshot must not prevent the backup.
	put(t, filepath.Join(home.SnapshotsDir(), snapshot.DirectoryName(steps[2])), "state-000000.gz", nil, 0o600)
	put(t, string(home), "config.toml", []byte("[storage]\nkeep = \"20 blocks\"\n"), 0o600)
	dir := t.TempDir()
	_, _, err = recovery.Backup(t.Context(), string(home), dir, quietly)
	noErrors(t, err, os.RemoveAll(home.DataDir()))
	_, err = recovery.RestoreBackup(t.Context(), dir, string(home), recovery.RestoreOptions{}, quietly)
	noErrors(t, err)
	if got, want := snapshots(), []ledger.Height{steps[1], steps[3], steps[4]}; !slices.Equal(got, want) {
		t.Fatalf("the backup has snapshots at %v; want %v", got, want)
	}
	n.start(0)
	n.start(n.replica)
	n.ready(0)
	n.grow(10)
	n.prunesTo(steps[3])
}
