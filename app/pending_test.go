package app

import (
	"errors"
	"testing"

	"github.com/ethereum/go-ethereum/rlp"
	"pgregory.net/rapid"

	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/ledger"
)

// pendingNow lists the pending transactions in order of arrival.
func (c *chain) pendingNow() (raws [][]byte) {
	c.WaitingAfter(0, func(w Waiting) bool {
		raws = append(raws, w.Tx.Raw)
		return true
	})
	return raws
}

// A commit drops pending transactions that have expired or whose nonce is spent. A transaction that merely lacks funds
// stays pending, so that its sender gets a receipt for the failure.
func TestCommitDropsExpiredAndSpentButNotUnfundedTransactions(t *testing.T) {
	c := newChain(t, Options{}, nil)
	c.block()
	short := c.transfer("bob", 0, "carol", 5)
	short.ValidUntil = ledger.UnixTime(c.time + 1)
	expiring := c.sign(short, ledger.SchemeBodyHash, "bob")
	poor := c.pay("alice", 1, "bob", funds)
	loser := c.pay("carol", 0, "bob", 5)
	kept := c.pay("carol", 1, "bob", 5)
	for _, raw := range [][]byte{expiring, poor, loser, kept} {
		wantCode(t, "new", c.check(raw), ledger.Applied)
	}
	c.block(c.pay("alice", 0, "carol", 1), c.pay("carol", 0, "bob", 6)) // alice's pending payment now exceeds her balance
	wantTxs(t, "after a rival won", c.pendingNow(), expiring, poor, kept)
	c.block()
	wantTxs(t, "after one expired", c.pendingNow(), poor, kept)
	if res := c.block(poor, kept); codesOf(res)[0] != ledger.CodeInsufficientBalance {
		t.Errorf("the poor transaction: %v", codesOf(res))
	}
	wantTxs(t, "after all stood in a block", c.pendingNow())
	wantCode(t, "the nonce of the expired one", c.check(c.pay("bob", 0, "carol", 7)), ledger.Applied)
}

func TestTransactionRejectedForAHighNonceCanBeResubmittedLater(t *testing.T) {
	c := newChain(t, Options{}, nil)
	c.block()
	raw := c.pay("alice", 1500, "bob", 1)
	if res := c.block(raw); codesOf(res)[0] != ledger.CodeNonceTooHigh {
		t.Fatal(codesOf(res))
	}
	c.block(c.pay("alice", 1000, "bob", 1))
	wantCode(t, "again", c.check(raw), ledger.Applied)
	wantTxs(t, "waits", c.pendingNow(), raw)
}

func TestCommitDropsTransactionsBelowTheNonceWindow(t *testing.T) {
	c := newChain(t, Options{}, nil)
	c.block()
	low, high := c.pay("alice", 0, "bob", 1), c.pay("alice", 100, "bob", 1)
	for _, raw := range [][]byte{low, high} {
		wantCode(t, "new", c.check(raw), ledger.Applied)
	}
	for nonce := uint64(1000); nonce <= 4000; nonce += 1000 {
		c.block(c.pay("alice", nonce, "bob", 1))
	}
	wantTxs(t, "both still fit", c.pendingNow(), low, high)
	c.block(c.pay("alice", ledger.WindowBelow, "bob", 1))
	wantTxs(t, "the lower one fell out", c.pendingNow(), high)
	c.block(c.pay("alice", ledger.WindowBelow+100, "bob", 1))
	wantTxs(t, "both fell out", c.pendingNow())
}

