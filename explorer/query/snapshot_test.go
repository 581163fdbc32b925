//go:build long

package query

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"testing"

	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/explorer/explorertest"
	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/ledger/ledgertest"
)

// pinnedList is a function that fetches one page of a list. All pages of the list reflect the same block height.
type pinnedList func(Page) (any, error)

// pinnedLists returns the list queries to test, by name. Their filters vary so that they use different database indexes.
func pinnedLists(ctx context.Context, r *Reader, assets []Asset) map[string]pinnedList {
	alice, lists := ledgertest.Address("alice"), map[string]pinnedList{}
	for _, account := range []*crypto.Address{nil, &alice} {
		lists[fmt.Sprint("transactions of ", account)] = func(p Page) (any, error) { return r.Transactions(ctx, TransactionFilter{Account: account}, p) }
		lists[fmt.Sprint("movements of ", account)] = func(p Page) (any, error) { return r.Movements(ctx, MovementFilter{Account: account}, p) }
		for _, status := range append(names(holdStatuses), "") {
			lists[fmt.Sprint(status, " holds of ", account)] = func(p Page) (any, error) {
				return r.Holds(ctx, HoldFilter{Account: account, Status: status}, p)
			}
		}
	}
	lists["balances"] = func(p Page) (any, error) { return r.Balances(ctx, alice, Moment{}, p) }
	for _, a := range assets {
		lists["holders of "+a.Symbol] = func(p Page) (any, error) { return r.Holders(ctx, a.Asset, p) }
		lists["statement of "+a.Symbol] = func(p Page) (any, error) { return r.Statement(ctx, StatementFilter{Account: alice, Asset: a.Asset}, p) }
	}
	return lists
}

// page fetches one page, and returns its items as strings and the next cursor. Each string also includes the page's
// height and closing balance, so that comparisons cover those fields.
func (l pinnedList) page(t *testing.T, p Page) (items []string, next string) {
	t.Helper()
	answer, err := l(p)
	if err != nil {
		t.Fatal(err)
	}
	var page struct {
		AsOf, Closing, Newest json.RawMessage
		Items                 []json.RawMessage
		Next                  string
	}
	text, err := json.Marshal(answer)
	if err := errors.Join(err, json.Unmarshal(text, &page)); err != nil {
		t.Fatal(err)
	}
	for _, item := range page.Items {
		items = append(items, fmt.Sprintf("%s %s %s %s", page.AsOf, page.Closing, page.Newest, item))
	}
	return items, page.Next
}

func (l pinnedList) rest(t *testing.T, p Page) (items []string) {
	t.Helper()
	for p.Cursor != "" {
		var part []string
		part, p.Cursor = l.page(t, p)
		items = append(items, part...)
		p.Limit = min(2*p.Limit, MaxLimit)
	}
	return items
}

// busyChain returns a chain with six open holds and six new accounts. Calling change adds a block that releases or
// captures some holds, changes the order of the holders, and funds another account.
func busyChain(t *testing.T) (chain *explorertest.Chain, change func()) {
	chain = explorertest.New(t, 91)
	alice := ledgertest.Address("alice")
	bob := ledgertest.Address("bob")
	coin := chain.Network().Settlement
	pay := func(from, to string, amount uint64) *ledger.Tx {
		return chain.Sign(from, &ledger.Transfer{
			Legs: []ledger.Leg{
				{From: ledgertest.Address(from), To: ledgertest.Address(to), Asset: coin, Amount: ledger.NewAmount(amount)},
			},
		}, "")
	}
	apply := func(txs ...*ledger.Tx) {
		for i, result := range chain.Block(txs...).Results {
			if result.Code != ledger.Applied {
				t.Fatalf("transaction %d: %s", i, result.Code)
			}
		}
	}
	var holds []crypto.Address
	for i := range uint64(6) {
		tx := chain.Sign("alice", &ledger.CreateHold{From: alice, To: bob, Asset: coin, Amount: ledger.NewAmount(50), Expiry: chain.At(0).Time + 100_000}, "")
		holds = append(holds, chain.Network().HoldID(alice, tx.Nonce, 0))
		apply(tx, pay("alice", fmt.Sprint("customer ", i), 1+i/2))
	}
	return chain, func() {
		apply(chain.Sign("bob", &ledger.ReleaseHold{Hold: holds[1]}, ""),
			chain.Sign("bob", &ledger.CaptureHold{Hold: holds[2], Amount: ledger.NewAmount(50)}, ""),
			chain.Sign("bob", &ledger.CaptureHold{Hold: holds[3], Amount: ledger.NewAmount(7)}, ""),
			pay("carol", "customer 0", 100_000), pay("alice", "newcomer", 2))
	}
}

func TestPaginationIgnoresBlocksIndexedAfterTheFirstPage(t *testing.T) {
	explorertest.Each(t, func(t *testing.T, d explorertest.Database) {
		chain, change := busyChain(t)
		r, _ := indexed(t, d, chain)
		assets := pages(t, MaxLimit, true, func(p Page) (*List[Asset], error) { return r.Assets(t.Context(), AssetFilter{}, p) })
		var checks []func()
		for _, grow := range []func(){change, func() { chain.Grow(30) }, func() { chain.Grow(30) }} {
			for name, list := range pinnedLists(t.Context(), r, assets) {
				for _, ascending := range []bool{true, false} {
					p := Page{Limit: 1, Ascending: ascending}
					_, p.Cursor = list.page(t, p)
					want := list.rest(t, p)
					checks = append(checks, func() { sameList(t, name, list.rest(t, p), want) })
				}
			}
			grow()
			indexed(t, d, chain)
			for _, check := range checks {
				check()
			}
		}
	})
}

func TestOldCursorsResumeCorrectlyOrAreRejected(t *testing.T) {
	explorertest.Each(t, func(t *testing.T, d explorertest.Database) {
		chain, change := busyChain(t)
		r, _ := indexed(t, d, chain)
		coin := chain.Network().Settlement
		holds := pinnedList(func(p Page) (any, error) { return r.Holds(t.Context(), HoldFilter{Status: "open"}, p) })
		holders := pinnedList(func(p Page) (any, error) { return r.Holders(t.Context(), coin, p) })
		txs := pinnedList(func(p Page) (any, error) { return r.Transactions(t.Context(), TransactionFilter{}, p) })
		_, holdCursor := holds.page(t, Page{Limit: 1})
		_, holderCursor := holders.page(t, Page{Limit: 1})
		open := holds.rest(t, Page{Limit: 1, Cursor: holdCursor})
		const released = "dAAAAAAAEAAB" // a cursor issued by release 0.2.0; it points after the first transaction
		_, successor := txs.page(t, Page{Limit: 1, Ascending: true, Cursor: released})
		change()
		indexed(t, d, chain)

		if got, want := len(txs.rest(t, Page{Limit: 5, Ascending: true, Cursor: successor})), len(everyTx(chain))-2; got != want {
			t.Errorf("a cursor from 0.2.0 leads to %d transactions, want %d", got, want)
		}
		ahead := newCursor('t', int64(0)).pinnedTo(uint64(chain.Top()) + 1).String()
		if _, err := txs(Page{Cursor: ahead}); !errors.As(err, new(*InvalidError)) {
			t.Errorf("a cursor from an explorer that is ahead: %v", err)
		}
		r.rewindLimit = 2
		sameList(t, "open holds after too many changes", holds.rest(t, Page{Limit: 1, Cursor: holdCursor}), open)
		if _, err := holders(Page{Cursor: holderCursor}); !errors.As(err, new(*InvalidError)) {
			t.Errorf("holders after too many changes: %v", err)
		}
	})
}
