package payrun

import (
	"errors"
	"os"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/ledger"
)

// interruptOnPredecessor writes the journal of an unfinished run on a predecessor network, which the node's network has
// replaced. Row 0 was paid before the predecessor's last block, and row 1 at that block's timestamp. Row 2 is signed
// with an unknown outcome, and the other rows are unsent.
func (o *office) interruptOnPredecessor(plan Plan) (path string) {
	return o.interruptBeforeOutage(plan, 0)
}

// interruptBeforeOutage is like interruptOnPredecessor, but adds the duration `longer` to the downtime between the old
// network's end and the new network's start.
func (o *office) interruptBeforeOutage(plan Plan, longer time.Duration) (path string) {
	stopped := time.Now().Add(-longer)
	now := uint64(stopped.Unix())
	old := must(ledger.NewNetwork("old", 7001, o.Network().Settlement, o.Network().SettlementDecimals))
	o.predecessor = &ledger.Predecessor{
		NetworkIDs: ledger.NetworkIDs{NetworkID: old.ID, ChainID: old.ChainID},
		BlockTime:  ledger.UnixTime(now - 60),
		Outage:     30 + uint64(longer/time.Second),
	}
	j := &journal{path: filepath.Join(journalDir(o.dir, old, plan.Payer), plan.id()+journalSuffix)}
	if err := errors.Join(os.MkdirAll(filepath.Dir(j.path), 0o700), j.begin(header{Started: stopped})); err != nil {
		o.t.Fatal(err)
	}
	for row, paidAt := range []uint64{now - 61, now - 60, 0} {
		body := ledger.Body{Sender: plan.Payer, Nonce: ledger.Nonce(row), Op: plan.Transfer([]int{row})}
		tx, _ := ledger.Sign(old, body, ledger.SchemeTypedData, must(crypto.GenerateKey()))
		if j.add(&entry{Status: Unknown, Rows: []int{row}, Hash: tx.Hash, Raw: tx.Raw}); paidAt != 0 {
			j.add(&entry{Status: Paid, Rows: []int{row}, Hash: tx.Hash, Time: paidAt})
		}
	}
	if err := errors.Join(j.sync(), j.close(), os.Chtimes(j.path, stopped, stopped)); err != nil {
		o.t.Fatal(err)
	}
	return j.path
}

func statuses(r *Run) (list []Status) {
	for _, result := range r.Results {
		list = append(list, result.Status)
	}
	return list
}

func TestRunFromAPredecessorNetworkIsNeverResumed(t *testing.T) {
	o := newOffice(t)
	plan := o.plan(numbered(4)...)
	path := o.interruptOnPredecessor(plan)
	for _, on := range []OnDuplicate{Stop, Skip, Repeat} {
		run, review := o.review(plan, on)
		if review.Earlier == nil || review.Earlier.Journal != path || run.Pay(t.Context(), o.options()) == nil ||
			!slices.Equal(statuses(run), []Status{Paid, Unknown, Unknown, Unsent}) {
			t.Errorf("%+v, %+v", review.Earlier, run.Results)
		}
		run.Close()
	}
	moved := filepath.Join(journalDir(o.dir, o.Network(), plan.Payer), filepath.Base(path))
	if err := os.Rename(path, moved); err != nil {
		t.Fatal(err)
	}
	if _, err := Open(o, o.dir, plan); !errors.Is(err, ErrOtherNetwork) {
		t.Errorf("a moved journal: %v", err)
	}
	o.spent(0)
}

func TestPaymentsOnAPredecessorNetworkCountAsDuplicates(t *testing.T) {
	o := newOffice(t)
	plan := o.plan(numbered(4)...)
	path := o.interruptOnPredecessor(plan)
	edited, review := o.review(o.plan(numbered(5)...), Stop)
	if edited.Close(); review.Matches != 3 || review.Predecessor != "old" || review.Unfinished.IsZero() {
		t.Errorf("an edited file: %+v", review)
	}
	run := must(Open(o, o.dir, plan))
	defer run.Close()
	must(run.Review(t.Context(), ReviewOptions{Period: time.Hour, OnDuplicate: Skip, Abandon: func(time.Time) bool { return true }, Progress: func(string) {}}))
	if err := run.Pay(t.Context(), o.options()); err != nil || !slices.Equal(statuses(run), []Status{Skipped, Unknown, Unknown, Paid}) {
		t.Errorf("an abandoned run: %v, %+v", err, run.Results)
	}
	if closed := must(filepath.Glob(filepath.Join(filepath.Dir(path), "*"+journalSuffix))); len(closed) != 1 || closedAt(closed[0]).IsZero() {
		t.Errorf("the predecessor's journals are %v", closed)
	}
	o.spent(1)
}

func TestDuplicateLookbackPeriodExcludesNetworkDowntime(t *testing.T) {
	o := newOffice(t)
	path := o.interruptBeforeOutage(o.plan(numbered(4)...), 20*24*time.Hour)
	edited, review := o.review(o.plan(numbered(5)...), Stop)
	if edited.Close(); review.Matches != 3 || review.Predecessor != "old" {
		t.Errorf("a period that reaches the genesis time: %+v", review)
	}
	o.predecessor.Outage -= 2 * 3600
	edited, review = o.review(o.plan(numbered(5)...), Stop)
	if edited.Close(); review.Matches != 3 || review.Predecessor != "" {
		t.Errorf("an unfinished run, and a period that begins after the genesis time: %+v", review)
	}
	if err := closeJournal(path, time.Now().AddDate(0, 0, -21)); err != nil {
		t.Fatal(err)
	}
	edited, review = o.review(o.plan(numbered(5)...), Stop)
	if edited.Close(); review.Matches != 0 {
		t.Errorf("a finished run, and a period that begins after the genesis time: %+v", review)
	}
}
