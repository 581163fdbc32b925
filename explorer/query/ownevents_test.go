package query

import (
	"context"
	"fmt"
	"maps"
	"math/rand/v2"
	"regexp"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/explorer/explorertest"
	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/ledger/ledgertest"
	"github.com/tallystick/tallystick/rpc/apikey"
	"github.com/tallystick/tallystick/rpc/visible"
	"github.com/tallystick/tallystick/rpc/wire"
)

// addBatches adds a block of random batch transactions from dave: direct debits, a payroll and settlements. The debits
// may use up their allowances, and the payments may create an account named "new<round>".
func addBatches(chain *explorertest.Chain, random *rand.Rand, round int) {
	coin, dave := chain.Network().Settlement, ledgertest.Address("dave")
	expiry := chain.At(chain.Top()).Time + 100_000
	payers := []string{"alice", "bob", "carol"}[:1+random.IntN(3)]
	payees := []string{"bob", fmt.Sprint("new", round), "alice", "dave"}[:1+random.IntN(4)]
	pick := func(names ...string) string { return names[random.IntN(len(names))] }
	var debits, payroll []ledger.Leg
	var holds []ledger.Hold
	totals := map[string]uint64{}
	for range []int{1, 3, 20, 20}[round%4] {
		payer := pick(payers...)
		totals[payer]++
		leg := ledger.Leg{From: ledgertest.Address(payer), To: ledgertest.Address(pick(payees...)), Asset: coin,
			Amount: ledger.NewAmount(1)}
		debits = append(debits, leg)
		leg.From = dave
		payroll = append(payroll, leg)
		holds = append(holds, ledger.Hold{From: dave, To: ledgertest.Address(pick("m0", "m1")), Arbiter: ledgertest.Address(pick(payers...)),
			Asset: coin, Amount: leg.Amount, Expiry: expiry})
	}
	var txs []*ledger.Tx
	for _, payer := range slices.Sorted(maps.Keys(totals)) {
		txs = append(txs, chain.Sign(payer, &ledger.Approve{Asset: coin, Spender: dave}, ""),
			chain.Sign(payer, &ledger.GrantAllowance{Spender: dave, Purpose: ledger.PurposePay, Asset: coin, AnyPayee: true,
				Amount: ledger.NewAmount(totals[payer] + random.Uint64N(4)/3), Monthly: random.IntN(3) == 0, Expiry: expiry}, ""))
	}
	toAlice := []ledger.Leg{{From: dave, To: ledgertest.Address("alice"), Asset: coin, Amount: ledger.NewAmount(1)}}
	ops := []ledger.Operation{&ledger.TransferFrom{Legs: debits}, &ledger.Transfer{Legs: payroll}, &ledger.Settle{Legs: payroll, Holds: holds}}
	for i := range ops {
		txs = append(txs, chain.Sign("dave", ops[(round+i)%len(ops)], "memo"))
	}
	chain.Apply(append(txs, chain.Sign("dave", &ledger.Settle{Legs: toAlice, Holds: holds}, "memo"))...)
}

func TestCustomersSeeOnlyTheirOwnPartOfRandomBatches(t *testing.T) {
	const seed, rounds = 69, 12
	chain, random := explorertest.NewLatest(t, seed), rand.New(rand.NewPCG(seed, 0))
	for round := range rounds {
		addBatches(chain, random, round)
	}
	keys := [][]string{{"alice"}, {"bob"}, {"alice", "m0"}, {"new3", "new6"}, {"new7", "new10"}}
	explorertest.Each(t, func(t *testing.T, d explorertest.Database) {
		r, _ := indexed(t, d, chain)
		for _, names := range keys {
			ctx, memos := boundTo(t, names...), map[crypto.Hash]string{}
			visibleTransactionsOnly(t, ctx, r, chain)
			for _, x := range everyTx(chain) {
				var events []wire.Event
				for _, e := range x.result.Events {
					events = append(events, wire.Event{Event: e})
				}
				body, _ := visible.Body(apikey.BindingOf(ctx), &x.tx.Body, events)
				memos[x.tx.Hash] = body.Memo
			}
			f := StatementFilter{Account: ledgertest.Address(names[0]), Asset: chain.Network().Settlement}
			s, err := r.Statement(ctx, f, Page{Limit: MaxLimit})
			if err != nil {
				t.Fatal(err)
			}
			for _, line := range s.Items {
				if line.Hash != nil && (line.Memo != memos[*line.Hash] || line.Partial != (line.Memo == "")) {
					t.Fatalf("%v sees %+v, want the memo %q", names, line, memos[*line.Hash])
				}
			}
		}
	})
}

