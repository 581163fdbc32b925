//go:build long

package node

import (
	"bytes"
	"io"
	"os"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"github.com/tallystick/tallystick/config"
	"github.com/tallystick/tallystick/node/devnet/devnettest"
	"github.com/tallystick/tallystick/node/storage/snapshot"
	"github.com/tallystick/tallystick/tools/recovery"
)

// dropBalances rewrites a snapshot without its balances, but with valid chunk hashes.
func dropBalances(t *testing.T, s *snapshot.Snapshot) {
	dir := filepath.Join(t.TempDir(), "wrong")
	about := snapshot.Manifest{Network: s.Network, NetworkHash: s.NetworkHash, Height: s.Height, Time: s.Time, Root: s.Root}
	w, err := snapshot.NewWriter(dir, about, func(time.Duration) error { return nil })
	noErrors(t, err, w.State(func(yield func(key, value []byte) bool) {
		noErrors(t, s.State(func(key, value []byte) error {
			if !bytes.HasPrefix(key, []byte("balance/")) && !yield(key, value) {
				return io.ErrShortWrite
			}
			return nil
		}))
	}))
	noErrors(t, w.Proof(func(to io.Writer) error { _, err := io.Copy(to, s.Proof()); return err }), w.Close())
	noErrors(t, os.RemoveAll(s.Dir), os.CopyFS(s.Dir, os.DirFS(dir)))
}

func TestLedgerAndIndexAreRebuiltFromASnapshotThatMatchesItsRoot(t *testing.T) {
	t.Parallel()
	net := newTestnet(t, 4)
	net.o.Configure = func(i int, c *config.Config) {
		devnettest.Quick(i, c)
		c.Snapshot.Interval = 0
	}
	net.startAll()
	const joined = 3 // lacks the early blocks, like a pruned node
	take := func(i int) {
		_, err := net.nodes[i].snapshots.TakeNow(t.Context(), quietly)
		noErrors(t, err)
	}
	take(0)
	net.stop(joined)
	home := net.files.Home(joined)
	noErrors(t, os.RemoveAll(home.DataDir()))
	_, err := net.join(joined)
	noErrors(t, err)
	net.start(joined)
	take(joined)
	take(joined)
	net.stop(joined)
	all, err := snapshot.List(home.SnapshotsDir())
	if err != nil || len(all) != 3 {
		t.Fatalf("%d snapshots: %v", len(all), err)
	}
	dropBalances(t, all[0]) // the first choice for the index
	dropBalances(t, all[2]) // the first choice for the ledger
	noErrors(t, os.RemoveAll(home.LedgerDir()), os.RemoveAll(home.IndexDir()))

	n := net.start(joined)
	if base := n.data.Index.Base(); base != all[1].Height {
		t.Errorf("the index starts at %d, want %d", base, all[1].Height)
	}
	net.until("the wrong snapshots are moved aside", func() bool { return n.snapshots.All()[0].Height == all[1].Height })
	if heights := n.snapshots.Heights(); slices.Contains(heights, all[2].Height) {
		t.Errorf("the snapshots of heights %v are offered", heights)
	}
	take(joined)
	_, _, err = recovery.Backup(t.Context(), string(home), t.TempDir(), quietly)
	noErrors(t, err)
}
