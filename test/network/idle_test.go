//go:build long

package network

import (
	"bytes"
	"context"
	"encoding/json"
	"testing"
	"time"

	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/rpc/wire"
)

// An idle network must produce at most one empty block per heartbeat interval, even after load or an
// expired transaction.
func TestIdleNetworkProducesOnlyHeartbeatBlocks(t *testing.T) {
	t.Parallel()
	n := New(t, 4, Options{})
	n.StartAll()
	load := n.StartLoad(LoadOptions{})
	load.WaitReceipts(100)
	load.Stop()
	n.WaitCaughtUp(0)
	n.idles()

	t.Run("expired in the pool", func(t *testing.T) {
		hash := n.submitExpiring(0)
		n.WaitHeight(0, n.Height()+1)
		n.idles()
		n.neverStood(hash)
	})
	t.Run("expired while the network stood still", func(t *testing.T) {
		n.Stop(2)
		n.Stop(3)
		hash := n.submitExpiring(1)
		n.Start(2)
		n.Start(3)
		n.WaitCaughtUp(n.All()...)
		n.idles()
		n.neverStood(hash)
	})
	load.Verify(n.All()...)
	n.SameChain(n.All()...)
}

// idles checks that the block times of an idle network are at least one heartbeat apart.
func (n *Network) idles() {
	n.t.Helper()
	const blocks = 4
	first := n.WaitHeight(0, n.Height()+1).Height
	n.WaitHeight(0, first+blocks)
	times := make([]uint64, 0, blocks+1)
	for _, raw := range n.Blocks(0, first, first+blocks) {
		var b wire.Block
		if err := json.Unmarshal(raw, &b); err != nil {
			n.t.Fatal(err)
		}
		if len(b.Transactions) != 0 {
			n.t.Fatalf("block %d of an idle network has transactions", b.Height)
		}
		times = append(times, b.Time)
	}
	// A block's time is the commit time of its parent, in whole seconds.
	if passed, want := times[blocks]-times[1], uint64((blocks-1)*heartbeat/time.Second)-1; passed < want {
		n.t.Fatalf("%d empty blocks span %d s by their times %d, with a heartbeat of %s", blocks, passed, times, heartbeat)
	}
}

// submitExpiring sends validator i a transfer that is valid now, but expires before the next block. It retries if a
// block is committed first.
func (n *Network) submitExpiring(i int) (hash crypto.Hash) {
	n.t.Helper()
	const account, farNonce = 5, 900
	n.Until("a transaction that is about to expire is admitted", func() error {
		status, err := n.RPC(i).Status(context.Background())
		if err != nil {
			return err
		}
		nonce := ledger.Nonce(status.Height%100) + farNonce
		raw := n.Transfer(account, nonce, 1, status.BlockTime)
		hash = crypto.Keccak256(raw)
		_, err = n.RPC(i).Call(context.Background(), Ask("ledger_sendRawTransaction", wire.Bytes(raw)))
		return err
	})
	return hash
}

// neverStood checks that a transaction is neither pending nor committed on any validator.
func (n *Network) neverStood(hash crypto.Hash) {
	n.t.Helper()
	for _, i := range n.All() {
		for _, method := range []string{"ledger_getReceipt", "ledger_getTransaction"} {
			if got := n.Answers(i, Ask(method, hash))[0]; !bytes.Equal(got, []byte("null")) {
				n.t.Fatalf("%s of an expired transaction on %s: %s", method, n.validators[i].name(), got)
			}
		}
	}
}