// wholeBatch matches a step of an SQLite plan that reads a range of a transaction's events or movements.
var wholeBatch = regexp.MustCompile(`\(position=\?( AND n>\?)?\)`)

func TestQueriesForOnePayerDoNotScanTheWholeBatch(t *testing.T) {
	chain, bob := explorertest.NewLatest(t, 69), ledgertest.Address("bob")
	coin, carol := chain.Network().Settlement, ledgertest.Address("carol")
	legs := slices.Repeat([]ledger.Leg{{From: ledgertest.Address("alice"), To: bob, Asset: coin, Amount: ledger.NewAmount(1)}}, 20)
	legs[10].From = carol
	chain.Apply(chain.Sign("alice", &ledger.Approve{Asset: coin, Spender: bob, Amount: ledger.NewAmount(19)}, ""),
		chain.Sign("carol", &ledger.Approve{Asset: coin, Spender: bob, Amount: ledger.NewAmount(1)}, ""),
		chain.Sign("bob", &ledger.TransferFrom{Legs: legs}, "memo"))
	r, db := indexed(t, explorertest.SQLite(t), chain)
	spy, ctx := asked{db, new(sync.Mutex), map[string][]any{}}, boundTo(t, "carol")
	r.db = spy
	list, err := r.Transactions(ctx, TransactionFilter{}, Page{})
	if err != nil || list.Items[0].Events != 3 {
		t.Fatalf("%+v, %v", list, err)
	}
	if _, err := r.Payment(ctx, list.Items[0].First.ID); err != nil {
		t.Fatal(err)
	}
	if _, err := r.Statement(ctx, StatementFilter{Account: carol, Asset: coin}, Page{}); err != nil {
		t.Fatal(err)
	}
	for query, args := range spy.queries {
		plan, whole := readsWhole(t, db, query, args...)
		stopsAtFirst := strings.Contains(query, "ORDER BY m.n LIMIT 1)") && !sorted.MatchString(plan)
		if whole || wholeBatch.MatchString(plan) && !stopsAtFirst || strings.Contains(query, "raw FROM") {
			t.Errorf("a query reads the whole batch:\n%s\n%s", query, plan)
		}
	}
}

// addBatchesBetweenBanks adds carol's batches of each kind, in which most payments convert. It returns one of their holds.
func addBatchesBetweenBanks(b *explorertest.Banks, random *rand.Rand, round int) (hold crypto.Address) {
	carol, expiry := ledgertest.Address("carol"), b.At(b.Top()).Time+100_000
	payees := []string{"bob", "dave", "bankB", "alice"}[:1+round%4]
	var payroll, debits []ledger.Leg
	var holds []ledger.Hold
	for range []int{4, 12, 120}[round%3] {
		leg := explorertest.Leg("carol", payees[random.IntN(len(payees))], b.A, 1, "ref")
		payroll, debits = append(payroll, leg), append(debits, ledger.Leg{From: ledgertest.Address("alice"), To: leg.To, Asset: b.A, Amount: leg.Amount})
		holds = append(holds, ledger.Hold{From: carol, To: leg.To, Arbiter: ledgertest.Address("m2"), Asset: b.A, Amount: leg.Amount, Expiry: expiry})
	}
	b.Apply(b.Sign("bankA", &ledger.Issue{Asset: b.A, To: carol, Amount: ledger.NewAmount(1000)}, ""),
		b.Sign("alice", &ledger.Approve{Asset: b.A, Spender: carol, Amount: ledger.NewAmount(uint64(len(debits) + round%2))}, ""),
		b.Sign("carol", &ledger.TransferFrom{Legs: debits}, "memo"), b.Sign("carol", &ledger.Transfer{Legs: payroll}, "memo"),
		b.Sign("carol", &ledger.Settle{Legs: payroll[:round%2*3], Holds: holds}, "memo"))
	var captures []ledger.Capture
	for _, e := range b.At(b.Top()).Results[4].Events {
		if e.Type == ledger.EventHoldCreated {
			hold, captures = e.Other, append(captures, ledger.Capture{Hold: e.Other, By: e.Account, Amount: e.Amount})
		}
	}
	b.Apply(b.Sign("m2", &ledger.Settle{Captures: captures}, "memo"))
	return hold
}

