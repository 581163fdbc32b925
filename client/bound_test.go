package client

import (
	"errors"
	"testing"

	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/rpc/wire"
)

// The node permits neither submitting the transaction nor asking whether it was committed. The client must therefore
// report the payment's outcome as unknown.
func TestSubmissionDeniedToAnAPIKeyIsNotRetriedOrReportedAsAFailedPayment(t *testing.T) {
	n := newFake(t, "net-a")
	c := dial(t, n)
	tx := signed(t, c)
	for _, method := range []string{sync_, "ledger_getOutcome"} {
		n.fails(method, wire.CodeInvalidInput, wire.ErrorData{Name: NameNotPermitted})
	}
	_, submitted := c.SubmitAndWait(t.Context(), tx.Raw)
	_, resumed := c.ResumePayment(t.Context(), tx.Raw)
	for _, err := range []error{submitted, resumed} {
		if e, _ := errors.AsType[*Error](err); !IsNotPermitted(err) || e.Outcome != wire.OutcomeUnknown || e.Temporary() {
			t.Errorf("%#v", err)
		}
	}
	if calls := n.count(sync_); calls != 2 {
		t.Errorf("two submissions made %d calls", calls)
	}
	if o, err := c.Outcome(t.Context(), tx.Body); o != nil || !IsNotPermitted(err) {
		t.Errorf("outcome %v, error %v", o, err)
	}
}

func TestReadFailsOverAfterAPermissionError(t *testing.T) {
	a, b := newFake(t, "net-a"), newFake(t, "net-a")
	a.fails("ledger_getAccountInfo", wire.CodeInvalidInput, wire.ErrorData{Name: NameNotPermitted})
	b.returns("ledger_getAccountInfo", wire.AccountInfo{NextNonce: 7})
	if next, err := dial(t, a, b).NextNonce(t.Context(), settlement); next != 7 || err != nil {
		t.Errorf("nonce %d, error %v", next, err)
	}
}

func TestOutcomeOfARedactedTransactionIsUnknownIfSignaturesMustMatch(t *testing.T) {
	n := newFake(t, "net-a")
	c := dial(t, n)
	tx := signed(t, c)
	receipt := receiptOf(tx, ledger.Applied)
	receipt.Hash[0]++
	n.returns("ledger_getOutcome", wire.OutcomeOf(tx.BodyHash, receipt))
	n.returns("ledger_getTransaction", wire.Transaction{Hash: receipt.Hash, Tx: tx.Body, Partial: true})
	for id, want := range map[identity]string{byBody: wire.OutcomePaid, bySignatures: wire.OutcomeUnknown} {
		if o, err := c.outcome(t.Context(), tx, id); err != nil || o.Outcome != want {
			t.Errorf("identity %d: outcome %v, error %v; want %s", id, o, err, want)
		}
	}
}
