//go:build long

package query

import (
	"errors"
	"fmt"
	"math/big"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/explorer/explorertest"
	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/ledger/ledgertest"
)

// paymentModel is a reference implementation of the payment filters. It uses a linear scan instead of the index.
type paymentModel struct {
	*book
	values []*big.Rat // each movement's amount in whole units
}

func newPaymentModel(t *testing.T, r *Reader, b *book) *paymentModel {
	model := &paymentModel{book: b}
	for _, m := range b.moved {
		asset, err := r.AssetRef(t.Context(), m.Asset)
		if err != nil {
			t.Fatal(err)
		}
		value, _ := new(big.Rat).SetString(fmt.Sprintf("%se-%d", m.Amount, asset.Decimals))
		model.values = append(model.values, value)
	}
	return model
}

func (b *paymentModel) matches(f PaymentFilter, i int) bool {
	m := &b.moved[i]
	is := func(want *crypto.Address, got ...crypto.Address) bool {
		return want == nil || slices.Contains(got, *want)
	}
	starts := func(reference string) bool {
		return strings.HasPrefix(strings.ToLower(reference), strings.ToLower(f.Reference))
	}
	return m.Type != ledger.EventHoldCreated && m.Type != ledger.EventHoldReleased && (f.Type == "" || f.Type == m.Type.Name()) &&
		is(f.Asset, m.Asset) && is(f.Payer, m.From) && is(f.Payee, m.To) && is(f.Account, m.From, m.To) &&
		(f.Min == nil || b.values[i].Cmp(f.Min) >= 0) && (f.Max == nil || b.values[i].Cmp(f.Max) <= 0) &&
		(starts(m.Reference) || starts(m.holdReference)) && (f.From == nil || m.time >= *f.From) && (f.To == nil || m.time <= *f.To)
}

// randomFilter returns a random payment filter. Most of its values come from a single payment, so that it often matches.
func (b *paymentModel) randomFilter(random *rand.Rand) (f PaymentFilter) {
	model := random.IntN(len(b.moved))
	if random.IntN(2) == 0 { // favour the end of the chain, where the payments are more varied
		model = len(b.moved) - 1 - random.IntN(len(b.moved)/5)
	}
	near := func(factors ...int64) func(int) *big.Rat {
		return func(i int) *big.Rat {
			return new(big.Rat).Mul(b.values[i], big.NewRat(factors[random.IntN(len(factors))], 7))
		}
	}
	account := func(a crypto.Address) *crypto.Address {
		if a.IsZero() {
			return &somebody
		}
		return &a
	}
	for _, set := range []func(i int, m moved){
		func(_ int, m moved) { f.Asset = &m.Asset },
		func(_ int, m moved) { f.Payer = account(m.From) },
		func(_ int, m moved) { f.Payee = account(m.To) },
		func(_ int, m moved) { f.Account = account([]crypto.Address{m.From, m.To}[random.IntN(2)]) },
		func(i int, _ moved) { f.Min = near(0, 3, 7, 7, 8)(i) },
		func(i int, _ moved) { f.Max = near(6, 7, 7, 20, 1<<60)(i) },
		func(_ int, m moved) {
			text := []rune(strings.ToUpper([]string{m.Reference, m.holdReference, m.Reference}[random.IntN(3)]))
			f.Reference = string(text[:min(len(text), 1+random.IntN(12))])
		},
		func(_ int, m moved) { f.Type = PaymentTypes[random.IntN(2)*random.IntN(len(PaymentTypes))].Name() },
		func(_ int, m moved) { f.From = new(m.time - ledger.UnixTime(100*random.IntN(2))) },
		func(_ int, m moved) { f.To = new(m.time + ledger.UnixTime(100*random.IntN(2))) },
	} {
		if i := model; random.IntN(4) == 0 {
			if random.IntN(10) == 0 {
				i = random.IntN(len(b.moved))
			}
			set(i, b.moved[i])
		}
	}
	return f
}

// inAndOut sums the matching payments to and from f.Account. It returns empty strings if f.Account is nil.
func (b *paymentModel) inAndOut(f PaymentFilter, asset crypto.Address) (string, string) {
	if f.Account == nil {
		return "", ""
	}
	var in, out big.Int
	for i, m := range b.moved {
		if m.Asset != asset || !b.matches(f, i) {
			continue
		}
		if m.To == *f.Account {
			in.Add(&in, m.Amount.Uint256().ToBig())
		}
		if m.From == *f.Account {
			out.Add(&out, m.Amount.Uint256().ToBig())
		}
	}
	return in.String(), out.String()
}

