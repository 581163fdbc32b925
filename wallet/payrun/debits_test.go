package payrun

import (
	"context"
	"math/rand/v2"
	"reflect"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"
	"unicode"

	"golang.org/x/text/unicode/norm"

	"github.com/tallystick/tallystick/client"
	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/node/devnet/devnettest"
	"github.com/tallystick/tallystick/rpc/wire"
	"github.com/tallystick/tallystick/wallet/payfile"
)

// mixedHistory makes random transfers of two assets to and from the payer, several in each block.
func (o *office) mixedHistory(seed uint64, other crypto.Address) {
	random, payer := rand.New(rand.NewPCG(seed, 0)), o.signer.Address()
	o.sendLeg(treasury, ledger.Leg{To: payer, Asset: other, Amount: ledger.NewAmount(1000)})
	for range 6 {
		var group sync.WaitGroup
		for range 1 + random.IntN(8) {
			from := []client.Signer{treasury, o.signer}[random.IntN(2)]
			leg := ledger.Leg{To: []crypto.Address{payer, supplier}[random.IntN(2)],
				Asset: []crypto.Address{usd.Address, other}[random.IntN(2)], Amount: ledger.NewAmount(1)}
			group.Go(func() { o.sendLeg(from, leg) })
		}
		group.Wait()
	}
}

func (o *office) sendLeg(from client.Signer, leg ledger.Leg) {
	leg.From = from.Address()
	must(o.Pay(o.t.Context(), leg.From, &ledger.Transfer{Legs: []ledger.Leg{leg}}, client.PayOptions{}, from))
}

func (o *office) debits(since uint64, limit int) (hashes []crypto.Hash, calls int) {
	for cursor := new(""); cursor != nil; calls++ {
		page := must(o.Debits(o.t.Context(), o.signer.Address(), usd.Address, ledger.UnixTime(since), wire.Page{Limit: limit, Cursor: *cursor}))
		for _, item := range page.Items {
			hashes = append(hashes, *item.Hash)
		}
		cursor = page.Next
	}
	return hashes, calls
}

func TestDebitsMatchTheOutgoingTransfersInTheHistory(t *testing.T) {
	o, seed := newOffice(t), rand.Uint64()
	payer, coin := o.signer.Address(), o.Network().Settlement
	o.mixedHistory(seed, coin)
	last := transfer(o.signer, payer, 1, "").BlockTime // a transfer to the payer itself, which changes no balance
	history := must(o.History(t.Context(), wire.Subject{Account: &payer}, wire.Page{})).Items
	for _, since := range []uint64{0, last, last + 1} {
		var want []crypto.Hash
		for _, item := range history {
			if item.BlockTime >= since && slices.ContainsFunc(o.plan().debitsIn(item.Receipt), func(l ledger.Leg) bool { return l.Asset == usd.Address }) {
				want = append(want, *item.Hash)
			}
		}
		for _, limit := range []int{1, 2, 3, 1000} {
			if got, _ := o.debits(since, limit); !slices.Equal(got, want) {
				t.Errorf("seed %d, since %d, limit %d: got %v, want %v", seed, since, limit, got, want)
			}
		}
	}

	// With a page limit of 1, the number of calls equals the number of receipts that the node reads.
	_, before := o.debits(0, 1)
	o.sendLeg(treasury, ledger.Leg{To: payer, Asset: coin, Amount: ledger.NewAmount(1)})
	for range 3 {
		o.sendLeg(treasury, ledger.Leg{To: payer, Asset: usd.Address, Amount: ledger.NewAmount(1)})
	}
	if _, after := o.debits(0, 1); after != before {
		t.Errorf("incoming payments raised the node's reads from %d to %d", before, after)
	}
}

// withoutDebits is a node whose gateway blocks ledger_listDebits.
type withoutDebits struct{ *office }

