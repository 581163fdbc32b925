package query

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"math/big"
	"slices"
	"testing"

	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/explorer/explorertest"
	"github.com/tallystick/tallystick/explorer/store"
	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/ledger/ledgertest"
	"github.com/tallystick/tallystick/rpc/apikey"
)

// boundTo returns a request context with an API key that is restricted to the named accounts.
func boundTo(t testing.TB, names ...string) context.Context {
	var accounts []crypto.Address
	for _, name := range names {
		accounts = append(accounts, ledgertest.Address(name))
	}
	return apikey.NewContext(t.Context(), &apikey.Key{Binding: apikey.Bind(accounts...)})
}

// hundredAccounts pads names to 100 entries, the maximum number of accounts for one API key.
func hundredAccounts(names ...string) []string {
	for len(names) < 100 {
		names = append(names, fmt.Sprint("customer ", len(names)))
	}
	return names
}

func jsonOf(t testing.TB, v any) string {
	t.Helper()
	text, err := json.Marshal(v)
	if err != nil {
		t.Fatal(err)
	}
	return string(text)
}

func wantSame(t *testing.T, what string, got, want any) {
	t.Helper()
	if got, want := jsonOf(t, got), jsonOf(t, want); got != want {
		t.Fatalf("%s:\n got %s\nwant %s", what, got, want)
	}
}

func allPayments(t *testing.T, ctx context.Context, r *Reader, f PaymentFilter, limit int, ascending bool) []Movement {
	t.Helper()
	return pages(t, limit, ascending, func(p Page) (*List[Movement], error) {
		list, err := r.Payments(ctx, f, p)
		if err != nil {
			return nil, err
		}
		return &List[Movement]{Items: list.Items, Next: list.Next}, nil
	})
}

// An API key that is restricted to certain accounts gets the same results as an unrestricted key, filtered to those
// accounts.
func TestCustomerKeyGetsOnlyResultsForItsAccounts(t *testing.T) {
	eachQuery(t, 31, 40, func(t *testing.T, r *Reader, chain *explorertest.Chain) {
		for _, names := range [][]string{{"bob"}, {"alice", "carol"}, hundredAccounts("bob", "dave")} {
			ctx := boundTo(t, names...)
			ownPaymentsOnly(t, ctx, r, chain)
			ownHoldsOnly(t, ctx, r)
			if len(names) < 100 {
				visibleTransactionsOnly(t, ctx, r, chain)
				sameMovements(t, ctx, r, chain, ledgertest.Address(names[0]))
			}
		}
		blockRangeIsExact(t, r)
		strangersAreForbidden(t, r, chain.Network().Settlement)
	})
}

// withoutCaseReferences removes the references of the clawbacks that the key's accounts did not send.
func withoutCaseReferences(ctx context.Context, chain *explorertest.Chain, movements []Movement) []Movement {
	for i, m := range movements {
		if m.Type == "clawback" && !apikey.BindingOf(ctx).Allows(chain.At(ledger.Height(m.Height)).Txs[*m.Index].Sender) {
			movements[i].Reference = ""
		}
	}
	return movements
}

func ownPaymentsOnly(t *testing.T, ctx context.Context, r *Reader, chain *explorertest.Chain) {
	b, coin := apikey.BindingOf(ctx), chain.Network().Settlement
	own := func(a *crypto.Address) bool { return a != nil && b.Allows(*a) }
	alice, bob := ledgertest.Address("alice"), ledgertest.Address("bob")
	for _, f := range []PaymentFilter{{}, {Asset: &coin}, {Payer: &alice}, {Payee: &bob}, {Reference: "inv"}, {Min: big.NewRat(1, 1)},
		{Blocks: &BlockRange{5, 20}}} {
		r.scanLimit = MaxPaymentScan
		want := slices.DeleteFunc(allPayments(t, t.Context(), r, f, MaxLimit, true), func(m Movement) bool { return !own(m.From) && !own(m.To) })
		want = withoutCaseReferences(ctx, chain, want)
		first, err := r.Payments(ctx, f, Page{})
		if err != nil || len(want) == 0 || first.Totals.Count != uint64(len(want)) || !first.Totals.Exact {
			t.Fatalf("%+v: want %d payments: %+v, %v", f, len(want), first, err)
		}
		wantSame(t, fmt.Sprintf("payments %+v", f), allPayments(t, ctx, r, f, 25, true), want)
		r.scanLimit = 15
		slices.Reverse(want)
		wantSame(t, fmt.Sprintf("payments %+v, in short scans", f), allPayments(t, ctx, r, f, 9, false), want)
	}
	r.scanLimit = MaxPaymentScan
}

