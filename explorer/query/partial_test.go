package query

import (
	"context"
	"slices"
	"testing"

	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/explorer/explorertest"
	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/ledger/ledgertest"
	"github.com/tallystick/tallystick/rpc/apikey"
	"github.com/tallystick/tallystick/rpc/visible"
	"github.com/tallystick/tallystick/rpc/wire"
)

// visibleTransactionsOnly checks that the API key in ctx sees exactly the transactions, events and memos that the
// package `visible` allows.
func visibleTransactionsOnly(t *testing.T, ctx context.Context, r *Reader, chain *explorertest.Chain) {
	b := apikey.BindingOf(ctx)
	holdings := func(asset, account crypto.Address) (visible.Holding, error) {
		return visible.ReadHolding(chain.State(chain.Top()), asset, account)
	}
	listed, partials := []Transaction{}, 0
	for _, x := range everyTx(chain) {
		var events []wire.Event
		for _, e := range x.result.Events {
			events = append(events, wire.Event{Event: e})
		}
		d, err := r.Transaction(ctx, x.tx.Hash)
		hidden, failure := visible.Hidden(b, holdings, x.tx.Sender, events)
		if failure != nil {
			t.Fatal(failure)
		}
		if hidden || !visible.Party(b, &x.tx.Body, events) {
			if err != ErrNotFound {
				t.Fatalf("a stranger's transaction: %+v, %v", d, err)
			}
			continue
		}
		if err != nil {
			t.Fatal(err)
		}
		want, _ := visible.Events(b, x.tx.Sender, events)
		body, partial := visible.Body(b, &x.tx.Body, events)
		if !slices.Equal(wireEvents(d.EventList), want) || d.Events != uint64(len(want)) || d.Partial != partial || d.Memo != body.Memo {
			t.Fatalf("got %+v\nwant the events %+v", d, want)
		}
		if visible.Named(b, x.tx.Sender, events) {
			listed = append(listed, d.Transaction)
		}
		if partial {
			partials++
		}
	}
	if partials == 0 {
		t.Fatal("the chain has no partial transaction")
	}
	wantSame(t, "transactions", pages(t, 7, true, func(p Page) (*List[Transaction], error) { return r.Transactions(ctx, TransactionFilter{}, p) }), listed)
}

// A payee of a batch transfer sees only the payments to itself, and not the batch's memo, size or signers. The payer
// sees everything.
func TestPayeeSeesOnlyItsOwnPaymentsInABatch(t *testing.T) {
	chain := explorertest.New(t, 8)
	coin, bob := chain.Network().Settlement, ledgertest.Address("bob")
	leg := func(to string) ledger.Leg {
		return ledger.Leg{From: ledgertest.Address("alice"), To: ledgertest.Address(to), Asset: coin, Amount: ledger.NewAmount(3), Reference: to}
	}
	legs := slices.Concat([]ledger.Leg{leg("carol")}, slices.Repeat([]ledger.Leg{leg("bob")}, MaxEvents+1))
	batch := chain.Sign("alice", &ledger.Transfer{Legs: legs}, "payroll")
	single := chain.Sign("alice", &ledger.Transfer{Legs: legs[1:2]}, "thanks")
	tooMuch := ledger.Leg{From: bob, To: legs[0].From, Asset: coin, Amount: ledger.MaxAmount}
	swap, _ := ledger.Sign(chain.Network(), ledger.Body{Sender: legs[0].From, Nonce: 9, Op: &ledger.Transfer{Legs: []ledger.Leg{legs[0], tooMuch}}},
		ledger.SchemeBodyHash, ledgertest.Key("alice"), ledgertest.Key("bob"))
	escrow := chain.Sign("alice", &ledger.CreateHold{From: legs[0].From, To: legs[0].To, Arbiter: ledgertest.Address("dave"),
		Asset: coin, Amount: ledger.NewAmount(4), Expiry: chain.At(0).Time + 3600}, "escrow")
	hold := chain.Block(batch, single, swap, escrow).Results[3].Events[0].Other
	explorertest.Each(t, func(t *testing.T, d explorertest.Database) {
		r, _ := indexed(t, d, chain)
		ctx := boundTo(t, "bob")
		tx, err := r.Transaction(ctx, batch.Hash)
		if err != nil || !tx.Partial || tx.Memo != "" || tx.SizeBytes != 0 || len(tx.Raw) > 0 || tx.Body != nil || len(tx.Signers) > 0 ||
			tx.BodyHash != (crypto.Hash{}) ||

			tx.Events != MaxEvents+1 || tx.Movements != MaxEvents+1 || tx.First.Reference != "bob" || len(tx.EventList) != MaxEvents {
			t.Fatalf("%+v, %v", tx, err)
		}
		if events, err := r.AllEvents(ctx, tx); err != nil || len(events) != MaxEvents+1 || events[0].PaymentID() != tx.First.ID {
			t.Errorf("%d events, %v", len(events), err)
		}
		if _, err := r.Provable(ctx, batch.Hash); err != ErrPartial {
			t.Errorf("the batch's proof: %v", err)
		}
		if _, err := r.Provable(ctx, single.Hash); err != nil {
			t.Errorf("the single payment's proof: %v", err)
		}
		s, err := r.Statement(ctx, StatementFilter{Account: bob, Asset: coin}, Page{Limit: 2})
		if err != nil || s.Items[0].Memo != "thanks" || s.Items[0].Partial || s.Items[1].Memo != "" || !s.Items[1].Partial {
			t.Errorf("%+v, %v", s, err)
		}
		if tx, err := r.Transaction(ctx, swap.Hash); err != nil || tx.Status != "refused" || !tx.Partial {
			t.Errorf("the co-signer must learn the outcome: %+v, %v", tx, err)
		}
		if _, err := r.Transaction(boundTo(t, "carol"), swap.Hash); err != ErrNotFound {
			t.Errorf("the payee of a refused transaction: %v", err)
		}
		if _, err := r.Hold(boundTo(t, "dave"), hold); err != nil {
			t.Errorf("the arbiter must see the hold: %v", err)
		}
		paymentsOfTheBatch(t, r)
	})
}

