//go:build long

package query

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math/big"
	"math/rand/v2"
	"slices"
	"sync"
	"testing"

	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/explorer/explorertest"
	"github.com/tallystick/tallystick/explorer/index"
	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/ledger/ledgertest"
	"github.com/tallystick/tallystick/rpc/apikey"
)

// bankPayment is a payment as the chain's events describe it. Its two assets differ only if it converted.
type bankPayment struct {
	id, kind, reference      string
	time                     ledger.UnixTime
	from, to, paid, received crypto.Address
	amount                   ledger.Amount
	settled                  *Settled
}

func (p bankPayment) String() string {
	return fmt.Sprint(p.id, p.kind, p.from, p.to, p.paid, p.received, p.amount, p.reference, p.settled)
}

func bankPaymentOf(m Movement) bankPayment {
	p := bankPayment{m.ID, m.Type, m.Reference, 0, orZero(m.From), orZero(m.To), m.Asset, m.Asset, m.Amount, m.Settled}
	if c := m.Conversion; c != nil {
		p.paid, p.received = c.Paid.Asset, c.Received.Asset
	}
	return p
}

// busyBanks returns a random chain, and its payments after the genesis.
func busyBanks(t *testing.T) (banks *explorertest.Banks, payments []bankPayment) {
	banks = explorertest.NewBanks(t, 12)
	banks.GrowPayments(45)
	seen := map[string]bool{}
	for h := ledger.Height(1); h <= banks.Top(); h++ {
		for i, result := range banks.At(h).Results {
			for n, e := range result.Events {
				id := func(n int) string { return fmt.Sprintf("P%d-%d-%d", h, i+1, n) }
				p := bankPayment{id(n), e.Type.Name(), e.Reference, banks.At(h).Time, e.From, e.To, e.Asset, e.Asset, e.Amount, nil}
				switch e.Type {
				case ledger.EventPaidOut, ledger.EventHoldPaidOut:
					p.kind = map[bool]string{false: "transfer", true: "holdCaptured"}[e.Type.Captures()]
					p.to, p.received = e.Payee(), result.Events[n+2].Asset
					reserves := result.Events[n+1]
					for what, is := range map[string]bool{
						p.kind: true, "change of bank": p.from == p.to, "issuer pays": p.from == reserves.From,
						"issuer is paid": p.to == reserves.To, "batch": n > 9,
					} {
						if is {
							seen[what] = true
						}
					}
				case ledger.EventReservesMoved:
					p.settled = &Settled{id(n - 1), e.Payer(), e.Payee()}
				}
				if e.Type.Movement().ChangesOwner() && e.Type != ledger.EventPaidIn {
					payments = append(payments, p)
				}
			}
		}
	}
	if len(seen) != 6 {
		t.Fatalf("the chain's conversions include only %v", seen)
	}
	return banks, payments
}

func TestConversionsMatchTheLedger(t *testing.T) {
	banks, payments := busyBanks(t)
	explorertest.Each(t, func(t *testing.T, d explorertest.Database) {
		if d.Kind == "postgres" {
			d.Where += "&options=-c%20enable_seqscan%3Doff%20-c%20jit%3Doff"
		}
		r, db := indexed(t, d, banks.Chain)
		spy := asked{db, new(sync.Mutex), map[string][]any{}}
		r.db = spy
		b := bankBook{banks, payments, r}
		t.Run("payments", b.testPayments)
		t.Run("movements", b.testMovements)
		t.Run("statements", b.testStatements)
		t.Run("reconciliation", b.testReconciliation)
		t.Run("state", b.testState)
		for query, args := range spy.queries {
			if plan, whole := readsWhole(t, db, query, args...); whole {
				t.Errorf("a table is read whole:\n%s\n%s", query, plan)
			}
		}
	})
}

type bankBook struct {
	*explorertest.Banks
	payments []bankPayment
	r        *Reader
}

func (b bankBook) assets() []crypto.Address { return []crypto.Address{b.A, b.B, b.Reserve} }

