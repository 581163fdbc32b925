package payrun

import (
	"bytes"
	"context"
	"errors"
	"os"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/tallystick/tallystick/client/nonces"
	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/rpc/wire"
)

func TestATransactionIsJournaledBeforeItIsSent(t *testing.T) {
	o := newOffice(t)
	run, _ := o.review(o.plan(numbered(40)...), Stop)
	defer run.Close()
	o.send = func(ctx context.Context, tx *ledger.Tx) (*wire.Receipt, error) {
		if !bytes.Contains(must(os.ReadFile(run.JournalPath())), must(wire.Bytes(tx.Raw).MarshalText())) {
			t.Errorf("transaction %s is not in the journal", tx.Hash)
		}
		return devnetNode.ResumePayment(ctx, tx.Raw)
	}
	if err := run.Pay(t.Context(), o.options()); err != nil {
		t.Fatal(err)
	}
	o.spent(40)
}

func TestNothingIsSentAfterTheJournalFails(t *testing.T) {
	o := newOffice(t)
	run, _ := o.review(o.plan(numbered(40)...), Stop)
	options := o.options()
	options.Progress = func(int) { _ = run.journal.file.Close() }
	if err := run.Pay(t.Context(), options); err == nil || !strings.Contains(err.Error(), "write the journal") {
		t.Errorf("got %v", err)
	}
	run.Close()
	o.spent(firstInFlight)
	o.pay(run.Plan, Stop, map[Status]int{Paid: 40})
	o.spent(40)
}

func TestRowWithAnUnknownOutcomeIsNeverSignedAgain(t *testing.T) {
	for name, fault := range map[string]func(context.Context, *ledger.Tx) (*wire.Receipt, error){"request": loseRequest, "reply": loseReply} {
		t.Run("lost "+name, func(t *testing.T) {
			o := newOffice(t)
			plan := o.plan(numbered(20)...)
			o.send = fault
			o.pay(plan, Stop, map[Status]int{Unknown: firstInFlight, Unsent: 20 - firstInFlight})
			o.send = nil
			if run := o.pay(plan, Stop, map[Status]int{Paid: 20}); !run.Resumed || len(o.signed) != 20 {
				t.Errorf("resumed: %t; signed %d transactions", run.Resumed, len(o.signed))
			}
			o.spent(20)
		})
	}
}

func TestAFailedOutcomeQueryDoesNotPreventResuming(t *testing.T) {
	o := newOffice(t)
	plan := o.plan("a", "b")
	o.send = loseReply
	o.pay(plan, Stop, map[Status]int{Unknown: 2})
	o.send, o.noOutcomes = nil, true
	o.pay(plan, Stop, map[Status]int{Paid: 2})
	o.spent(2)
}

func TestExpiredRowsAreSignedAgain(t *testing.T) {
	o := newOffice(t)
	plan := o.plan("a", "b", "c")
	o.send, o.validFor = loseRequest, time.Nanosecond
	o.pay(plan, Stop, map[Status]int{Unknown: 3})
	passTime(uint64(o.signed[2].ValidUntil))
	o.send, o.validFor = nil, time.Hour
	o.pay(plan, Stop, map[Status]int{Paid: 3})
	for _, old := range o.signed[:3] {
		if _, err := devnetNode.ResumePayment(t.Context(), old.Raw); err == nil {
			t.Error("an expired transaction was paid")
		}
	}
	o.spent(3)
}

func TestRowIsSignedAgainIfAnotherTransactionSpendsItsNonce(t *testing.T) {
	o := newOffice(t)
	var stolen atomic.Int64
	o.send = func(ctx context.Context, tx *ledger.Tx) (*wire.Receipt, error) {
		if stolen.Add(1) <= 3 {
			other := tx.Body
			other.Op = o.plan("other").Transfer([]int{0})
			must(devnetNode.ResumePayment(ctx, must(devnetNode.SignPayment(ctx, other, o.signer)).Raw))
		}
		return devnetNode.ResumePayment(ctx, tx.Raw)
	}
	o.pay(o.plan(numbered(10)...), Stop, map[Status]int{Paid: 10})
	o.spent(13)
}