// sameMovements checks that restricted and unrestricted API keys get the same movements for an account. Their queries
// use different database indexes.
func sameMovements(t *testing.T, bound context.Context, r *Reader, chain *explorertest.Chain, account crypto.Address) {
	for _, f := range []MovementFilter{{Account: &account}, {Account: &account, Type: "holdCreated"}} {
		read := func(ctx context.Context) []Movement {
			return pages(t, 17, f.Type != "", func(p Page) (*List[Movement], error) { return r.Movements(ctx, f, p) })
		}
		wantSame(t, "movements", read(bound), withoutCaseReferences(bound, chain, read(t.Context())))
	}
}

func blockRangeIsExact(t *testing.T, r *Reader) {
	movements := pages(t, MaxLimit, true, func(p Page) (*List[Movement], error) { return r.Movements(t.Context(), MovementFilter{}, p) })
	payments := allPayments(t, t.Context(), r, PaymentFilter{}, MaxLimit, true)
	for after := range uint64(8) {
		blocks := BlockRange{ledger.Height(after), ledger.Height(after + 2)}
		outside := func(m Movement) bool { return m.Height <= after || m.Height > after+2 }
		got := allPayments(t, t.Context(), r, PaymentFilter{Blocks: &blocks}, MaxLimit, true)
		wantSame(t, "payments", got, slices.DeleteFunc(slices.Clone(payments), outside))
		want := map[crypto.Address]bool{}
		for _, m := range movements {
			for _, party := range []*crypto.Address{m.From, m.To} {
				if party != nil && !outside(m) {
					want[*party] = true
				}
			}
		}
		if parties, err := r.Parties(t.Context(), blocks); err != nil || !maps.Equal(parties, want) {
			t.Errorf("blocks %v: got the parties %v, %v; want %v", blocks, parties, err, want)
		}
	}
}

func ownHoldsOnly(t *testing.T, ctx context.Context, r *Reader) {
	b := apikey.BindingOf(ctx)
	for _, f := range []HoldFilter{{}, {Status: "expired"}} {
		var want []Hold
		for _, h := range pages(t, 100, true, func(p Page) (*List[Hold], error) { return r.Holds(t.Context(), f, p) }) {
			own := b.Allows(h.From) || b.Allows(h.To)
			if own {
				want = append(want, h)
			}
			if _, err := r.Hold(ctx, h.Hold); own && err != nil || !own && err != ErrNotFound {
				t.Errorf("hold from %s to %s: %v", h.From, h.To, err)
			}
		}
		wantSame(t, "holds", pages(t, 3, true, func(p Page) (*List[Hold], error) { return r.Holds(ctx, f, p) }), want)
	}
}

func strangersAreForbidden(t *testing.T, r *Reader, coin crypto.Address) {
	ctx, carol := boundTo(t, "bob"), ledgertest.Address("carol")
	second := func(_ any, err error) error { return err }
	for _, a := range []crypto.Address{ledgertest.Address("alice"), ledgertest.Address("nobody")} {
		for name, err := range map[string]error{
			"account":        second(r.Account(ctx, a, Moment{})),
			"history":        second(r.AccountHistory(ctx, a, Page{})),
			"frozen":         second(r.FrozenAssets(ctx, a, Moment{}, 10)),
			"emptied":        second(r.EmptiedAssets(ctx, a, Page{})),
			"balances":       second(r.Balances(ctx, a, Moment{}, Page{})),
			"series":         second(r.BalanceSeries(ctx, a, coin, Span{})),
			"statement":      second(r.Statement(ctx, StatementFilter{Account: a, Asset: coin}, Page{})),
			"movements":      second(r.Movements(ctx, MovementFilter{Account: &a}, Page{})),
			"all movements":  second(r.Movements(ctx, MovementFilter{Reference: "INV-1"}, Page{})),
			"transactions":   second(r.Transactions(ctx, TransactionFilter{Account: &a}, Page{})),
			"holds":          second(r.Holds(ctx, HoldFilter{Account: &a}, Page{})),
			"payments":       second(r.Payments(ctx, PaymentFilter{Account: &a}, Page{})),
			"two strangers":  second(r.Payments(ctx, PaymentFilter{Payer: &a, Payee: &carol}, Page{})),
			"an empty key":   second(r.Transactions(boundTo(t), TransactionFilter{}, Page{})),
			"empty payments": second(r.Payments(boundTo(t), PaymentFilter{}, Page{})),
		} {
			if !errors.Is(err, ErrForbidden) {
				t.Errorf("%s of %s: %v", name, a, err)
			}
		}
	}
}

