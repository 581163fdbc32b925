package client

import (
	"encoding/json"
	"testing"
	"time"

	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/rpc/wire"
)

func statusFrom(earliest uint64) wire.Status {
	return wire.Status{NetworkID: "net-a", ChainID: 7077, Height: 5, SettlementAsset: settlement, EarliestHeight: earliest}
}

func TestUnusableSinceIsRejectedAndNeverFailsAPaidKey(t *testing.T) {
	l, p := newNonceLedger(t), newKeyedPayment(t)
	c := dial(t, l.fakeNode)
	keyless, skipping, future := p, p, p
	p.options.Since, future.options.Since = time.Now().Add(time.Hour), time.Now().Add(2*time.Hour)
	keyless.options = PayOptions{Since: time.Unix(1, 0)}
	skipping.options.Since, skipping.options.SkipLookup = time.Unix(1, 0), true
	expect := func(p keyedPayment, outcome string) {
		t.Helper()
		if _, err := p.pay(t, c); wants(t, err, NameIdempotencyKey).Outcome != outcome {
			t.Errorf("%v: want the outcome %s", err, outcome)
		}
	}
	expect(keyless, wire.OutcomeFailed)
	expect(skipping, wire.OutcomeFailed)
	expect(future, wire.OutcomeFailed)
	p.mustPay(t, c)
	expect(future, wire.OutcomeUnknown)
	expect(skipping, wire.OutcomeUnknown)
	l.wantPayments(t, 1)
}

func TestFailedAttemptDoesNotHideAnotherNodesPendingAttempt(t *testing.T) {
	attempt := func(expiry ledger.UnixTime) keyRecord {
		p := newKeyedPayment(t)
		p.options.ValidUntil = expiry
		p.mustPay(t, dial(t, newNonceLedger(t).fakeNode))
		r := p.record(t)
		r.Outcome, r.Receipt = wire.OutcomeUnknown, nil
		return r
	}
	failed, live, own := attempt(1<<40), attempt(1<<40+1), attempt(1<<40+2)
	failed.Outcome = wire.OutcomeFailed
	node := func(earliest uint64, pending keyRecord) *fakeNode {
		l := newNonceLedger(t)
		l.returns("ledger_status", statusFrom(earliest))
		l.returns(findPayment, wire.FoundPayment{Status: wire.PaymentPending, Raw: pending.Raw})
		l.returnsFailureOf(failed)
		return l.fakeNode
	}
	unaware := newNonceLedger(t)
	unaware.returnsFailureOf(failed)
	for _, c := range []struct {
		since time.Time
		nodes []*fakeNode
	}{
		{time.Unix(1, 0), []*fakeNode{node(5, live), node(1, failed), unaware.fakeNode}},
		{time.Time{}, []*fakeNode{node(5, failed), node(1, live)}},
		{time.Time{}, []*fakeNode{node(1, failed), node(1, live)}},
	} {
		for _, stored := range []keyRecord{failed, own} {
			p := newKeyedPayment(t)
			p.options.Since = c.since
			if _, e := (&payCall{options: p.options}).store(t.Context(), stored, 1); e != nil {
				t.Fatal(e)
			}
			r, err := p.pay(t, dial(t, c.nodes...))
			if stored.Outcome == wire.OutcomeUnknown {
				wants(t, err, NameIdempotencyPending)
			} else if err != nil || !r.Adopted || p.record(t).BodyHash != live.BodyHash {
				t.Errorf("since %v: the pending attempt was not adopted: %v", c.since, err)
			}
		}
	}
}

// returnsFailureOf makes the node report that one attempt has expired, and that all others are open.
func (l *nonceLedger) returnsFailureOf(failed keyRecord) {
	l.on("ledger_getOutcome", func(params []json.RawMessage) (any, *fakeError) {
		var body ledger.Body
		_ = json.Unmarshal(params[0], &body)
		o := wire.Outcome{Outcome: wire.OutcomeUnknown, Reason: wire.ReasonOpen, BodyHash: l.network.BodyHash(&body)}
		if o.BodyHash == failed.BodyHash {
			o.Outcome, o.Reason = wire.OutcomeFailed, wire.ReasonExpired
		}
		return o, nil
	})
}
