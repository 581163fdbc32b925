package query

import (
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