// A rejection at admission is not proof of failure: the transaction becomes valid when the account is funded.
func TestRejectedPaymentIsResentWithoutSigningAgain(t *testing.T) {
	o := newOffice(t)
	plan := o.plan("a")
	run, _ := o.review(plan, Stop)
	options := o.options()
	options.Reserved = nonces.Reservations{0: 0} // leave nonce 0 for the transfer below
	transfer(o.signer, treasury.Address(), openingBalance, "")
	if err := run.Pay(t.Context(), options); err == nil || run.Results[0].Status != Unknown {
		t.Fatalf("%v, %v", err, run.Results)
	}
	run.Close()
	o.fund(openingBalance)
	o.pay(plan, Stop, map[Status]int{Paid: 1})
	if o.spent(1); len(o.signed) != 1 {
		t.Errorf("signed %d transactions", len(o.signed))
	}
}

func TestPaymentRunSkipsReservedNonces(t *testing.T) {
	o := newOffice(t)
	run, _ := o.review(o.plan("a", "b"), Stop)
	defer run.Close()
	options := o.options()
	options.Reserved = nonces.Reservations{0: 0, 2: 0}
	if err := run.Pay(t.Context(), options); err != nil || o.signed[0].Nonce != 1 || o.signed[1].Nonce != 3 {
		t.Errorf("%v; nonces %d and %d", err, o.signed[0].Nonce, o.signed[1].Nonce)
	}
}

func TestResumedRunSkipsReservedNoncesWhenSigningAgain(t *testing.T) {
	o := newOffice(t)
	o.send = loseRequest
	o.pay(o.plan("a"), Stop, map[Status]int{Unknown: 1})
	o.send = nil
	run, _ := o.review(o.plan("a"), Stop)
	defer run.Close()
	transfer(o.signer, supplier, 1, "takes the nonce")
	options := o.options()
	options.Reserved = nonces.Reservations{}
	for nonce := range ledger.Nonce(maxNonceSkip + 1) {
		options.Reserved[nonce] = 0
	}
	if err := run.Pay(t.Context(), options); err != nil || o.signed[1].Nonce <= maxNonceSkip {
		t.Errorf("%v; nonce %d", err, o.signed[1].Nonce)
	}
}

func TestPaymentRunLimitsHowFarItGetsAheadOfAStalledPayment(t *testing.T) {
	o := newOffice(t)
	run, _ := o.review(o.plan(numbered(maxLead+10)...), Stop)
	defer run.Close()
	stalled := make(chan struct{})
	release := sync.OnceFunc(func() { close(stalled) })
	o.send = func(_ context.Context, tx *ledger.Tx) (*wire.Receipt, error) {
		if tx.Nonce == 0 {
			<-stalled
		}
		select {
		case <-stalled:
		default:
			if tx.Nonce >= maxLead {
				t.Errorf("nonce %d was sent while nonce 0 was unresolved", tx.Nonce)
			}
		}
		return &wire.Receipt{BlockTime: 1}, nil
	}
	options := o.options()
	options.Progress = func(paid int) {
		if paid >= maxLead-1 {
			release()
		}
	}
	if err := run.Pay(t.Context(), options); err != nil || !run.Complete() {
		t.Errorf("%v, %v", err, run.Count())
	}
}

func TestInterruptedRunWaitsForInFlightPayments(t *testing.T) {
	o := newOffice(t)
	run, _ := o.review(o.plan(numbered(20)...), Stop)
	defer run.Close()
	ctx, interrupt := context.WithCancel(t.Context())
	o.send = func(ctx context.Context, tx *ledger.Tx) (*wire.Receipt, error) {
		interrupt()
		return devnetNode.ResumePayment(ctx, tx.Raw)
	}
	if err := run.Pay(ctx, o.options()); !errors.Is(err, context.Canceled) || run.Count()[Paid] != firstInFlight || run.Count()[Unknown] != 0 {
		t.Errorf("%v, %v", err, run.Count())
	}
}

