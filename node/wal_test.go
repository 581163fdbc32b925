//go:build long

package node

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/cometbft/cometbft/consensus"

	"github.com/tallystick/tallystick/node/blockreaders"
)

// A crash between saving a block and writing its end-of-height marker leaves the WAL without the marker. Startup adds
// it.
func TestMissingEndOfHeightMarkerIsAdded(t *testing.T) {
	t.Parallel()
	n := newTestnet(t, 1)
	n.calm()
	n.startAll()
	n.reach(0, n.commit(0, 0)+1) // wait until consensus is idle, so that deleting the WAL loses no vote
	n.stop()
	path := n.files.Home(0).ConsensusLogFile()
	if err := os.RemoveAll(filepath.Dir(path)); err != nil {
		t.Fatal(err)
	}
	wal := openLog(t, path) // a new WAL starts with the marker of height 0
	closeLog(t, wal)

	node, err := New(n.configuration(0), string(n.files.Home(0)), Options{BlockReaders: new(blockreaders.Services), Logger: n.log})
	if err != nil {
		t.Fatal(err)
	}
	n.nodes[0] = node
	height := node.engine.Chain.BlockStore.Height() // the node has replayed its blocks, but has not started consensus
	if err := node.Start(t.Context()); err != nil {
		t.Fatal(err)
	}
	n.commit(0, 1)
	n.stop()
	wal = openLog(t, path)
	defer closeLog(t, wal)
	found, has, err := wal.SearchForEndHeight(height, &consensus.WALSearchOptions{})
	if err != nil || !has {
		t.Fatalf("the log has no end of height %d: %v", height, err)
	}
	if err := found.Close(); err != nil {
		t.Error(err)
	}
}

func openLog(t *testing.T, path string) *consensus.BaseWAL {
	t.Helper()
	wal, err := consensus.NewWAL(path)
	if err != nil {
		t.Fatal(err)
	}
	if err := wal.Start(); err != nil {
		t.Fatal(err)
	}
	return wal
}

func closeLog(t *testing.T, wal *consensus.BaseWAL) {
	t.Helper()
	if err := wal.Stop(); err != nil {
		t.Error(err)
	}
	wal.Wait()
}
