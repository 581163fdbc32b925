package client

import (
	"testing"
	"time"

	"github.com/tallystick/tallystick/rpc/wire"
)

func TestSinceIsRejectedWithoutALookupAndNeverFailsAPaidKey(t *testing.T) {
	l, p := newNonceLedger(t), newKeyedPayment(t)
	c := dial(t, l.fakeNode)
	keyless, skipping := p, p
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
	p.mustPay(t, c)
	expect(skipping, wire.OutcomeUnknown)
	l.wantPayments(t, 1)
}