// wanted reports whether a payment matches a filter. key is the only account of a bound key, or nil.
func (p bankPayment) wanted(f PaymentFilter, key *crypto.Address) bool {
	is := func(filter *crypto.Address, value crypto.Address) bool { return filter == nil || *filter == value }
	if p.settled != nil && f.Payer == nil && f.Payee == nil && f.Account == nil && f.Asset == nil && key == nil {
		return false
	}
	own := cmp.Or(f.Account, key)
	pays, receives := is(own, p.from), is(own, p.to)
	if pays && receives && (f.Payer == nil) != (f.Payee == nil) {
		pays, receives = f.Payer != nil, f.Payee != nil
	}
	return (pays && is(f.Asset, p.paid) || receives && is(f.Asset, p.received)) && is(f.Payer, p.from) && is(f.Payee, p.to) && (f.Type == "" || f.Type == p.kind) &&
		(f.Reference == "" || p.reference == f.Reference)
}

func (b bankBook) testPayments(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 2))
	maybe := func(a crypto.Address) *crypto.Address { return []*crypto.Address{&a, nil, nil}[random.IntN(3)] }
	defer func() { b.r.scanLimit = MaxPaymentScan }()
	for range 90 {
		like := b.payments[random.IntN(len(b.payments))]
		if like.from.IsZero() || like.to.IsZero() {
			continue
		}
		party := []crypto.Address{like.from, like.to}[random.IntN(2)]
		f := PaymentFilter{Payer: maybe(like.from), Payee: maybe(like.to), Account: maybe(party), Blocks: &BlockRange{0, b.Top()},
			Asset: []*crypto.Address{nil, &like.paid, &like.received}[random.IntN(3)]}
		if random.IntN(4) == 0 && like.settled == nil {
			f.Type = like.kind
		}
		if like.reference == "all" {
			f.Reference = like.reference
		}
		byAmount := random.IntN(4) == 0
		if byAmount {
			f.Min = AssetRef{Decimals: 2}.WholeUnits(like.amount.Uint256().ToBig())
			f.Max = f.Min
		}
		ctx, key := t.Context(), maybe(party)
		if key != nil {
			ctx = apikey.NewContext(ctx, &apikey.Key{Binding: apikey.Bind(party)})
		}
		var got, want []string
		for _, p := range b.payments {
			if p.wanted(f, key) && (!byAmount || p.amount == like.amount) {
				want = append(want, p.String())
			}
		}
		b.r.scanLimit = []int{41, MaxPaymentScan}[random.IntN(2)]
		ascending := random.IntN(2) == 0
		for _, m := range allPayments(t, ctx, b.r, f, 30, ascending) {
			got = append(got, bankPaymentOf(m).String())
		}
		if !ascending {
			slices.Reverse(got)
		}
		sameList(t, fmt.Sprintf("%s for the key %v", jsonOf(t, f), key), got, want)
	}
}

func (b bankBook) testMovements(t *testing.T) {
	for _, asset := range b.assets() {
		var got, want []string
		listed := pages(t, 50, true, func(p Page) (*List[Movement], error) {
			return b.r.Movements(t.Context(), MovementFilter{Asset: &asset}, p)
		})
		for _, m := range listed {
			if m.Asset != asset {
				t.Fatalf("the movements of %s include %+v", asset, m)
			}
			if !m.Opening() && m.Type != "holdCreated" && m.Type != "holdReleased" {
				got = append(got, bankPaymentOf(m).String())
			}
		}
		for _, p := range b.payments {
			if p.paid == asset || p.received == asset {
				want = append(want, p.String())
			}
		}
		sameList(t, "movements", got, want)
		if a, err := b.r.Asset(t.Context(), asset); err != nil || a.Movements != uint64(len(listed)) {
			t.Fatalf("%+v, %v: want %d movements", a, err, len(listed))
		}
	}
}