func (withoutDebits) DebitsLike(context.Context, crypto.Address, crypto.Address, *client.DebitFilter, ledger.UnixTime, wire.Page) (*wire.HistoryPage, error) {
	return nil, &client.Error{Code: -32601, Name: "methodNotFound"}
}

func TestDuplicatesAreFoundInEveryAssetOrTheReviewFails(t *testing.T) {
	o := newOffice(t)
	plan, coin := o.plan("A", "B", "C"), o.Network().Settlement
	plan.Rows[1].Asset.Address = coin
	o.sendLeg(treasury, ledger.Leg{To: plan.Payer, Asset: coin, Amount: ledger.NewAmount(10)})
	for _, row := range plan.Rows[:2] {
		o.sendLeg(o.signer, ledger.Leg{To: row.To, Asset: row.Asset.Address, Amount: row.Amount, Reference: row.Reference})
	}
	options := ReviewOptions{Period: time.Hour, OnDuplicate: Skip, Progress: func(string) {}}
	run := must(Open(o, t.TempDir(), plan))
	defer run.Close()
	must(run.Review(t.Context(), options))
	if skipped := run.Count()[Skipped]; skipped != 2 {
		t.Errorf("%d rows are skipped, want 2", skipped)
	}
	blocked := must(Open(withoutDebits{o}, t.TempDir(), plan))
	defer blocked.Close()
	if _, err := blocked.Review(t.Context(), options); !client.IsMethodNotFound(err) {
		t.Errorf("without the debits, the review returns %v", err)
	}
}

func TestDuplicatesAreFoundOnANodeThatRequiresAnAssetForDebits(t *testing.T) {
	o := newOffice(t)
	transfer(o.signer, supplier, 1, "INV-1")
	if found, err := compareAll(t, dialPartial(t, partialNode{needsAsset: true}), o.plan("INV-1")); len(found) != 1 || err != nil {
		t.Errorf("got %+v, %v", found, err)
	}
}

// spellings has references that are equal to some of the others, in each way that the check allows.
var spellings = []string{"", "-", "INV-1", "inv 01", "INV-①", "ＩＮＶ１", "INV-2", "INV²", "1-12", "11-2", "112", "112.00", "Rent", "RÉNT", "Rent ㎡", "rent m2", "Łódź-1", "£ódŸ-1"}

func TestSieveKeepsEveryPaymentThatResemblesARow(t *testing.T) {
	check := func(row, paid string) {
		p := Plan{Rows: []payfile.Row{{To: supplier, Amount: ledger.NewAmount(1), Reference: row}}}
		s, leg := newSearch(&Run{Plan: p}, p.AllRows(), ReviewOptions{}, nil, nil), ledger.Leg{To: supplier, Amount: ledger.NewAmount(2), Reference: paid}
		if s.resembles(leg) && !s.filter().Sieve.Passes(leg) {
			t.Errorf("the row %q would miss the payment %q", row, paid)
		}
	}
	for _, row := range spellings {
		for _, paid := range spellings {
			check(row, paid)
		}
	}
	for r := range unicode.MaxRune { // every character that has a digit in one of its forms
		if text := "A" + string(r); strings.ContainsAny(norm.NFKD.String(text), "123456789") {
			for _, form := range []string{compact(text), words(text)} {
				check(text, form)
				check(form, text)
			}
		}
	}
}