// If an account's keys or status change, the mempool rechecks that account's transactions and all co-signed transactions.
// If a network parameter changes, it rechecks everything. A balance change causes no recheck.
func TestMempoolRechecksOnlyTransactionsThatAStateChangeMayAffect(t *testing.T) {
	c := newChain(t, Options{}, nil)
	c.block()
	delivery := c.sign(c.delivery(0), ledger.SchemeBodyHash, "alice", "bob")
	payment := c.pay("carol", 0, "bob", 1)
	for _, raw := range [][]byte{delivery, payment} {
		wantCode(t, "new", c.check(raw), ledger.Applied)
	}
	record := c.changed
	freeze := func(a *ledger.Account) { a.Status = ledger.StatusFrozen }
	for _, test := range []struct {
		name    string
		changes []ledger.Change
		want    [][]byte
	}{
		{"nothing", nil, nil},
		{"the same", []ledger.Change{record("carol", func(*ledger.Account) {})}, nil},
		{"other keys", []ledger.Change{record("carol", func(a *ledger.Account) {
			a.Authority = ledger.Authority{Keys: []ledger.Key{{Address: address("dave"), Weight: 1}}, Threshold: 1}
		})}, [][]byte{delivery, payment}},
		{"the sender", []ledger.Change{record("alice", freeze)}, [][]byte{delivery}},
		{"who must agree", []ledger.Change{record("bob", freeze)}, [][]byte{delivery}},
		{"several", []ledger.Change{record("alice", freeze), record("bob", freeze)}, [][]byte{delivery}},
		{"the parameters", []ledger.Change{{Key: []byte(ledger.KeyParams), Value: []byte{1}}}, [][]byte{delivery, payment}},
		{"a newcomer", []ledger.Change{{Key: ledger.KeyAccount(address("newcomer")), Value: record("carol", freeze).Value}}, nil},
		{"a balance", []ledger.Change{{Key: ledger.KeyBalance(address("alice"), c.Network().Settlement), Value: []byte{1}}}, nil},
	} {
		now := c.latest.Load()
		found, err := c.pending.affected(test.changes, now, now)
		if err != nil {
			t.Fatal(err)
		}
		var raws [][]byte
		for _, e := range found {
			raws = append(raws, e.tx.Raw)
		}
		wantTxs(t, test.name, raws, test.want...)
	}
}

// changed returns a state change that modifies the named account.
func (c *chain) changed(name string, change func(*ledger.Account)) ledger.Change {
	c.t.Helper()
	a := c.account(name)
	change(&a)
	value, err := rlp.EncodeToBytes([]any{
		uint64(a.Status), uint64(a.Window.Next), []byte{}, a.Authority.Threshold, a.Authority.Keys, memberBytes(a.Member),
		a.Balances, a.Holds,
	})
	if err != nil {
		c.t.Fatal(err)
	}
	return ledger.Change{Key: ledger.KeyAccount(address(name)), Value: value}
}

// If PrepareProposal skips an invalid transaction, the next commit rechecks and drops it, so it cannot stay pending
// forever.
func TestTransactionSkippedByAProposalIsRechecked(t *testing.T) {
	c := newChain(t, Options{}, nil)
	c.block()
	now := c.latest.Load()
	hopeless := c.Decode(c.sign(c.transfer("alice", 0, "bob", 1), ledger.SchemeBodyHash, "bob"))
	c.pending.add(hopeless, crypto.Address{}, now.height, "")
	wantTxs(t, "proposed", c.prepare())
	if c.pending.len() != 1 {
		t.Fatal("it waits no more before the commit")
	}
	c.block()
	if c.pending.len() != 0 {
		t.Error("it waits still")
	}
}

func TestMempoolEnforcesCountAndByteLimits(t *testing.T) {
	for name, o := range map[string]Options{"number": {PendingTxs: 2}, "bytes": {PendingBytes: 5000}} {
		c := newChain(t, o, nil)
		c.block()
		first := c.pay("alice", 0, "bob", 1)
		second := c.pay("alice", 1, "bob", 1)
		third := c.pay("alice", 2, "bob", 1)
		wantCode(t, name, c.check(first), ledger.Applied)
		wantCode(t, name, c.check(second), ledger.Applied)
		if _, err := c.Admit(third); !errors.Is(err, ErrPoolFull) {
			t.Errorf("%s: %v", name, err)
		}
		if _, err := c.Offer(third, "a peer"); !errors.Is(err, ErrPoolFull) || c.HasRoom() {
			t.Errorf("%s: from a peer: %v, %v", name, err, c.HasRoom())
		}
		wantCode(t, "what waits already", c.check(first), ledger.Applied)
		c.block(first)
		wantCode(t, name, c.check(third), ledger.Applied)
	}
	c := newChain(t, Options{MaxTxBytes: 100}, nil)
	c.block()
	wantCode(t, "one too large", c.check(c.pay("alice", 0, "bob", 1)), ledger.CodeTooLarge)
}

