package payrun

import (
	"context"
	"errors"
	"fmt"
	"math"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/rpc/wire"
)

func TestDuplicatesAreFoundInDraftsInHistoryAndWithinOneTransfer(t *testing.T) {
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
	duplicates, suspects, err := Overlap(t.Context(), o, bodyOf("INV-1", "INV-2"), bodyOf("INV-1", "INV-9"))
	if err != nil || duplicates != 1 || suspects != 1 {
		t.Errorf("got %d duplicates and %d suspects, want 1 of each: %v", duplicates, suspects, err)
	}
}

func TestOnlyTheLegsOfDraftsThatMayResembleARowAreKept(t *testing.T) {
	payer, other := crypto.Address{1}, crypto.Address{2}
	legTo := func(payee crypto.Address, amount uint64, reference string) ledger.Leg {
		return ledger.Leg{From: payer, To: payee, Amount: ledger.NewAmount(amount), Reference: reference}
	}
	var legs []ledger.Leg
	for i := range uint64(1000) {
		legs = append(legs, legTo(supplier, 100+i, fmt.Sprint("BILL-8", i)), legTo(other, 5, "INV-7"))
	}
	drafts := []Draft{
		{ID: crypto.Hash{1}, Body: &ledger.Body{Sender: payer, Op: &ledger.Transfer{Legs: legs}}},
		{ID: crypto.Hash{2}, Body: &ledger.Body{Sender: payer, Op: &ledger.Transfer{
			Legs: []ledger.Leg{legTo(supplier, 6, "Rent"), legTo(supplier, 5, "Rent"), legTo(supplier, 6, "inv 007")},
		}}, Texts: Texts{Invoices: []string{"neither", "amount", "reference"}}},
	}
	plans := plansOf(drafts[0].Body, []ledger.Leg{legTo(supplier, 5, "INV-7")}, nil)
	var kept []string
	for _, part := range draftsByPayer(drafts, mayResemble(plans))[payer] {
		for _, p := range part.payments {
			kept = append(kept, p.invoice)
		}
	}
	if !slices.Equal(kept, []string{"amount", "reference"}) {
		t.Errorf("kept the legs with the invoice texts %q", kept)
	}
}

func TestEachLegHasAllItsMatches(t *testing.T) {
	o := newOffice(t)
	const open, recent, old, older = 0, time.Minute, 2 * time.Hour, 4 * time.Hour
	type earlier struct {
		file  string // "MESSAGE-ID|ROW|ROW...", where each row is "REFERENCE:INVOICE-TEXT"
		age   time.Duration
		nonce ledger.Nonce
	}
	for _, c := range []struct {
		rows   string
		drafts []earlier
		want   string // the drafts that match each leg
	}{
		{"m|1:a", []earlier{{"m|2:a", open, 1}, {"n|1:b", recent, 2}, {"|1", recent, 3}, {"|1", old, 4}, {"m|3:a", old, 5}}, "[[2 1 0 3]]"},
		{"|1", []earlier{{"|1", open, 1}, {"|1", open, 1}}, "[[0]]"},
		{"|1", []earlier{{"|1", open, 1}, {"|1", recent, 1}}, "[[1]]"},
		{"|£ódŸ-1", []earlier{{"|Łódź-1", recent, 1}}, "[[0]]"},
		{"|Łódź-1", []earlier{{"|£ódŸ-1", recent, 1}, {"|£ódŸ-1", old, 2}}, "[[0]]"},
		{"m|1:a|1:b", []earlier{{"|1", recent, 1}, {"m|2:b", recent, 2}}, "[[0] [1]]"},
		{"|1|", []earlier{{"|2|", old, 1}}, "[]"},
		{"|1|", []earlier{{"|1|", old, 1}, {"|", older, 2}}, "[[0] [0]]"},
		{"|1|", []earlier{{"|1", old, 1}, {"|", old + time.Minute, 2}}, "[[0] [1]]"},
		{"|:a", []earlier{{"|:b", recent, 1}, {"|:b|:a", recent, 2}, {"|:b|", open, 3}}, "[[1 2]]"},
		{"|", []earlier{{"|:b", recent, 1}}, "[[0]]"},
	} {
		draftOf := func(file string, nonce ledger.Nonce) Draft {
			parts := strings.Split(file, "|")
			p := o.export(parts[0], parts[1:]...)
			return Draft{Body: &ledger.Body{Sender: p.Payer, Nonce: nonce, Op: p.Transfer(p.AllRows())}, Texts: p.Texts()}
		}
		compared := draftOf(c.rows, 99)
		options := CompareOptions{Period: time.Hour, Texts: compared.Texts, Checks: func(crypto.Address) bool { return true }}
		for i, e := range c.drafts {
			d := draftOf(e.file, e.nonce)
			if d.ID = (crypto.Hash{byte(i)}); e.age != open {
				d.Paid, d.Time = &crypto.Hash{byte(i), 1}, time.Now().Add(-e.age)
			}
			options.Drafts = append(options.Drafts, d)
		}
		found, err := Compare(t.Context(), o, compared.Body, options)
		got := make([][]byte, len(found))
		for i, r := range found {
			for _, m := range r.Matches {
				got[i] = append(got[i], m.ID[0])
			}
		}
		if err != nil || fmt.Sprint(got) != c.want {
			t.Errorf("%s after %v: got %v, want %s: %v", c.rows, c.drafts, got, c.want, err)
		}
	}
}

