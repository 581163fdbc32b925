package client

import (
	"encoding/json"
	"os"
	"path/filepath"
	"sync/atomic"
	"testing"

	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/rpc/wire"
)

const findPayment = "ledger_findPayment"

// paidElsewhere makes a payment using a separate idempotency store, and returns its ledger_findPayment result.
func paidElsewhere(t *testing.T, l *nonceLedger, change func(*keyedPayment)) wire.FoundPayment {
	p := newKeyedPayment(t)
	p.options.SkipLookup, p.options.ValidUntil = true, 1<<40
	change(&p)
	receipt := p.mustPay(t, dial(t, l.fakeNode))
	return wire.FoundPayment{Status: wire.PaymentApplied, Raw: p.record(t).Raw, Receipt: receipt}
}

func (p keyedPayment) record(t *testing.T) keyRecord {
	data, _, _ := p.options.Store.Load(t.Context(), p.options.IdempotencyKey)
	r, err := parseKeyRecord(data, p.options.IdempotencyKey)
	if err != nil {
		t.Fatal(err)
	}
	return r
}

func TestPayFindsTheEarlierPaymentAfterItsStoreIsLost(t *testing.T) {
	for _, status := range []string{wire.PaymentApplied, wire.PaymentPending} {
		l, p := newNonceLedger(t), newKeyedPayment(t)
		found := paidElsewhere(t, l, func(*keyedPayment) {})
		found.Status, p.signers = status, nil
		l.returns(findPayment, found)
		for range 2 {
			if r := p.mustPay(t, dial(t, l.fakeNode)); !r.Adopted || r.Hash != found.Receipt.Hash {
				t.Errorf("%s: %+v", status, r)
			}
		}
		if l.wantPayments(t, 1); l.count(findPayment) != 1 || l.count("ledger_simulate") != 1 {
			t.Errorf("%s: %v", status, l.calls)
		}
	}
}

func TestPayDoesNotPayAgainAfterItsStoreIsRestoredFromBackup(t *testing.T) {
	for _, keepsFailure := range []bool{false, true} {
		l, p := newNonceLedger(t), newKeyedPayment(t)
		l.refuse = 1
		_, _ = p.pay(t, dial(t, l.fakeNode))
		if !keepsFailure {
			_ = os.Remove(filepath.Join(p.options.Store.(DirectoryStore).KeyDir("invoice-17"), "2.json"))
		}
		l.returns(findPayment, paidElsewhere(t, l, func(*keyedPayment) {}))
		if r := p.mustPay(t, dial(t, l.fakeNode)); !r.Adopted {
			t.Errorf("%+v", r)
		}
		l.wantPayments(t, 1)
	}
}

// catchesUp makes the node give an outdated answer to the next two lookups.
func (n *fakeNode) catchesUp(outdated, current wire.FoundPayment) {
	var lookups atomic.Int32
	n.on(findPayment, func([]json.RawMessage) (any, *fakeError) {
		if lookups.Add(1) <= 2 {
			return outdated, nil
		}
		return current, nil
	})
}

func TestPayWaitsForANodeThatListsAFailedAttemptAsPending(t *testing.T) {
	for _, paid := range []bool{false, true} {
		l, p := newNonceLedger(t), newKeyedPayment(t)
		l.refuse = 1
		c := dial(t, l.fakeNode)
		_, _ = p.pay(t, c)
		lagging, current := wire.FoundPayment{Status: wire.PaymentPending, Raw: p.record(t).Raw}, wire.FoundPayment{Status: wire.PaymentNone}
		if paid {
			current = paidElsewhere(t, l, func(*keyedPayment) {})
		}
		l.catchesUp(lagging, current)
		if r := p.mustPay(t, c); r.Adopted != paid {
			t.Errorf("paid elsewhere: %v, receipt: %+v", paid, r)
		}
		l.wantPayments(t, 1)
	}
}

func TestPayReportsAnUnknownOutcomeIfItCannotLookUpEarlierPayments(t *testing.T) {
	other := paidElsewhere(t, newNonceLedger(t), func(p *keyedPayment) { p.options.Memo = "March" })
	for name, answer := range map[string]func(*nonceLedger){
		"gateway":         func(l *nonceLedger) { l.fails(findPayment, codeMethodNotFound, wire.ErrorData{}) },
		"older node":      func(l *nonceLedger) { l.fails(findPayment, codeMethodNotFound, wire.ErrorData{Name: "methodNotFound"}) },
		"indexing":        func(l *nonceLedger) { l.fails(findPayment, wire.CodeUnavailable, wire.ErrorData{Name: "catchingUp"}) },
		"null":            func(l *nonceLedger) { l.returns(findPayment, nil) },
		"another payment": func(l *nonceLedger) { l.returns(findPayment, other) },
	} {
		older := newNonceLedger(t)
		l := newNonceLedger(t)
		p := newKeyedPayment(t)
		older.fails(findPayment, codeMethodNotFound, wire.ErrorData{Name: "methodNotFound"})
		answer(l)
		p.options.ValidUntil = 1 // Pay waits for a node only until the expiry
		_, err := p.pay(t, dial(t, older.fakeNode, l.fakeNode))
		if err == nil || err.(*Error).Outcome != wire.OutcomeUnknown || older.count("ledger_simulate") != 0 {
			t.Errorf("%s: %v", name, err)
		}
	}
}