// Each side of a payment is one line, and the totals equal the sums of the account's payments.
func (b bankBook) testStatements(t *testing.T) {
	entryIDs := map[string]bool{}
	for _, name := range explorertest.Customers {
		account := ledgertest.Address(name)
		list, err := b.r.Payments(t.Context(), PaymentFilter{Account: &account}, Page{})
		if err != nil {
			t.Fatal(err)
		}
		for _, asset := range b.assets() {
			var got, want []string
			for _, p := range b.payments {
				if p.from == account && p.paid == asset {
					want = append(want, fmt.Sprint(p.id, false, p.to, p.amount, p.reference, p.paid != p.received, p.settled))
				}
				if p.to == account && p.received == asset {
					want = append(want, fmt.Sprint(p.id, true, p.from, p.amount, p.reference, p.paid != p.received, p.settled))
				}
			}
			f := StatementFilter{Account: account, Asset: asset, SumUpTo: MaxSummedLines}
			s, err := b.r.Statement(t.Context(), f, Page{Ascending: true})
			if err != nil {
				t.Fatal(err)
			}
			for l, err := range b.r.StatementLines(t.Context(), f, s) {
				if err != nil || entryIDs[l.EntryID] {
					t.Fatal(l, err)
				}
				if entryIDs[l.EntryID] = true; l.Height > 0 && (l.Credit() || l.Debit()) {
					got = append(got, fmt.Sprint(l.ID, l.Credit(), orZero(l.Counterparty), l.Amount, l.Reference, l.Conversion != nil, l.Settled))
				}
			}
			sameList(t, name+" in "+s.Symbol, got, want)
			sum := PaymentSum{In: "0", Out: "0"}
			if i := slices.IndexFunc(*list.Totals.Sums, func(s PaymentSum) bool { return s.Asset == asset }); i >= 0 {
				sum = (*list.Totals.Sums)[i]
			}
			if sum.In != s.Totals.In || sum.Out != s.Totals.Out {
				t.Fatalf("%s: the payments add up to %+v, and the statement to %+v", name, sum, s.Totals)
			}
		}
	}
}

// position returns a bank's supply and reserve in the ledger's state before a time.
func (b bankBook) position(asset, issuer crypto.Address, before ledger.UnixTime) (supply, reserve ledger.Amount) {
	h := b.Top()
	for h > 0 && b.At(h).Time >= before {
		h--
	}
	a, _ := ledger.DecodeAsset(b.State(h)[string(ledger.KeyAsset(asset))]) // zero before it exists
	balance, _ := ledger.DecodeBalance(b.State(h)[string(ledger.KeyBalance(issuer, b.Reserve))])
	reserve, _ = balance.Available.Add(balance.Held)
	return a.Supply, reserve
}

func (b bankBook) testReconciliation(t *testing.T) {
	for asset, issuer := range map[crypto.Address]crypto.Address{b.A: ledgertest.Address("bankA"), b.B: ledgertest.Address("bankB")} {
		for h := ledger.Height(0); h+9 < b.Top(); h += 4 {
			from, to := b.At(h).Time, b.At(h+9).Time
			var issued, redeemed, paidIn, paidOut, funding int64
			for _, p := range b.payments {
				amount := int64(p.amount.Uint256().Uint64())
				switch {
				case p.time < from || p.time >= to || p.settled != nil:
				case p.paid == b.Reserve && p.from != p.to && p.to == issuer:
					funding += amount
				case p.paid == b.Reserve && p.from != p.to && p.from == issuer:
					funding -= amount
				case p.paid == asset && p.kind == "issue":
					issued += amount
				case p.paid == asset && p.kind == "redeem":
					redeemed += amount
				case p.paid == asset && p.received != asset:
					paidOut += amount
				case p.paid != asset && p.received == asset:
					paidIn += amount
				}
			}
			got, err := b.r.ReconcileAsset(t.Context(), asset, &from, &to)
			if err != nil {
				t.Fatal(err)
			}
			want := *got
			want.Deposit = &BankChanges{Issued: fmt.Sprint(issued), Redeemed: fmt.Sprint(redeemed), PaidIn: fmt.Sprint(paidIn),
				PaidOut: fmt.Sprint(paidOut), ReserveFunding: fmt.Sprint(funding)}
			want.OpeningSupply, want.Deposit.OpeningReserve = b.position(asset, issuer, from)
			want.ClosingSupply, want.Deposit.ClosingReserve = b.position(asset, issuer, to)
			wantSame(t, "the reconciliation", got, want)
			if change := difference(got.ClosingSupply.Uint256(), got.OpeningSupply.Uint256()); change.Cmp(big.NewInt(issued-redeemed+paidIn-paidOut)) != 0 {
				t.Fatalf("%+v does not add up", got)
			}
		}
	}
	for name, want := range map[string]error{"alice": ErrForbidden, "bankB": ErrForbidden, "bankA": nil} {
		if _, err := b.r.ReconcileAsset(boundTo(t, name), b.A, nil, nil); !errors.Is(err, want) {
			t.Errorf("the key of %s got %v, want %v", name, err, want)
		}
	}
}

