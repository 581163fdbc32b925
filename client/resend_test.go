package client

import (
	"encoding/json"
	"testing"
	"time"

	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/rpc/wire"
)

// hangs makes calls of an RPC method block until the test ends. Each call runs arrived before it blocks.
func (n *fakeNode) hangs(t *testing.T, method string, arrived func()) {
	n.on(method, func([]json.RawMessage) (any, *fakeError) {
		arrived()
		<-t.Context().Done()
		return nil, nil
	})
}

// leaveUnknown makes the node reject one Pay call. This leaves a signed transaction with an unknown outcome in the
// idempotency store.
func (p keyedPayment) leaveUnknown(t *testing.T, l *nonceLedger) {
	l.on(sync_, func([]json.RawMessage) (any, *fakeError) { return nil, rejection(ledger.CodeInsufficientBalance) })
	_, err := p.pay(t, dial(t, l.fakeNode))
	wants(t, err, "insufficientBalance")
	l.on(sync_, l.commit)
}

func TestPayDoesNotResendWhileAnotherAttemptIsPending(t *testing.T) {
	setOptionalWait(t, time.Hour)
	l, p := newNonceLedger(t), newKeyedPayment(t)
	p.leaveUnknown(t, l)
	c, body := dial(t, l.fakeNode), p.record(t).Tx
	body.Nonce++
	other, _ := c.SignPayment(t.Context(), body, p.signers...)
	l.returns(findPayment, wire.FoundPayment{Status: wire.PaymentPending, Raw: other.Raw})
	_, err := p.pay(t, c)
	if e := wants(t, err, NameIdempotencyPending); e.Outcome != wire.OutcomeUnknown || *e.Submitted != other.Hash {
		t.Errorf("%#v", e)
	}
	l.wantPayments(t, 0)
	l.lock.Lock()
	l.spent[other.Nonce] = receiptOf(other, ledger.CodeInsufficientBalance)
	l.lock.Unlock()
	l.catchesUp(wire.FoundPayment{Status: wire.PaymentPending, Raw: other.Raw}, wire.FoundPayment{Status: wire.PaymentNone})
	if r := p.mustPay(t, c); r.Adopted || r.Nonce != 0 {
		t.Errorf("%+v", r)
	}
}

func TestPayReturnsTheReceiptEvenIfThePaymentLookupHangs(t *testing.T) {
	l, p := newNonceLedger(t), newKeyedPayment(t)
	p.leaveUnknown(t, l)
	c := dial(t, l.fakeNode)
	if _, err := c.SubmitAndWait(t.Context(), p.record(t).Raw); err != nil {
		t.Fatal(err)
	}
	l.hangs(t, findPayment, func() {})
	if r := p.mustPay(t, c); r.Adopted || p.record(t).Outcome != wire.OutcomePaid {
		t.Errorf("%+v", r)
	}
}
