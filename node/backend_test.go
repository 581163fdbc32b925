//go:build long

package node

import (
	"errors"
	"testing"

	"github.com/tallystick/tallystick/config"
	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/rpc/native"
)

// Resubmitting a committed transaction succeeds even if the mempool is full.
func TestResubmissionSucceedsWhenMempoolIsFull(t *testing.T) {
	t.Parallel()
	testSubmitAgain(t, native.ErrPoolFull, func(c *config.Config) { c.Mempool.MaxTxs = 1 })
}

// Resubmitting a committed transaction succeeds even if the account's quota is exhausted.
func TestResubmissionSucceedsWhenQuotaIsExhausted(t *testing.T) {
	t.Parallel()
	testSubmitAgain(t, native.ErrAccountQuota, func(c *config.Config) { c.Mempool.AccountTxs = 1 })
}

func testSubmitAgain(t *testing.T, refusal error, bound func(*config.Config)) {
	net := newTestnet(t, 2)
	configure := net.o.Configure
	net.o.Configure = func(i int, c *config.Config) {
		configure(i, c)
		bound(c)
	}
	net.startAll()
	net.commit(0, 0)
	net.stop(1) // halts the chain, so transactions stay pending
	node := *net.nodes[0].backend
	old := net.transfer(node.Net, 0)
	waits := net.transfer(node.Net, 1)
	fresh := net.transfer(node.Net, 2)
	if v, err := submit(t.Context(), &node, waits.Raw); err != nil || v.Code != 0 {
		t.Fatal(v, err)
	}
	for name, now := range map[string]bool{"no room": false, "catching up": true} {
		node.Behind = func() bool { return now }
		if v, err := node.Submit(t.Context(), old.Raw); err != nil || v.Hash != old.Hash || v.Code != 0 {
			t.Errorf("%s: a committed transaction again: %v, %v", name, v, err)
		}
		if v, err := node.Submit(t.Context(), waits.Raw); err != nil || v.Hash != waits.Hash || v.Code != 0 {
			t.Errorf("%s: a waiting transaction again: %v, %v", name, v, err)
		}
		want := refusal
		if now {
			want = native.ErrCatchingUp
		}
		if _, err := node.Submit(t.Context(), fresh.Raw); !errors.Is(err, want) {
			t.Errorf("%s: a new transaction: %v, want %v", name, err, want)
		}
	}
}

func TestCommittedTxCanBeResubmittedEvenIfItsNonceIsTooOld(t *testing.T) {
	t.Parallel()
	net := newTestnet(t, 1)
	net.startAll()
	for nonce := ledger.Nonce(0); nonce <= 5000; nonce += 1000 {
		net.commit(0, nonce)
	}
	b := net.nodes[0].backend
	if v, err := submit(t.Context(), b, net.transfer(b.Net, 0).Raw); err != nil || v.Code != ledger.Applied {
		t.Errorf("a paid transaction: %v, %v", v, err)
	}
	if v, err := submit(t.Context(), b, net.transfer(b.Net, 1).Raw); err != nil || v.Code != ledger.CodeNonceTooLow {
		t.Errorf("an unpaid transaction: %v, %v", v, err)
	}
	if s, err := b.Status(t.Context()); err != nil || s.EarliestHeight != 1 || s.EarliestBlockTime == 0 {
		t.Errorf("status %+v, %v", s, err)
	}
}

// Before block 1 there is no committed state, and a client is told to wait.
func TestStateReadsReturnErrCatchingUpBeforeTheFirstBlock(t *testing.T) {
	t.Parallel()
	net := newTestnet(t, 2) // one validator alone cannot commit a block
	node := net.start(0)
	if r, err := node.backend.State(); !errors.Is(err, native.ErrCatchingUp) {
		t.Errorf("State is %v, %v, want %v", r, err, native.ErrCatchingUp)
	}
	if r, _, err := node.backend.StateAt(0); !errors.Is(err, native.ErrCatchingUp) {
		t.Errorf("StateAt is %v, %v, want %v", r, err, native.ErrCatchingUp)
	}
	net.stop(0)
}

// An admitted transaction can always be found, by hash and by nonce, even while it moves from the mempool to the index.
func TestTransactionIsFoundWhileBeingCommitted(t *testing.T) {
	t.Parallel()
	net := newTestnet(t, 1)
	net.startAll()
	net.commit(0, 0)
	b := net.nodes[0].backend
	sender := net.keys[0].Address()
	follow := func() { // Follow times out after a second, so call it until the index catches up
		for top := b.Store.Height(); b.Height() < top && t.Context().Err() == nil; {
			b.Follow(t.Context())
		}
	}
	for nonce := ledger.Nonce(1); nonce <= 12; nonce++ {
		tx := net.transfer(b.Net, nonce)
		if v, err := submit(t.Context(), b, tx.Raw); err != nil || v.Code != ledger.Applied {
			t.Fatal(v, err)
		}
		for committed := false; !committed; {
			found, err := b.Transaction(tx.Hash)
			if err == nil && found == nil {
				follow()
				found, err = b.Transaction(tx.Hash)
			}
			if err != nil || found == nil {
				t.Fatalf("nonce %d: a transaction that was admitted is not known: %v", nonce, err)
			}
			waiting, err := b.Pending(native.PendingQuery{Sender: &sender, Limit: 10})
			if err != nil {
				t.Fatal(err)
			}
			if committed = len(waiting.Items) == 0; !committed {
				continue
			}
			follow()
			if r, err := b.Receipt(tx.Hash); err != nil || r == nil {
				t.Fatalf("nonce %d: it waits no more, and has no receipt: %v", nonce, err)
			}
		}
	}
}