func (b bankBook) testState(t *testing.T) {
	state := b.State(b.Top())
	for ctx, shown := range map[context.Context]bool{t.Context(): true, boundTo(t, "alice"): false} {
		a, err := b.r.Asset(ctx, b.A)
		if err != nil {
			t.Fatal(err)
		}
		d, _, _ := ledger.ReadDeposit(state, b.A)
		want := Deposit{Bank: Bank{d.Member, a.Deposit.MemberName, AssetRef{b.Reserve, "EUR", 2}}}
		if _, reserve := b.position(b.A, a.Issuer, b.At(b.Top()).Time+1); shown {
			want.Position = &BankPosition{reserve, d.Committed}
		}
		wantSame(t, "the deposit", a.Deposit, want)
	}
	for _, id := range b.Holds() {
		h, err := b.r.Hold(t.Context(), id)
		if want, _ := ledger.ReadCommitted(state, id); err != nil || h.Committed != want {
			t.Errorf("%+v, %v", h, err)
		}
	}
	for _, name := range explorertest.Customers {
		for _, h := range []ledger.Height{2, 20, b.Top()} {
			a, err := b.r.Account(t.Context(), ledgertest.Address(name), Moment{Height: &h})
			if err != nil {
				t.Fatal(err)
			}
			want, _ := ledger.ReadChoice(b.State(h), a.Address, b.Reserve)
			if got := append(a.DepositChoices, DepositChoice{}); got[0].Asset != want || len(got) > 2 {
				t.Errorf("%s chose %+v by block %d, want %s", name, a.DepositChoices, h, want)
			}
		}
	}
}

func TestBoundKeysSeeOnlyTheirOwnPartOfConversions(t *testing.T) {
	banks, _ := busyBanks(t)
	debits := slices.Repeat([]ledger.Leg{explorertest.Leg("alice", "bob", banks.A, 1, ""), explorertest.Leg("alice", "carol", banks.A, 1, "")}, 5)
	banks.Apply(banks.Choose("bob", banks.B), banks.Sign("alice", &ledger.Approve{Asset: banks.A, Spender: ledgertest.Address("dave"), Amount: ledger.NewAmount(10)}, ""),
		banks.Sign("dave", &ledger.TransferFrom{Legs: debits}, "memo"))
	explorertest.Each(t, func(t *testing.T, d explorertest.Database) {
		r, _ := indexed(t, d, banks.Chain)
		for _, names := range [][]string{{"alice"}, {"bob"}, {"bankB"}, {"carol", "bankA"}} {
			visibleTransactionsOnly(t, boundTo(t, names...), r, banks.Chain)
		}
	})
}

