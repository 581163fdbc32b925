//go:build long

package node

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"testing"

	sm "github.com/cometbft/cometbft/state"

	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/ledger/store"
	"github.com/tallystick/tallystick/node/storage/replay"
	"github.com/tallystick/tallystick/tools/audit"
)

// Once a block is indexed, its execution results are deleted from CometBFT's store. Proofs, the explorer, audits and index
// rebuilds must still work, even if a rebuild is interrupted.
func TestIndexedResultsCanBeDeletedFromCometBFT(t *testing.T) {
	t.Parallel()
	net := newTestnet(t, 1)
	net.startAll()
	var receipts []string
	all := func() (out []string) {
		for nonce := range ledger.Nonce(8) {
			receipt, err := net.nodes[0].backend.ReceiptByNonce(net.keys[0].Address(), nonce)
			if err != nil || receipt == nil {
				t.Fatalf("the receipt of transfer %d: %v, %v", nonce, receipt, err)
			}
			text, err := json.Marshal([]any{receipt, net.proofOfReceipt(0, receipt.Hash)})
			if err != nil {
				t.Fatal(err)
			}
			out = append(out, string(text))
		}
		return out
	}
	same := func(when string) {
		t.Helper()
		for i, text := range all() {
			if text != receipts[i] {
				t.Errorf("%s transfer %d has\n%s\nand had\n%s", when, i, text, receipts[i])
			}
		}
		checkExplorer(t, net.nodes[0].explorerSource(), net.nodes[0].Height())
	}
	var last ledger.Height
	for nonce := range ledger.Nonce(9) {
		last = net.commit(0, nonce)
	}
	receipts = all()

	if more, err := net.nodes[0].engine.Chain.DeleteResults(int64(last)); more || err != nil {
		t.Fatalf("more to remove: %v, %v", more, err)
	}
	for _, height := range []int64{1, int64(last)} {
		if _, err := net.nodes[0].engine.Chain.States.LoadFinalizeBlockResponse(height); !errors.As(err, new(sm.ErrNoABCIResponsesForHeight)) {
			t.Errorf("the results of block %d are still there: %v", height, err)
		}
		if has, err := net.nodes[0].engine.Chain.BlockDB.Has(fmt.Appendf(nil, "SC:%d", height)); has || err != nil {
			t.Errorf("the commit that was seen first of block %d is still there: %v, %v", height, has, err)
		}
	}
	same("after that")

	// Stopping the node cancels a block replay.
	n, quit := net.nodes[0], make(chan struct{})
	close(quit)
	stopping := &replay.Results{Data: n.data, Chain: n.engine.Chain, Stopping: quit}
	if _, err := stopping.Recompute(n.engine.Chain.LoadBlock(int64(last))); !errors.Is(err, context.Canceled) {
		t.Errorf("a node that stops runs blocks again: %v", err)
	}
	if err := stopping.Close(); err != nil {
		t.Fatal(err)
	}
	net.commit(0, 9)
	net.stop()
	if _, err := audit.OfHome(t.Context(), net.files.Home(0), audit.Request{
		Dir:      filepath.Join(t.TempDir(), "audit"),
		Progress: func(_, _ ledger.Height) {},
	}); err != nil {
		t.Errorf("an audit misses them: %v", err)
	}
	net.start(0)
	net.ready(0)

	again := filepath.Join(net.files.Home(0).IndexDir(), "rerun")
	for _, when := range []string{"with a new index", "with a new index that was begun"} {
		net.stop()
		home := net.files.Home(0)
		if err := os.RemoveAll(home.IndexDir()); err != nil {
			t.Fatal(err)
		}
		if when != "with a new index" {
			// Leaves an empty store, as if a replay had been interrupted at its first block.
			begun, err := store.Open(again, store.Options{})
			if err != nil || begun.Close() != nil {
				t.Fatal(err)
			}
		}
		net.start(0)
		net.ready(0)
		same(when)
		if _, err := os.Stat(again); !errors.Is(err, os.ErrNotExist) {
			t.Errorf("%s the blocks' own state is still there: %v", when, err)
		}
	}
}