// twinChains returns two chains with the same transactions for bob and carol. The busy chain also has transactions
// between other accounts, with the same amounts and references, so that they match the same filters.
func twinChains(t *testing.T) (quiet, busy *explorertest.Chain) {
	signer := explorertest.New(t, 7)
	quiet = explorertest.New(t, 7)
	busy = explorertest.New(t, 7)
	coin := signer.Network().Settlement
	pay := func(from, to string) []*ledger.Tx {
		leg := ledger.Leg{From: ledgertest.Address(from), To: ledgertest.Address(to), Asset: coin, Amount: ledger.NewAmount(5), Reference: "INV-1"}
		hold := &ledger.CreateHold{From: leg.From, To: leg.To, Asset: coin, Amount: leg.Amount, Expiry: signer.At(0).Time + 3600}
		return []*ledger.Tx{signer.Sign(from, &ledger.Transfer{Legs: []ledger.Leg{leg}}, "rent"), signer.Sign(from, hold, "")}
	}
	for range 6 {
		own := slices.Concat(pay("alice", "bob"), pay("bob", "carol"))
		quiet.Block(own...)
		busy.Block(slices.Concat(own, pay("alice", "dave"), pay("dave", "alice"), pay("dave", "issuer"))...)
	}
	if last := busy.At(6).Results; slices.ContainsFunc(last, func(r ledger.TxResult) bool { return r.Code != ledger.Applied }) {
		t.Fatalf("a transaction was refused: %+v", last)
	}
	return quiet, busy
}

// transcript runs list queries with an API key that is restricted to bob and carol. It returns every page, including
// cursors and totals.
func transcript(t *testing.T, r *Reader, coin crypto.Address) (answers []any) {
	ctx, alice := boundTo(t, "bob", "carol"), ledgertest.Address("alice")
	r.scanLimit, r.rewindLimit = 4, 12
	follow := func(cursor string, read func(Page) (any, error)) {
		for page := (Page{Limit: 2, Cursor: cursor}); ; {
			list, err := read(page)
			var next struct{ Next *string }
			if err := errors.Join(err, json.Unmarshal([]byte(jsonOf(t, list)), &next)); err != nil {
				t.Fatal(err)
			}
			if answers = append(answers, list); next.Next == nil {
				return
			}
			page.Cursor = *next.Next
		}
	}
	for _, f := range []PaymentFilter{{}, {Asset: &coin}, {Payer: &alice}, {Payee: &alice}, {Reference: "inv"}, {Reference: "x"}, {Max: big.NewRat(9, 1)}} {
		follow("", func(p Page) (any, error) { return r.Payments(ctx, f, p) })
	}
	for _, f := range []TransactionFilter{{}, {Sender: &alice}, {Kind: "transfer"}, {Height: new(ledger.Height(3))}} {
		follow("", func(p Page) (any, error) { return r.Transactions(ctx, f, p) })
	}
	forged := newCursor('h', int64(1<<40), []byte{}).pinnedTo(4).String()
	for _, f := range []HoldFilter{{}, {Asset: &coin}, {Status: "open"}} {
		follow(forged, func(p Page) (any, error) { return r.Holds(ctx, f, p) })
	}
	follow("", func(p Page) (any, error) { return r.Assets(ctx, AssetFilter{}, p) })
	follow("", func(Page) (any, error) { return r.Asset(ctx, coin) })
	follow("", func(Page) (any, error) { return r.Status(ctx) })
	return answers
}

func TestOtherAccountsDoNotAffectACustomersResults(t *testing.T) {
	quiet, busy := twinChains(t)

	r, _ := indexed(t, explorertest.SQLite(t), quiet)
	want := transcript(t, r, quiet.Network().Settlement)
	explorertest.Each(t, func(t *testing.T, d explorertest.Database) {
		r, db := indexed(t, d, busy)
		recordReconciliation(t, db)
		wantSame(t, "the answers", transcript(t, r, busy.Network().Settlement), want)
	})
}

func recordReconciliation(t *testing.T, db *store.Store) {
	ctx := t.Context()
	w, err := db.Writer(ctx)
	if err != nil {
		t.Fatal(err)
	}
	const insert = "INSERT INTO reconciliation VALUES (1, 5, 0, 77, 0, 1)"
	if err := errors.Join(w.Begin(ctx), w.Exec(ctx, insert), w.CommitAside(ctx), w.Close()); err != nil {
		t.Fatal(err)
	}
}