func TestCountsOfBatchesBetweenBanksMatchTheVisibleEvents(t *testing.T) {
	const seed, rounds = 70, 6
	b, random, at := explorertest.NewBanks(t, seed), rand.New(rand.NewPCG(seed, 0)), ledgertest.Address
	var hold crypto.Address
	for round := range rounds {
		hold = addBatchesBetweenBanks(b, random, round)
	}
	keys := [][]crypto.Address{{at("bob")}, {at("alice")}, {at("bankA")}, {at("bankB")}, {at("m2")}, {at("dave"), b.A}, {at("dave"), hold},
		{at("alice"), at("bob"), at("bankA"), at("bankB")}}
	explorertest.Each(t, func(t *testing.T, d explorertest.Database) {
		r, _ := indexed(t, d, b.Chain)
		for _, accounts := range keys {
			ctx := apikey.NewContext(t.Context(), &apikey.Key{Binding: apikey.Bind(accounts...)})
			list, err := r.Transactions(ctx, TransactionFilter{}, Page{Limit: MaxLimit})
			if err != nil || len(list.Items) == 0 {
				t.Fatal(list, err)
			}
			for _, got := range list.Items {
				if got.Sender == at("carol") || got.Sender == at("m2") {
					block := b.At(ledger.Height(got.Height))
					matchesVisibleEvents(t, ctx, r, got, block.Txs[*got.Index], block.Results[*got.Index].Events)
				}
			}
		}
	})
}

// matchesVisibleEvents compares a row of a list, and the transaction's first events, with the rules of package visible.
func matchesVisibleEvents(t *testing.T, ctx context.Context, r *Reader, got Transaction, tx *ledger.Tx, events []ledger.Event) {
	t.Helper()
	key := apikey.BindingOf(ctx)
	var all, own []Event
	for i, e := range events {
		if all = append(all, Event{Order: uint32(i), Event: wire.Event{Event: e}}); key.Allows(tx.Sender) || visible.Event(key, &e) {
			own = append(own, all[i])
		}
	}
	body, partial := visible.Body(key, &tx.Body, wireEvents(all))
	moves := MovementEvents(own)
	if got.Partial != partial || got.Memo != body.Memo || int(got.Events) != len(own) || int(got.Movements) != len(moves) ||
		got.First.Order != moves[0].Order {
		t.Fatalf("%v sees %+v, want partial %t, %d events and %d movements", key.Accounts(), got, partial, len(own), len(moves))
	}
	d, err := r.Transaction(ctx, tx.Hash)
	if err != nil || !slices.Equal(wireEvents(d.EventList), wireEvents(own[:min(len(own), MaxEvents)])) {
		t.Fatalf("%v sees the first events %+v, %v", key.Accounts(), d, err)
	}
}

func TestKeysOwnBatchesAreNotDecodedForListsAndPayments(t *testing.T) {
	const legs = 1000
	b, bob := explorertest.NewBanks(t, 71), ledgertest.Address("bob")
	payroll := append(slices.Repeat([]ledger.Leg{explorertest.Leg("alice", "bob", b.A, 1, "")}, legs), explorertest.Leg("alice", "dave", b.A, 1, ""))
	b.Apply(b.Sign("alice", &ledger.Settle{Legs: payroll}, "memo"), b.Sign("alice", &ledger.Transfer{Legs: payroll}, "memo"))
	explorertest.Each(t, func(t *testing.T, d explorertest.Database) {
		r, _ := indexed(t, d, b.Chain)
		ctx, few := boundTo(t, "bob"), Page{Limit: 2}
		for name, read := range map[string]func() (any, error){
			"transactions": func() (any, error) { return r.Transactions(ctx, TransactionFilter{}, few) },
			"statement":    func() (any, error) { return r.Statement(ctx, StatementFilter{Account: bob, Asset: b.B}, few) },
			"payment":      func() (any, error) { return r.Payment(ctx, fmt.Sprintf("P%d-1-0", b.Top())) },
		} {
			allocations := testing.AllocsPerRun(1, func() {
				if _, err := read(); err != nil {
					t.Fatal(err)
				}
			})
			if allocations > 5*legs { // decoding one event takes dozens
				t.Errorf("%s: %.0f allocations for batches of %d legs", name, allocations, legs)
			}
		}
	})
}
