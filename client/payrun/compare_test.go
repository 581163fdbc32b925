package payrun

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/ledger"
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
