//go:build long

package node

import (
	"os"
	"testing"
	"time"

	"github.com/tallystick/tallystick/ledger"
)

// A crash loses the latest blocks of the receipt index, whose writes are not synced. The restarted node must
// not answer from that older state, in which payments that it has confirmed do not exist.
func TestRestartedNodeStillReportsConfirmedPayments(t *testing.T) {
	t.Parallel()
	const payments = 20
	net := newTestnet(t, 1)
	net.calm()
	net.startAll()
	net.commit(0, 0)
	net.stop()
	index, stale := net.files.Home(0).IndexDir(), t.TempDir()
	if err := os.CopyFS(stale, os.DirFS(index)); err != nil {
		t.Fatal(err)
	}

	net.startAll()
	var served ledger.Height
	for nonce := ledger.Nonce(1); nonce <= payments; nonce++ {
		served = net.commit(0, nonce)
	}
	// Delete the saved execution results, so that the index must re-execute the blocks and still lags after startup.
	if _, err := net.nodes[0].engine.Chain.DeleteResults(int64(served - 1)); err != nil {
		t.Fatal(err)
	}
	net.stop()
	if err := os.RemoveAll(index); err != nil {
		t.Fatal(err)
	}
	if err := os.CopyFS(index, os.DirFS(stale)); err != nil {
		t.Fatal(err)
	}

	began := time.Now()
	n := net.start(0)
	if time.Since(began) >= 5*time.Second { // on a slow machine, Start may have stopped waiting
		net.until("the index has caught up", func() bool { return n.Height() >= served })
	}
	if height := n.Height(); height < served {
		t.Errorf("the restarted node serves height %d, but had served height %d", height, served)
	}
	if receipt, err := n.backend.ReceiptByNonce(net.keys[0].Address(), payments); receipt == nil || err != nil {
		t.Errorf("the receipt of the last payment: %v, %v", receipt, err)
	}
}