func TestPaymentRunTimesOutIfTheNodeNeverResponds(t *testing.T) {
	o := newOffice(t)
	run, _ := o.review(o.plan("a"), Stop)
	defer run.Close()
	o.send = func(ctx context.Context, _ *ledger.Tx) (*wire.Receipt, error) { <-ctx.Done(); return nil, errLost }
	options := o.options()
	options.Timeout = time.Millisecond
	if err := run.Pay(t.Context(), options); err == nil || run.Results[0].Status != Unknown {
		t.Errorf("%v, %v", err, run.Results)
	}
}

func TestAtomicRunPaysAllRowsInOneTransaction(t *testing.T) {
	o := newOffice(t)
	plan := o.plan(numbered(ledger.MaxLegs)...)
	for i := range plan.Rows { // use maximum-length references, to make the transaction as large as possible
		plan.Rows[i].Reference += strings.Repeat("x", ledger.MaxReferenceBytes-len(plan.Rows[i].Reference))
	}
	plan.Atomic, o.send = true, loseRequest
	o.pay(plan, Stop, map[Status]int{Unknown: ledger.MaxLegs})
	o.send = nil
	o.pay(plan, Stop, map[Status]int{Paid: ledger.MaxLegs})
	if o.spent(ledger.MaxLegs); len(o.signed) != 1 {
		t.Errorf("signed %d transactions", len(o.signed))
	}
}

func TestEveryBadRowIsReportedAndNothingIsPaid(t *testing.T) {
	o := newOffice(t)
	plan := o.plan(numbered(50)...)
	for i := range plan.Rows {
		plan.Rows[i].To = crypto.Address{0: 0x5b, 19: byte(i)}
	}
	plan.Rows[3].To = o.Network().VerifyingContract()
	plan.Rows[30].To = usd.Address
	plan.Rows[49].To = usd.Address
	plan.Rows[7].Amount = ledger.NewAmount(openingBalance)
	run, review := o.review(plan, Stop)
	defer run.Close()
	if bad := review.BadRows; len(bad) != 3 || bad[3] == "" || bad[30] == "" || bad[49] == "" || review.NewAccounts != 47 {
		t.Errorf("%+v", review)
	}
	if len(review.Problems) != 1 || !strings.Contains(review.Problems[0], "1,000.49 USD, but the payer can spend only 1,000.00 USD") {
		t.Errorf("%q", review.Problems)
	}
	if err := run.Pay(t.Context(), o.options()); err == nil || len(o.signed) != 0 {
		t.Errorf("%v; signed %d transactions", err, len(o.signed))
	}
}

func TestPaymentRunRejectsALaggingNode(t *testing.T) {
	o := newOffice(t)
	o.send = func(context.Context, *ledger.Tx) (*wire.Receipt, error) { // report a payment that this node has not seen
		return &wire.Receipt{BlockTime: uint64(time.Now().Unix())}, nil
	}
	o.pay(o.plan("a"), Stop, map[Status]int{Paid: 1})
	run := must(Open(o, o.dir, o.plan("b")))
	defer run.Close()
	if _, err := run.Review(t.Context(), ReviewOptions{Period: time.Hour, Progress: func(string) {}}); err == nil || !strings.Contains(err.Error(), "lagging") {
		t.Errorf("got %v", err)
	}
}

// A halted node may not know of payments that the other nodes have committed since, so its duplicate check is
// unreliable.
func TestPaymentRunRejectsAHaltedNode(t *testing.T) {
	o := newOffice(t)
	o.halted = "install the next release"
	run := must(Open(o, o.dir, o.plan("a")))
	defer run.Close()
	if _, err := run.Review(t.Context(), ReviewOptions{Progress: func(string) {}}); err == nil || !strings.Contains(err.Error(), o.halted) {
		t.Errorf("got %v", err)
	}
}