// A block is committed after a transaction is validated, but before it is added to the mempool.
func TestMempoolRejectsTransactionValidatedOnStaleState(t *testing.T) {
	c := newChain(t, Options{}, nil)
	c.block()
	tx := c.Decode(c.pay("alice", 0, "bob", 1))
	before := c.latest.Load().height
	c.block(tx.Raw)
	if what, _, _ := c.pending.add(tx, crypto.Address{}, before, ""); what != stale || c.pending.len() != 0 {
		t.Errorf("answered %d, %d wait", what, c.pending.len())
	}
}

// roomy returns mempool limits without per-account or per-member quotas.
func roomy(txs int) pendingLimits {
	all := bound{txs, 16 << 20}
	return pendingLimits{all, all, all}
}

// numberedTx returns a transaction with only the fields that the pending table reads.
func numberedTx(sender byte, nonce uint64, until uint64) *ledger.Tx {
	return &ledger.Tx{
		Hash: crypto.Keccak256([]byte{sender, byte(nonce), byte(until)}), Raw: make([]byte, 10),
		Body: ledger.Body{Sender: crypto.Address{sender}, Nonce: ledger.Nonce(nonce), ValidUntil: ledger.UnixTime(until)},
	}
}

// Random operations are applied to the mempool and to a plain list, which must stay equal. Removed transactions must
// leave no entries behind.
func TestMempoolMatchesAPlainListUnderRandomOperations(t *testing.T) {
	rapid.Check(t, func(r *rapid.T) {
		p := newPendingTable(roomy(1000), newBlockPacer(0))
		var list []*ledger.Tx
		drop := func(dead func(*ledger.Tx) bool) {
			var kept []*ledger.Tx
			for _, tx := range list {
				if !dead(tx) {
					kept = append(kept, tx)
				}
			}
			list = kept
		}
		draw := func(r *rapid.T) *ledger.Tx {
			tx := numberedTx(byte(rapid.IntRange(1, 3).Draw(r, "sender")), rapid.Uint64Range(0, 5).Draw(r, "nonce"), rapid.Uint64Range(0, 4).Draw(r, "until"))
			tx.Op = &ledger.ChangeIssuer{To: crypto.Address{9}} // exercises the index of co-signed transactions
			return tx
		}
		r.Repeat(map[string]func(*rapid.T){
			"add": func(r *rapid.T) {
				tx := draw(r)
				what, _, first := p.add(tx, crypto.Address{tx.Sender[0] % 2}, 0, "")
				if (what == added) != p.has(tx, list) || first != (what == added && len(list) == 0) {
					r.Fatalf("added: %d, first %v", what, first)
				}
				if what == added {
					list = append(list, tx)
				}
			},
			"spend": func(r *rapid.T) {
				tx := draw(r)
				p.spend([]*ledger.Tx{tx}, []ledger.TxResult{{Code: ledger.Applied}})
				drop(func(x *ledger.Tx) bool { return x.Sender == tx.Sender && x.Nonce == tx.Nonce })
			},
			"expire": func(r *rapid.T) {
				now := ledger.UnixTime(rapid.Uint64Range(0, 4).Draw(r, "now"))
				p.expire(now)
				drop(func(x *ledger.Tx) bool { return x.ValidUntil != 0 && x.ValidUntil < now })
			},
			"sweep": func(*rapid.T) { p.sweep() },
			"": func(r *rapid.T) {
				var got []*ledger.Tx
				p.after(0, func(e *pendingTx) bool { got = append(got, e.tx); return true })
				if len(got) != len(list) || p.len() != len(list) || p.size() != PendingBytes(10)*int64(len(list)) {
					r.Fatalf("%d wait, %d are counted, want %d", len(got), p.len(), len(list))
				}
				until, nonces := 0, 0
				for i, tx := range list {
					if got[i] != tx || p.get(tx.Hash) != tx || p.byNonce(tx.Sender, tx.Nonce) != tx {
						r.Fatalf("transaction %d is another", i)
					}
					if tx.ValidUntil != 0 {
						until++
					}
				}
				for _, s := range p.senders {
					nonces += len(s.nonces)
				}
				if p.expiring.Size() != until || nonces != len(list) || len(p.shared) != len(list) {
					r.Fatal("something that is gone has left a trace")
				}
			},
		})
	})
}