// check compares every page of a list with the model, and returns the totals of the first page.
func (b *paymentModel) check(t *testing.T, r *Reader, f PaymentFilter, p Page) (first PaymentTotals) {
	t.Helper()
	what := fmt.Sprintf("%+v, %+v, scan limit %d", f, p, r.scanLimit)
	want := []string{}
	got := []string{}
	sums := map[crypto.Address]*big.Int{}
	for i, m := range b.moved {
		if b.matches(f, i) {
			if want = append(want, m.String()); sums[m.Asset] == nil {
				sums[m.Asset] = new(big.Int)
			}
			sums[m.Asset].Add(sums[m.Asset], m.Amount.Uint256().ToBig())
		}
	}
	for {
		list, err := r.Payments(t.Context(), f, p)
		if err != nil {
			t.Fatalf("%s: %v", what, err)
		}
		if p.Cursor == "" {
			first = list.Totals
		}
		if list.Totals.Count != first.Count || list.Totals.Exact != first.Exact || list.Totals.Exact != (list.Totals.Sums != nil) {
			t.Fatalf("%s: the totals changed from %+v to %+v", what, first, list.Totals)
		}
		if short := list.Next != nil && len(list.Items) < p.Limit; short != (list.SearchedTo != nil) || len(list.Items) > p.Limit {
			t.Fatalf("%s: a page has %d items, and searchedTo is %v", what, len(list.Items), list.SearchedTo)
		}
		for _, m := range list.Items {
			got = append(got, textOf(&m))
		}
		if list.Next == nil {
			break
		}
		p.Cursor = *list.Next
	}
	if !p.Ascending {
		slices.Reverse(got)
	}
	sameList(t, what, got, want)
	if first.Count > uint64(len(want)) || first.Exact && (first.Count != uint64(len(want)) || len(*first.Sums) != len(sums)) {
		t.Fatalf("%s: totals %+v for %d payments in %d assets", what, first, len(want), len(sums))
	}
	if first.Exact {
		for _, sum := range *first.Sums {
			if sum.Amount != sums[sum.Asset].String() {
				t.Fatalf("%s: the sum is %s %s, want %s", what, sum.Amount, sum.Symbol, sums[sum.Asset])
			}
			if in, out := b.inAndOut(f, sum.Asset); sum.In != in || sum.Out != out {
				t.Fatalf("%s: %s in and out are %q and %q, want %q and %q", what, sum.Symbol, sum.In, sum.Out, in, out)
			}
		}
	}
	return first
}

// For random filters and scan limits, the payments, counts and sums must match the reference model.
func TestRandomPaymentFiltersMatchTheReferenceModel(t *testing.T) {
	eachBook(t, 51, func(t *testing.T, r *Reader, b *book) {
		model, random := newPaymentModel(t, r, b), rand.New(rand.NewPCG(1, 2))
		exact, inexact := 0, 0
		for range 80 {
			r.scanLimit = []int{70, 150, MaxPaymentScan}[random.IntN(3)]
			page := Page{Limit: []int{40, 200, MaxLimit}[random.IntN(3)], Ascending: random.IntN(2) == 0}
			if totals := model.check(t, r, model.randomFilter(random), page); !totals.Exact {
				inexact++
			} else if totals.Count > 0 {
				exact++
			}
		}
		if exact < 10 || inexact < 10 {
			t.Errorf("only %d lists were exact and not empty, and %d inexact", exact, inexact)
		}
		for _, r.scanLimit = range []int{70, 71} { // one of these stops the scan between the two sides of a self-payment
			model.check(t, r, PaymentFilter{Payee: addressPointer("alice")}, Page{Limit: 40, Ascending: true})
		}
		for _, m := range b.moved[len(b.moved)-60:] {
			id := fmt.Sprintf("P%d-%d-%d", m.height, m.index+1, m.n)
			if p, err := r.Payment(t.Context(), id); err != nil || p.ID != id || textOf(&p.Movement) != m.String() {
				t.Fatalf("%s is %+v, %v; want %s", id, p, err, &m)
			}
		}
	})
}

// shopChain returns a chain in which alice owns 20 assets. It has a hold that is captured three times with different
// references, a batch of 30 invoice payments, and a batch of 30 other payments.
func shopChain(t *testing.T) *explorertest.Chain {
	alice, bob := ledgertest.Address("alice"), ledgertest.Address("bob")
	chain := explorertest.NewOf(t, 5, func(g *ledger.Genesis) {
		for i := range maxMergedAssets + 1 {
			symbol := fmt.Sprint("A", i)
			g.Assets = append(g.Assets, ledger.GenesisAsset{Symbol: symbol, Name: symbol, Issuer: ledgertest.Address("issuer")})
			g.Balances = append(g.Balances, ledger.GenesisBalance{Account: alice, Symbol: symbol, Amount: ledger.MaxAmount})
		}
	})
	coin := chain.Network().Settlement
	placed := chain.Block(chain.Sign("alice", &ledger.CreateHold{From: alice, To: bob, Asset: coin, Amount: ledger.NewAmount(9),
		Expiry: chain.At(0).Time + 9000, Reference: "Order-7"}, ""))
	hold := placed.Results[0].Events[0].Other
	for _, reference := range []string{"", "shipment", "order-7"} {
		chain.Block(chain.Sign("bob", &ledger.CaptureHold{Hold: hold, Amount: ledger.NewAmount(2), Reference: reference}, ""))
	}
	for _, prefix := range []string{"INV-2026-", "other-"} {
		batch := &ledger.Transfer{}
		for i := range 30 {
			batch.Legs = append(batch.Legs, ledger.Leg{From: alice, To: bob, Asset: coin, Amount: ledger.NewAmount(1), Reference: fmt.Sprint(prefix, i)})
		}
		chain.Block(chain.Sign("alice", batch, ""))
	}
	return chain
}