func paymentsOfTheBatch(t *testing.T, r *Reader) {
	type seen struct {
		err       error
		memo      string
		movements uint64
		partial   bool
	}
	genesis := allPayments(t, boundTo(t, "dave"), r, PaymentFilter{}, 10, true)[0].ID
	for _, c := range []struct {
		key, id string
		want    seen
	}{
		{"bob", "P1-1-1", seen{partial: true}},
		{"bob", "P1-1-0", seen{err: ErrNotFound}},
		{"bob", "P1-2-0", seen{memo: "thanks", movements: 1}},
		{"alice", "P1-1-0", seen{memo: "payroll", movements: MaxEvents + 2}},
		{"dave", "P1-2-0", seen{err: ErrNotFound}},
		{"dave", "P1-4-0", seen{memo: "escrow", movements: 1}},
		{"dave", genesis, seen{}},
		{"bob", genesis, seen{err: ErrNotFound}},
	} {
		p, err := r.Payment(boundTo(t, c.key), c.id)
		got := seen{err: err}
		if err == nil {
			got = seen{nil, p.Memo, p.Movements, p.Partial}
		}
		if got != c.want {
			t.Errorf("%s for %s: got %+v, want %+v", c.id, c.key, got, c.want)
		}
	}
}

func TestPayeeOfAnAllowancePaymentSeesTheMemoButNoProof(t *testing.T) {
	m := explorertest.NewMandates(t)
	explorertest.Each(t, func(t *testing.T, d explorertest.Database) {
		r, _ := indexed(t, d, m.Chain)
		for name, tx := range map[string]*ledger.Tx{"carol": m.Order, "alice": m.Issue} {
			ctx := boundTo(t, name)
			visibleTransactionsOnly(t, ctx, r, m.Chain)
			seen, err := r.Transaction(ctx, tx.Hash)
			if err != nil || seen.Memo != tx.Memo {
				t.Fatalf("%s sees %+v, %v", name, seen, err)
			}
			if p, err := r.Payment(ctx, seen.First.ID); err != nil || p.Memo != tx.Memo {
				t.Errorf("%s sees the payment %+v, %v", name, p, err)
			}
			if _, err := r.Provable(ctx, tx.Hash); err != ErrPartial {
				t.Errorf("%s's proof: %v", name, err)
			}
		}
		visibleTransactionsOnly(t, boundTo(t, "issuer"), r, m.Chain)
	})
}