func TestCompareReadsTheJournalsOfDrafts(t *testing.T) {
	o, dir := newOffice(t), t.TempDir()
	p := o.plan("INV-1")
	body := ledger.Body{Sender: p.Payer, Nonce: 7, Op: p.Transfer(p.AllRows())}
	if err := RecordDraft(o, dir, p, body); err != nil {
		t.Fatal(err)
	}
	options := CompareOptions{Period: time.Hour, Checks: func(crypto.Address) bool { return true },
		Journals: &Journals{dir, func(crypto.Hash, time.Time) bool { return true }}}
	if found, err := Compare(t.Context(), o, &body, options); err != nil || len(found) != 0 {
		t.Errorf("a draft with the same nonce matches: %+v, %v", found, err)
	}
	body.Nonce++
	if found, err := Compare(t.Context(), o, &body, options); err != nil || len(found) != 1 || *found[0].Matches[0].LostNonce != 7 {
		t.Errorf("got %+v, %v", found, err)
	}
	corrupt := filepath.Join(journalDir(dir, o.Network(), p.Payer), draftPrefix+crypto.Hash{1}.String()+journalSuffix)
	if err := os.WriteFile(corrupt, []byte("{\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	if _, err := Compare(t.Context(), o, &body, options); !errors.As(err, new(*JournalError)) {
		t.Errorf("got %v for a corrupt journal", err)
	}
}

func TestDuplicateCheckTreatsAnOrganisationsAccountsAsOnePayer(t *testing.T) {
	o := newOffice(t)
	first, second := o.signer.Address(), crypto.Address{7}
	transfer(o.signer, supplier, 1, "INV-1")
	p := o.plan("INV-1", "INV-2", "INV-2", "INV-1")
	op := p.Transfer(p.AllRows()).(*ledger.Transfer)
	op.Legs[0].From, op.Legs[1].From = second, second
	op.Legs[3].From = crypto.Address{8} // this payer belongs to another organisation
	found, err := Compare(t.Context(), o, &ledger.Body{Sender: second, Op: op},
		CompareOptions{Period: time.Hour, Accounts: []crypto.Address{first, second, first}, Checks: func(crypto.Address) bool { return true }})
	if err != nil || len(found) != 2 || !found[0].Duplicate || !strings.Contains(found[0].Reason, first.String()) || found[1].Leg != 2 {
		t.Errorf("got %+v, %v", found, err)
	}
}

func TestPendingCollectionFromAnotherCustomerIsNotADuplicate(t *testing.T) {
	o := newOffice(t)
	collect := func(customer byte) ledger.Body {
		p := o.plan("Subscription")
		p.Payer, p.Spender = crypto.Address{customer}, o.signer.Address()
		return ledger.Body{Sender: p.Spender, Nonce: ledger.Nonce(customer), Op: p.Transfer(p.AllRows())}
	}
	o.pending = []*ledger.Tx{{Hash: crypto.Hash{1}, Body: collect(1)}}
	for customer, want := range map[byte]int{1: 1, 2: 0} {
		found, err := Compare(t.Context(), o, new(collect(customer)), CompareOptions{Period: time.Hour, Checks: func(crypto.Address) bool { return true }})
		if err != nil || len(found) != want {
			t.Errorf("customer %d: got %+v, %v", customer, found, err)
		}
	}
}

// balanced simulates a load balancer that sends history queries to a pruned node and status queries to an unpruned node.
type balanced struct{ *office }

func (b balanced) Status(ctx context.Context) (*wire.Status, error) { return b.Client.Status(ctx) }

func TestDuplicateCheckDetectsPrunedHistoryBehindALoadBalancer(t *testing.T) {
	o := newOffice(t)
	o.prunedAt = 1
	p := o.plan("INV-1")
	// A negative period makes the search start after block 1.
	options := CompareOptions{Period: -time.Hour, Checks: func(crypto.Address) bool { return true }}
	_, err := Compare(t.Context(), balanced{o}, &ledger.Body{Sender: p.Payer, Op: p.Transfer(p.AllRows())}, options)
	if err == nil || !strings.Contains(err.Error(), "pruned") {
		t.Errorf("got %v, want an incomplete check", err)
	}
}

// unreachable is a node that fails at the first request.
type unreachable struct{ Node }

func (unreachable) Network() *ledger.Network { return &ledger.Network{ID: "test", ChainID: 1} }

func (unreachable) Asset(context.Context, string) (*wire.Asset, error) { return nil, errLost }

func (unreachable) Status(context.Context) (*wire.Status, error) {
	return nil, context.DeadlineExceeded
}

func TestDuplicateCheckReadsEachDraftOnceForAllPayers(t *testing.T) {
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