func TestStoredReceiptIsRejectedOnlyIfItsBlockHashChanged(t *testing.T) {
	l, p := newNonceLedger(t), newKeyedPayment(t)
	found := paidElsewhere(t, l, func(*keyedPayment) {})
	found.Receipt.Height, found.Receipt.BlockHash = 3, crypto.Hash{1}
	l.returns(findPayment, found)
	c := dial(t, l.fakeNode)
	p.mustPay(t, c)
	l.returns("ledger_getBlock", wire.Block{Height: 3, Hash: crypto.Hash{2}})
	if _, err := p.pay(t, c); wants(t, err, NameHistoryChanged).Outcome != "" {
		t.Error(err)
	}
	l.fails("ledger_getBlock", wire.CodeNotFound, wire.ErrorData{Name: "unknownHeight"})
	p.mustPay(t, c)
	l.returns("ledger_getBlock", wire.Block{Height: 3, Hash: crypto.Hash{1}})
	p.mustPay(t, c)
	l.Close()
	p.mustPay(t, c)
	l.wantPayments(t, 1)
}

func TestFollowFailsIfTheBlockAtItsCheckpointWasReplaced(t *testing.T) {
	n := newFake(t, "net-a")
	n.on("ledger_getBlock", func(params []json.RawMessage) (any, *fakeError) {
		var height uint64
		_ = json.Unmarshal(params[0], &height)
		return wire.Block{Height: height, Hash: crypto.Hash{byte(height)}}, nil
	})
	c := dial(t, n)
	for stored, changed := range map[Checkpoint]bool{{}: false, {3, crypto.Hash{3}}: false, {3, crypto.Hash{9}}: true} {
		checkpoint, yielded := stored, false
		f := &follower{options: wire.SubscribeOptions{Cursor: &wire.Cursor{Height: 3}}, passed: stored, checkpoint: &checkpoint,
			yield: func(wire.Notice, error) bool { yielded = true; return true }}
		err := f.take(t.Context(), c, wire.Notice{Cursor: wire.Cursor{Height: 4, Index: wire.IndexBlockEnd}})
		if changed {
			wants(t, err, NameHistoryChanged)
		}
		if yielded == changed || (checkpoint == Checkpoint{4, crypto.Hash{4}}) == changed {
			t.Errorf("%v: yielded %t at %v, %v", stored, yielded, checkpoint, err)
		}
	}
}

func TestCheckpointVerificationFailsIfTheAPIKeyIsRejected(t *testing.T) {
	n := newFake(t, "net-a")
	n.fails("ledger_getBlock", wire.CodeInvalidInput, wire.ErrorData{Name: "keyUnknown"})
	f := &follower{passed: Checkpoint{3, crypto.Hash{3}}}
	wants(t, f.pass(t.Context(), dial(t, n), wire.Notice{}), "keyUnknown")
}

func TestChangingAnOperationAfterBuildDoesNotAffectTheTransaction(t *testing.T) {
	p := newKeyedPayment(t)
	body, err := dial(t, newNonceLedger(t).fakeNode).Build(t.Context(), p.sender, p.op, BuildOptions{})
	if p.leg().Reference = "changed"; err != nil || body.Op.(*ledger.Transfer).Legs[0].Reference != "INV-17" {
		t.Errorf("%+v, %v", body.Op, err)
	}
}

func TestClientRetriesUntilTheReceiptProofIsAvailable(t *testing.T) {
	const method = "ledger_getReceiptProof"
	n := newFake(t, "net-a")
	n.on(method, func([]json.RawMessage) (any, *fakeError) {
		n.returns(method, struct{}{})
		return nil, &fakeError{wire.CodeUnavailable, "not yet", wire.ErrorData{Name: "notYetProvable"}}
	})
	if p, err := dial(t, n).ReceiptProof(t.Context(), crypto.Hash{1}); p == nil || err != nil {
		t.Errorf("%v, %v", p, err)
	}
}
