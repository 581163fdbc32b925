package payrun

import (
	"context"
	"fmt"
	"math"
	"strings"
	"testing"
	"time"

	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/rpc/wire"
)

func TestCompareUsesDraftsHistoryAndEarlierLegs(t *testing.T) {
	o := newOffice(t)
	bodyOf := func(references ...string) *ledger.Body {
		p := o.plan(references...)
		return &ledger.Body{Sender: p.Payer, Op: p.Transfer(p.AllRows())}
	}
	paid := transfer(o.signer, supplier, 1, "INV-1")
	options := CompareOptions{Period: time.Hour, Checks: func(crypto.Address) bool { return true }, Drafts: []Draft{
		{ID: crypto.Hash{1}, Body: bodyOf("INV-1"), Paid: &paid.Hash, Time: time.Now()},
		{ID: crypto.Hash{2}, Body: bodyOf("INV-2")},
	}}
	body := bodyOf("inv 01", "INV-2", "INV-3", "INV-3")
	for _, pruned := range []bool{false, true} {
		if pruned {
			o.prunedAt = uint64(time.Now().Unix())
		}
		found, err := Compare(t.Context(), o, body, options)
		if pruned != (err != nil) || len(found) != 3 {
			t.Fatalf("pruned %t: got %+v, %v", pruned, found, err)
		}
		for i, want := range []string{"0 true 0x01", "1 true 0x02", "3 true <nil>"} {
			if got := fmt.Sprint(found[i].Leg, found[i].Duplicate, found[i].Draft); !strings.HasPrefix(got, want) {
				t.Errorf("pruned %t: got %s, want %s", pruned, got, want)
			}
		}
	}
	if duplicates, suspects := Overlap(bodyOf("INV-1", "INV-2"), bodyOf("INV-1", "INV-9")); duplicates != 1 || suspects != 1 {
		t.Errorf("got %d duplicates and %d suspects, want 1 of each", duplicates, suspects)
	}
}

// unreachable is a node that fails at the first request.
type unreachable struct{ Node }

func (unreachable) Network() *ledger.Network { return &ledger.Network{ID: "test", ChainID: 1} }

func (unreachable) Status(context.Context) (*wire.Status, error) {
	return nil, context.DeadlineExceeded
}

func TestCompareReadsEachDraftOnceForAllPayers(t *testing.T) {
	const payers, drafts = 100, 200
	o, collection := unreachable{}, &ledger.TransferFrom{}
	for i := range payers {
		collection.Legs = append(collection.Legs, ledger.Leg{From: crypto.Address{1, byte(i)}, To: crypto.Address{2}, Amount: ledger.NewAmount(1)})
	}
	options := CompareOptions{Period: time.Hour, Checks: func(crypto.Address) bool { return true }}
	var found []Resemblance
	compare := func() {
		found, _ = Compare(t.Context(), o, &ledger.Body{Sender: crypto.Address{2}, Op: collection}, options)
	}
	// AllocsPerRun also counts the allocations of other goroutines, which can only increase its result.
	allocations := func() float64 {
		least := math.Inf(1)
		for range 30 {
			least = min(least, testing.AllocsPerRun(1, compare))
		}
		return least
	}
	without := allocations()
	for i := range drafts {
		options.Drafts = append(options.Drafts, Draft{ID: crypto.Hash{byte(i)}, Body: &ledger.Body{Op: &ledger.TransferFrom{Legs: collection.Legs[:1]}}})
	}
	if added := allocations() - without; added >= payers*drafts/2 || len(found) != 1 {
		t.Errorf("the drafts cost %.0f allocations, and %d legs resemble them, want 1", added, len(found))
	}
}