func TestFilteringOnTheNodeDoesNotChangeTheDuplicates(t *testing.T) {
	o, random := newOffice(t), rand.New(rand.NewPCG(1, 0))
	randomPlan := func(rows int) Plan {
		p := o.plan(numbered(rows)...)
		for i := range p.Rows {
			row := &p.Rows[i]
			row.To[1], row.To[2], row.Amount = byte(random.IntN(4)), 1, ledger.NewAmount(1+random.Uint64N(12))
			row.Reference = spellings[random.IntN(len(spellings))]
		}
		return p
	}
	for range 12 {
		p := randomPlan(1 + random.IntN(3))
		must(o.Pay(t.Context(), p.Payer, p.Transfer(p.AllRows()), client.PayOptions{}, o.signer))
		transfer(treasury, randomPlan(1).Rows[0].To, 1, "INV-1")
	}
	unfiltered, kinds := dialPartial(t, partialNode{noPayees: true}), map[[2]bool]bool{}
	for range 60 {
		p := randomPlan(1 + random.IntN(4))
		got, want := must(compareAll(t, o, p)), must(compareAll(t, unfiltered, p))
		if !reflect.DeepEqual(got, want) {
			t.Fatalf("got %+v, but the unfiltered debits give %+v", got, want)
		}
		for _, r := range got {
			kinds[[2]bool{r.Duplicate, r.Reused}] = true
		}
	}
	if len(kinds) != 3 {
		t.Errorf("the plans must have duplicates, reused references and suspects: %v", kinds)
	}
}

func TestDuplicateCheckDoesNotDownloadOtherBillsOfThePayee(t *testing.T) {
	o, meter := newOffice(t), devnettest.NewMeter(t, devnetNode.URLs()[0])
	node := must(client.Dial(t.Context(), meter.URL))
	defer node.Close()
	draft := o.plan("INV-99")
	draft.Rows[0].Amount = ledger.NewAmount(2)
	cost := func() devnettest.Traffic {
		meter.Take()
		must(compareAll(t, node, draft))
		return meter.Take()
	}
	before := cost()
	o.pay(o.plan(numbered(30)...), Stop, map[Status]int{Paid: 30})
	transfer(treasury, supplier, 1, "") // by the next block, the payouts have left the mempool
	if after := cost(); after.Calls > before.Calls || after.Bytes > 2*before.Bytes {
		t.Errorf("the traffic grew from %+v to %+v", before, after)
	}
}

func TestDuplicateCheckDoesNotDownloadPaymentsToOtherPayees(t *testing.T) {
	busy, meter := newOffice(t), devnettest.NewMeter(t, devnetNode.URLs()[0])
	node := must(client.Dial(t.Context(), meter.URL))
	defer node.Close()
	draft := busy.plan("INV-1")
	draft.Payer, draft.Rows[0].To = crypto.Address{7}, crypto.Address{8}
	cost := func() devnettest.Traffic {
		meter.Take()
		must(compareAll(t, node, draft, draft.Payer, busy.signer.Address()))
		return meter.Take()
	}
	before := cost()
	busy.pay(busy.plan(numbered(30)...), Stop, map[Status]int{Paid: 30})
	transfer(treasury, supplier, 1, "") // by the next block, the payouts have left the mempool
	if after := cost(); after.Calls > before.Calls || after.Bytes > 2*before.Bytes {
		t.Errorf("the traffic grew from %+v to %+v", before, after)
	}
}

func TestDuplicatesAreFoundIfThePayeesExceedTheNodesRequestLimit(t *testing.T) {
	o := newOffice(t)
	transfer(o.signer, supplier, 1, "INV-0")
	p := o.plan(numbered(100)...)
	for i := range p.Rows {
		p.Rows[i].To[1] = byte(i)
	}
	o.Client = dialPartial(t, partialNode{small: true})
	if found, err := compareAll(t, o, p); len(found) != 1 || err != nil {
		t.Errorf("got %+v, %v", found, err)
	}
}

func TestRejectedSieveIsSentOnlyOnce(t *testing.T) {
	o, calls := newOffice(t), 0
	node := dialPartial(t, partialNode{noPayees: true, before: func(method string) {
		if method == "ledger_listDebits" {
			calls++
		}
	}})
	filter := &client.DebitFilter{Sieve: wire.NewSieve(1)}
	for range 3 {
		must(node.DebitsLike(t.Context(), o.signer.Address(), usd.Address, filter, 0, wire.Page{Limit: 1}))
	}
	if calls != 4 {
		t.Errorf("three pages took %d calls", calls)
	}
}
