package payrun

import (
	"context"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"github.com/tallystick/tallystick/client"
	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/rpc/wire"
)

// compareOn runs a duplicate check against node for payments in two assets, and returns its error.
func compareOn(t *testing.T, node Node) error {
	payer := crypto.Address{9}
	legs := []ledger.Leg{{From: payer, To: supplier}, {From: payer, To: supplier, Asset: crypto.Address{1}}}
	_, err := Compare(t.Context(), node, &ledger.Body{Sender: payer, Op: &ledger.Transfer{Legs: legs}},
		CompareOptions{Period: time.Hour, Checks: func(crypto.Address) bool { return true }})
	return err
}

// prunedBelow is a node whose history query reaches another node, which has the blocks from a height.
type prunedBelow struct {
	*office
	from uint64 // 0 if the error does not say
}

func (n prunedBelow) DebitsLike(context.Context, crypto.Address, crypto.Address, *client.DebitFilter, ledger.UnixTime, wire.Page) (*wire.HistoryPage, error) {
	return nil, &client.Error{Name: "notKept", EarliestHeight: n.from}
}

func TestDuplicateCheckIsIncompleteIfAnyNodeLacksHistory(t *testing.T) {
	o := &office{Client: devnetNode, prunedAt: 1} // the node reports that its oldest block, 2, predates the searched period
	for from, complete := range map[uint64]bool{2: true, 90: false, 0: false} {
		if err := compareOn(t, prunedBelow{o, from}); (err == nil) != complete {
			t.Errorf("with the blocks from %d: %v", from, err)
		}
	}
}

// vanishing is a node that lists a pending transaction which cannot then be fetched.
type vanishing struct{ *client.Client }

func (vanishing) Pending(context.Context, wire.PendingFilter, wire.Page) (*wire.PendingPage, error) {
	return &wire.PendingPage{Items: []wire.PendingItem{{Hash: crypto.Hash{1}}}}, nil
}

func (vanishing) DebitsLike(context.Context, crypto.Address, crypto.Address, *client.DebitFilter, ledger.UnixTime, wire.Page) (*wire.HistoryPage, error) {
	return &wire.HistoryPage{}, nil
}

func TestDuplicateCheckFailsIfAPendingTransactionIsUnreadable(t *testing.T) {
	if err := compareOn(t, vanishing{devnetNode}); err != nil {
		t.Errorf("a dropped transaction: %v", err)
	}
	down := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { w.WriteHeader(http.StatusBadGateway) }))
	defer down.Close()
	both := must(client.DialWith(t.Context(), client.Options{Network: devnetNode.Network()}, devnetNode.URLs()[0], down.URL))
	defer both.Close()
	if err := compareOn(t, vanishing{both}); err == nil || !strings.Contains(err.Error(), "may be a duplicate") {
		t.Errorf("got %v, want an incomplete check", err)
	}
}

// wantUncovered checks whether a run with the given period stops for lack of history.
func (o *office) wantUncovered(p Plan, options ReviewOptions, want bool) *Review {
	o.t.Helper()
	run, review := o.reviewWith(p, options)
	defer run.Close()
	if review.Uncovered != want || want && run.Pay(o.t.Context(), o.options()) == nil {
		o.t.Fatalf("want uncovered = %t: %+v", want, review)
	}
	return review
}

func TestRunStopsUnlessTheNodesOrTheJournalsCoverThePeriod(t *testing.T) {
	o, day, hour := newOffice(t), ReviewOptions{Period: 24 * time.Hour}, ReviewOptions{Period: time.Hour}
	o.pay(o.plan("a"), Stop, map[Status]int{Paid: 1})
	o.prunedAt = uint64(time.Now().Add(-2 * time.Hour).Unix())
	o.wantUncovered(o.plan("b"), day, false)
	o.wantUncovered(o.plan("b"), ReviewOptions{Period: century}, false)

	o.dir = t.TempDir() // a new machine
	if review := o.wantUncovered(o.plan("a"), day, true); review.CoveredSince.Unix() != int64(o.prunedAt)+1 {
		t.Errorf("%+v", review)
	}
	o.wantUncovered(o.plan("a"), ReviewOptions{Period: day.Period, OnDuplicate: Skip, Recurring: true}, true)
	o.wantUncovered(o.plan("a"), ReviewOptions{Period: day.Period, OnDuplicate: Repeat}, false)

	// A run with a shorter period covers that period from then on, and no more.
	o.pay(o.plan("b"), Stop, map[Status]int{Paid: 1})
	o.wantUncovered(o.plan("a"), day, true)
	o.prunedAt = uint64(time.Now().Unix())
	o.wantUncovered(o.plan("c"), hour, false)
	o.spent(2)
}

func TestAcceptedShortHistoryStillStopsARerunAndCoversNoOtherFile(t *testing.T) {
	o, accept := newOffice(t), ReviewOptions{Period: time.Hour, AcceptShortHistory: true}
	o.prunedAt = uint64(time.Now().Unix())
	run, _ := o.reviewWith(o.plan(""), accept)
	must(0, run.Pay(t.Context(), o.options()))
	must(0, run.Finish())
	run.Close()
	if review := o.wantUncovered(o.plan(""), accept, false); review.Matches != 1 {
		t.Errorf("%+v", review)
	}
	o.wantUncovered(o.plan("b"), ReviewOptions{Period: time.Hour}, true)
}

func TestRunThatRepeatsPaymentsCoversNoMissingHistory(t *testing.T) {
	o := newOffice(t)
	o.prunedAt = uint64(time.Now().Unix())
	o.pay(o.plan("a"), Repeat, map[Status]int{Paid: 1})
	o.wantUncovered(o.plan("b"), ReviewOptions{Period: time.Hour}, true)
}

func TestInterruptedRunFinishesAfterItsNodeHasPruned(t *testing.T) {
	o := newOffice(t)
	o.interrupt(o.plan("a", "late"), Stop, map[Status]int{Paid: 1, Failed: 1})
	o.prunedAt = uint64(time.Now().Unix())
	o.pay(o.plan("a", "late"), Stop, map[Status]int{Paid: 2})
}

func TestSuccessorNeedsThePredecessorsJournals(t *testing.T) {
	o, hour := newOffice(t), ReviewOptions{Period: time.Hour}
	o.interruptOnPredecessor(o.plan(numbered(4)...))
	o.wantUncovered(o.plan("new"), hour, false)
	o.dir = t.TempDir()
	o.wantUncovered(o.plan("new"), hour, true)
}
