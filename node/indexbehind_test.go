//go:build long

package node

import (
	"context"
	"errors"
	"testing"

	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/ledger/store"
	"github.com/tallystick/tallystick/node/storage/index"
	"github.com/tallystick/tallystick/rpc/native"
)

// An index that is being rebuilt can be at a height whose state has been pruned. State must then return ErrCatchingUp.
func TestStateReadFailsWhileIndexLags(t *testing.T) {
	t.Parallel()
	n := newTestnet(t, 1)
	n.startAll()
	node := n.nodes[0]
	for nonce := ledger.Nonce(0); node.data.Ledger.Height() <= store.HistoryHeights+1; nonce++ {
		n.commit(0, nonce)
	}
	x, err := index.Open(t.TempDir(), index.Options{Network: node.Network(), Genesis: node.data.Genesis.Events})
	if err != nil {
		t.Fatal(err)
	}
	source := node.source()
	source.Committed = func() ledger.Height { return 1 }
	ctx, cancel := context.WithCancel(t.Context())
	ended := make(chan error, 1)
	go func() { ended <- x.Run(ctx, source) }()
	if err := x.WaitHeight(t.Context(), 1); err != nil {
		t.Fatal(err)
	}
	behind := *node.backend
	behind.Index = x
	if state, err := behind.State(); !errors.Is(err, native.ErrCatchingUp) || state != nil {
		t.Errorf("the state is %v, %v", state, err)
	}
	if status, err := behind.Status(t.Context()); err != nil || !status.CatchingUp {
		t.Errorf("the status is %+v, %v", status, err)
	}
	if view, err := behind.View(1); err != nil {
		t.Errorf("the view is %v, %v", view, err)
	}
	cancel()
	if err := errors.Join(<-ended, x.Close()); err != nil {
		t.Error(err)
	}
}

// Bulk payments search the history for duplicates, unless the node reports that it is catching up.
func TestNodeReportsCatchingUpUntilItsIndexIsRebuilt(t *testing.T) {
	t.Parallel()
	n := newTestnet(t, 1)
	n.startAll()
	n.commit(0, 0)
	n.stop()
	n.startAll()
	n.commit(0, 1)
	node := n.nodes[0]
	empty, err := index.Open(t.TempDir(), index.Options{Network: node.Network(), Genesis: node.data.Genesis.Events})
	noErrors(t, err)
	defer empty.Close()
	b := *node.backend
	b.Behind = func() bool { return false }
	for _, b.Index = range []*index.Index{node.data.Index, empty} {
		if status, err := b.Status(t.Context()); err != nil || status.CatchingUp != (b.Index == empty) {
			t.Errorf("the status is %+v, %v", status, err)
		}
	}
}