func TestAConversionIsFoundOnceInEitherAsset(t *testing.T) {
	banks, bob := explorertest.NewBanks(t, 13), ledgertest.Address("bob")
	block := banks.Apply(banks.Sign("alice", &ledger.Transfer{Legs: []ledger.Leg{explorertest.Leg("alice", "bob", banks.A, 12_34, "INV-9")}}, ""))
	id := fmt.Sprintf("P%d-1-0", block.Height)
	r, _ := indexed(t, explorertest.SQLite(t), banks.Chain)
	for _, text := range []string{"INV-9", "12.34", "12.34 EURA", "12.34 EURB"} {
		found, err := r.Search(t.Context(), text, 10)
		if err != nil {
			t.Fatal(err)
		}
		if hits := slices.DeleteFunc(found.Items, func(h Hit) bool { return h.Payment == "" }); len(hits) != 1 || hits[0].Payment != id {
			t.Errorf("%s: %+v", text, hits)
		}
	}
	alice := ledgertest.Address("alice")
	for _, c := range []struct {
		ctx    context.Context
		filter PaymentFilter
		symbol string // empty if the payment does not match
	}{
		{t.Context(), PaymentFilter{}, "EURA"},
		{t.Context(), PaymentFilter{Payee: &bob}, "EURB"},
		{t.Context(), PaymentFilter{Payee: &bob, Asset: &banks.A}, ""},
		{t.Context(), PaymentFilter{Payee: &bob, Asset: &banks.B}, "EURB"},
		{t.Context(), PaymentFilter{Payer: &alice, Asset: &banks.B}, ""},
		{t.Context(), PaymentFilter{Payer: &alice, Payee: &bob, Asset: &banks.A}, "EURA"},
		{t.Context(), PaymentFilter{Payer: &alice, Payee: &bob, Asset: &banks.B}, "EURB"},
		{t.Context(), PaymentFilter{Payer: &alice, Account: &bob, Asset: &banks.A}, ""},
		{t.Context(), PaymentFilter{Asset: &banks.B}, "EURB"},
		{boundTo(t, "bob"), PaymentFilter{}, "EURB"},
		{boundTo(t, "alice"), PaymentFilter{Payee: &bob, Asset: &banks.A}, "EURA"},
		{boundTo(t, "alice"), PaymentFilter{Payee: &bob, Asset: &banks.B}, ""},
		{boundTo(t, "bob"), PaymentFilter{Payee: &bob, Asset: &banks.A}, ""},
		{boundTo(t, "alice", "bob"), PaymentFilter{Payee: &bob}, "EURB"},
		{boundTo(t, "alice", "bob"), PaymentFilter{Payee: &bob, Asset: &banks.A}, ""},
	} {
		c.filter.Reference = "INV-9"
		list, err := r.Payments(c.ctx, c.filter, Page{})
		if err != nil {
			t.Fatal(err)
		}
		var listed, summed string
		for _, m := range list.Items {
			listed += m.Symbol
		}
		for _, sum := range *list.Totals.Sums {
			summed += sum.Symbol
		}
		if listed != c.symbol || summed != c.symbol {
			t.Errorf("%s: listed %q and summed %q, want %q", jsonOf(t, c.filter), listed, summed, c.symbol)
		}
	}
	if p, err := r.Payment(t.Context(), fmt.Sprintf("P%d-1-2", block.Height)); err != nil || p.ID != id || p.Movements != 1 {
		t.Errorf("the index of paidIn leads to %+v, %v", p, err)
	}
	if b, err := r.Block(t.Context(), block.Height); err != nil || b.Transfers != 1 {
		t.Errorf("%+v, %v", b, err)
	}
}

// A later page of holders must undo a conversion that credited a holder after the first page.
func TestHolderPagesIgnoreALaterConversion(t *testing.T) {
	banks := explorertest.NewBanks(t, 14)
	for name, amount := range map[string]uint64{"carol": 30, "dave": 20, "bob": 10} {
		banks.Apply(banks.Sign("bankB", &ledger.Issue{Asset: banks.B, To: ledgertest.Address(name), Amount: ledger.NewAmount(amount)}, ""))
	}
	before := banks.Top()
	banks.Apply(banks.Sign("alice", &ledger.Transfer{Legs: []ledger.Leg{explorertest.Leg("alice", "bob", banks.A, 100, "")}}, ""))
	explorertest.Each(t, func(t *testing.T, d explorertest.Database) {
		r, db := indexed(t, d, banks.Chain)
		if err := index.RollBack(t.Context(), db, before); err != nil {
			t.Fatal(err)
		}
		first, err := r.Holders(t.Context(), banks.B, Page{Limit: 2})
		if err != nil {
			t.Fatal(err)
		}
		r, _ = indexed(t, d, banks.Chain)
		rest, err := r.Holders(t.Context(), banks.B, Page{Cursor: *first.Next})
		if err != nil || len(rest.Items) != 1 || rest.Items[0].Total != ledger.NewAmount(10) {
			t.Fatalf("%+v, %v", rest, err)
		}
	})
}