func TestPaymentSearchFindsHoldCapturesAndBatchPayments(t *testing.T) {
	chain := shopChain(t)
	explorertest.Each(t, func(t *testing.T, d explorertest.Database) {
		r, db := indexed(t, d, chain)
		model := newPaymentModel(t, r, newBook(t, chain))
		t.Run("a capture is found by its hold's reference", func(t *testing.T) { capturesAreFound(t, r, model) })
		t.Run("also after a migration", func(t *testing.T) {
			w, err := db.Writer(t.Context())
			if err != nil {
				t.Fatal(err)
			}
			explorertest.Downgrade(t, w, 3)
			if err := w.Close(); err != nil {
				t.Fatal(err)
			}
			capturesAreFound(t, New(d.Open(t), nil), model)
		})
		t.Run("search finds every leg and every ID", func(t *testing.T) { legsAreFound(t, r) })
		t.Run("an account has too many assets to merge", func(t *testing.T) {
			for _, r.scanLimit = range []int{5, 20, MaxPaymentScan} {
				model.check(t, r, PaymentFilter{Payer: addressPointer("alice")}, Page{Limit: 7})
			}
		})
		t.Run("a scan starts at the newest match of a frequent reference", func(t *testing.T) {
			r.scanLimit = 10
			if totals := model.check(t, r, PaymentFilter{Reference: "inv"}, Page{Limit: 7}); totals.Exact || totals.Count != 10 {
				t.Errorf("totals %+v, want at least 10", totals)
			}
		})
		t.Run("later pages ignore new blocks", func(t *testing.T) {
			r.scanLimit = MaxPaymentScan
			grown, f := shopChain(t), PaymentFilter{Reference: "inv"}
			first, err := r.Payments(t.Context(), f, Page{Limit: 20, Ascending: true})
			if err != nil {
				t.Fatal(err)
			}
			leg := ledger.Leg{From: *addressPointer("bob"), To: somebody, Asset: grown.Network().Settlement, Amount: ledger.NewAmount(1), Reference: "inv"}
			grown.Block(grown.Sign("bob", &ledger.Transfer{Legs: []ledger.Leg{leg}}, ""))
			indexed(t, d, grown)
			second, err := r.Payments(t.Context(), f, Page{Limit: 20, Ascending: true, Cursor: *first.Next})
			if err != nil || second.AsOf != first.AsOf || second.Totals.Count != 30 || len(second.Items) != 10 {
				t.Errorf("the second page is %+v, %v", second, err)
			}
		})
	})
}

func capturesAreFound(t *testing.T, r *Reader, model *paymentModel) {
	if totals := model.check(t, r, PaymentFilter{Reference: "ORDER"}, Page{Limit: 1}); totals.Count != 3 {
		t.Errorf("%d captures have the hold's reference, want 3", totals.Count)
	}
	model.compareMovements(t, r, MovementFilter{Reference: "order-7"})
	if hits, err := r.Search(t.Context(), "order-7", 0); err != nil || len(hits.Items) != 4 {
		t.Errorf("search finds %+v, %v; want the hold and its three captures", hits, err)
	}
	if p, err := r.Payment(t.Context(), "P2-1-0"); err != nil || p.Reference != "" || p.ShownReference() != "Order-7" {
		t.Errorf("the first capture is %+v, %v", p, err)
	}
}

func legsAreFound(t *testing.T, r *Reader) {
	if hits, err := r.Search(t.Context(), "INV-2026", 0); err != nil || len(hits.Items) != 30 || hits.Items[1].Payment != "P5-1-1" {
		t.Errorf("the prefix finds %+v, %v; want 30 legs", hits, err)
	}
	if hits, err := r.Search(t.Context(), " p5-1-29 ", 0); err != nil || len(hits.Items) == 0 || hits.Items[0].ID != "P5-1-29" {
		t.Errorf("the ID finds %+v, %v", hits, err)
	}
	if _, err := r.Payment(t.Context(), "P5-1-30"); !errors.Is(err, ErrNotFound) {
		t.Errorf("a leg that does not exist: %v", err)
	}
	// A payment ID is P<height>-<transaction>-<event>. P4-1048577-0 must be rejected, because its transaction number
	// would overflow and make it equal to P5-1-0.
	for _, id := range []string{"", "5-1-0", "P05-1-0", "P5-1", "P5-1-0\n", "P4-1048577-0", "P99999999999999999999-1-0"} {
		if _, err := r.Payment(t.Context(), id); !errors.As(err, new(*InvalidError)) {
			t.Errorf("%q: %v", id, err)
		}
	}
}