// has reports whether the table contains tx, and no transaction in list has the same sender and nonce.
func (p *pendingTable) has(tx *ledger.Tx, list []*ledger.Tx) bool {
	for _, x := range list {
		if x.Sender == tx.Sender && x.Nonce == tx.Nonce {
			return false
		}
	}
	return p.get(tx.Hash) == tx
}

// A reader that resumes from its cursor sees each pending transaction once, however many were removed in between.
func TestMempoolCursorStaysValidWhenTransactionsAreRemoved(t *testing.T) {
	p := newPendingTable(roomy(10_000), newBlockPacer(0))
	var seq uint64
	seen := 0
	for round := range uint64(50) {
		for n := range uint64(100) {
			p.add(numberedTx(byte(round), n, 0), crypto.Address{}, 0, "")
		}
		for more := true; more; {
			count := 0
			next := p.after(seq, func(*pendingTx) bool { count++; return count <= 30 })
			seen += min(count, 30)
			more, seq = next != seq, next
		}
		for n := range uint64(99) {
			p.spend([]*ledger.Tx{numberedTx(byte(round), n, 0)}, []ledger.TxResult{{Code: ledger.Applied}})
		}
	}
	if seen != 5000 || p.len() != 50 || len(p.arrived) > 2*50+minSweep+1 {
		t.Errorf("saw %d of 5000; %d wait among %d", seen, p.len(), len(p.arrived))
	}
}

// memberBytes encodes a member's address as in an account record.
func memberBytes(m crypto.Address) []byte {
	if m.IsZero() {
		return nil
	}
	return m[:]
}

func TestMempoolFreesMemoryOfRemovedTransactions(t *testing.T) {
	p, raw := newPendingTable(roomy(10), newBlockPacer(0)), make([]byte, ledger.MaxTxBytes)
	for nonce := range uint64(200) {
		tx := numberedTx(1, nonce, 0)
		tx.Raw = raw
		p.insert(tx, nil, crypto.Address{}, "")
		p.remove(p.byID(tx))
		if held := len(p.arrived) * len(raw); held > maxUnsweptBytes {
			t.Fatalf("an empty mempool holds %d bytes of transactions", held)
		}
	}
}

// PendingByNonce returns the transaction in this node's mempool with the given sender
// and nonce.
func (a *Application) PendingByNonce(sender crypto.Address, nonce ledger.Nonce) (*ledger.Tx, bool) {
	tx := a.pending.byNonce(sender, nonce)
	return tx, tx != nil
}

// byNonce returns the pending transaction with the given sender and nonce, or nil.
func (p *pendingTable) byNonce(sender crypto.Address, nonce ledger.Nonce) *ledger.Tx {
	p.mu.Lock()
	defer p.mu.Unlock()
	if s := p.senders[sender]; s != nil {
		if e := s.nonces[nonce]; e != nil {
			return e.tx
		}
	}
	return nil
}
