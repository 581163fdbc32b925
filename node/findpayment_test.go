package node

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"testing"

	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/ledger/store/pebbledb"
	"github.com/tallystick/tallystick/node/storage/index"
	"github.com/tallystick/tallystick/rpc/native"
	"github.com/tallystick/tallystick/rpc/wire"
)

// submitTagged submits a transfer whose memo is an idempotency tag derived from the nonce.
func (n *testnet) submitTagged(nonce ledger.Nonce) *ledger.Tx {
	b := n.nodes[0].backend
	body := n.transfer(b.Net, nonce).Body
	body.Memo = fmt.Sprintf("idem:%032x", uint64(nonce))
	tx, _ := ledger.Sign(b.Net, body, ledger.SchemeBodyHash, n.keys[0])
	if v, err := submit(n.t.Context(), b, tx.Raw); err != nil || v.Code != ledger.Applied {
		n.t.Fatal(v, err)
	}
	return tx
}

// awaitPayment polls FindPayment until the payment is applied. It fails if the payment is ever reported as unknown.
func (n *testnet) awaitPayment(tx *ledger.Tx) {
	for b := n.nodes[0].backend; ; {
		found, err := b.FindPayment(n.t.Context(), tx.Sender, wire.ContentHash(b.Net, &tx.Body))
		if errors.Is(err, native.ErrIndexing) || errors.Is(err, native.ErrCatchingUp) {
			continue
		}
		if err != nil || !bytes.Equal(found.Raw, tx.Raw) || (found.Receipt != nil) != (found.Status == wire.PaymentApplied) {
			n.t.Fatalf("nonce %d: %+v, %v", tx.Nonce, found, err)
		}
		if found.Receipt != nil {
			return
		}
	}
}

func TestPaymentAcceptedByTheMempoolIsNeverReportedAsUnknown(t *testing.T) {
	t.Parallel()
	net := newTestnet(t, 1)
	net.startAll()
	net.commit(0, 0)
	var tx *ledger.Tx
	for nonce := range ledger.Nonce(6) {
		tx = net.submitTagged(1 + nonce)
		net.awaitPayment(tx)
	}
	node := net.nodes[0]
	options, dir := index.Options{Network: node.Network(), Genesis: node.data.Genesis.Events}, node.data.Home.IndexDir()
	b := *node.backend
	net.stop(0) // freezes the heights of the ledger and the index

	noWait, cancel := context.WithCancel(t.Context())
	cancel()
	expect := func(what, dir string, behind bool, want error) {
		x, err := index.Open(dir, options)
		noErrors(t, err)
		defer x.Close()
		if want == nil && x.Height() < b.Store.Height() { // the node stopped between a commit and its indexing
			want = native.ErrIndexing
		}
		b.Index, b.Behind = x, func() bool { return behind }
		if found, err := b.FindPayment(noWait, tx.Sender, crypto.Hash{}); !errors.Is(err, want) || err == nil && found.Status != wire.PaymentNone {
			t.Errorf("%s: %+v, %v", what, found, err)
		}
	}
	expect("a complete index", dir, false, nil)
	expect("a node that is behind", dir, true, native.ErrCatchingUp)
	expect("an index that is being rebuilt", t.TempDir(), false, native.ErrIndexing)

	db, err := pebbledb.Open("index", dir, 0)
	noErrors(t, err)
	// Deletes the key that tracks backfill progress, to simulate an index of release 0.4.0.
	noErrors(t, db.DeleteSync([]byte("x")), db.Close())
	expect("an index that awaits the backfill", dir, false, native.ErrIndexing)
	net.startAll()
	net.awaitPayment(tx)
}
