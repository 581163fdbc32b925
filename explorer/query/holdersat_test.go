package query

import (
	"fmt"
	"slices"
	"testing"

	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/explorer/explorertest"
	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/ledger/ledgertest"
)

// holdersIn lists an asset's holders in the ledger's state by address, and adds up their balances.
func holdersIn(t *testing.T, state ledger.MapState, asset crypto.Address) (holders []string, sum ledger.Amount) {
	for key := range state {
		if p, ok := purseOf(key); ok && p.asset == asset {
			b := balanceIn(t, state, p)
			holders = append(holders, fmt.Sprintf("%x %s %s", p.account[:], b.Available, b.Held))
			sum, _ = sum.Add(b.Available)
			sum, _ = sum.Add(b.Held)
		}
	}
	slices.Sort(holders)
	return holders, sum
}

func holderTexts(holders []Holder) (texts []string) {
	for _, h := range holders {
		texts = append(texts, fmt.Sprintf("%x %s %s", h.Account[:], h.Available, h.Held))
	}
	return texts
}

func TestAssetHoldersAtPastHeightsMatchTheLedger(t *testing.T) {
	eachQuery(t, 54, 40, func(t *testing.T, r *Reader, chain *explorertest.Chain) {
		assets := pages(t, 100, true, func(p Page) (*List[Asset], error) { return r.Assets(t.Context(), AssetFilter{}, p) })
		for _, a := range assets {
			for h := ledger.Height(0); h <= chain.Top(); h += 10 {
				want, supply := holdersIn(t, chain.State(h), a.Asset)
				got := pages(t, 3, true, func(p Page) (*List[Holder], error) {
					list, err := r.HoldersAt(t.Context(), a.Asset, Moment{Height: &h}, p)
					if err != nil || list.Supply != supply || list.AsOf.Height != uint64(h) {
						t.Fatalf("%s at %d: %+v (%v), want a supply of %s", a.Symbol, h, list, err, supply)
					}
					return &list.List, nil
				})
				sameList(t, fmt.Sprint(a.Symbol, " at ", h), holderTexts(got), want)
			}
		}
	})
}

// HoldersAt scans a limited number of accounts per page, so a page can be empty and still have a next cursor. Later
// pages ignore blocks that were indexed after the first page.
func TestHistoricalHolderListContinuesAfterAnEmptyPage(t *testing.T) {
	chain := explorertest.New(t, 55)
	coin, transfer := chain.Network().Settlement, &ledger.Transfer{}
	for i := range scanned { // these addresses sort first
		to := crypto.Address{17: 1, 18: byte(i >> 8), 19: byte(i)}
		transfer.Legs = append(transfer.Legs, ledger.Leg{From: ledgertest.Address("alice"), To: to, Asset: coin, Amount: ledger.NewAmount(1)})
	}
	d := explorertest.SQLite(t)
	r, _ := indexed(t, d, chain)
	future := Moment{Time: new(chain.At(0).Time + 9000)}
	first, err := r.HoldersAt(t.Context(), coin, future, Page{Limit: 1})
	if err != nil {
		t.Fatal(err)
	}
	chain.Block(chain.Sign("alice", transfer, ""))
	indexed(t, d, chain)
	want, _ := holdersIn(t, chain.State(0), coin)
	rest, err := r.HoldersAt(t.Context(), coin, future, Page{Cursor: *first.Next})
	if err != nil || !rest.AsOf.Provisional {
		t.Fatalf("%+v (%v)", rest, err)
	}
	sameList(t, "pinned pages", holderTexts(append(first.Items, rest.Items...)), want)

	genesis := Moment{Height: new(ledger.Height(0))}
	if first, err = r.HoldersAt(t.Context(), coin, genesis, Page{}); err != nil || len(first.Items) > 0 || first.Next == nil {
		t.Fatalf("the first page is %+v (%v), want an empty page with a cursor", first, err)
	}
	if rest, err = r.HoldersAt(t.Context(), coin, genesis, Page{Cursor: *first.Next}); err != nil {
		t.Fatal(err)
	}
	sameList(t, "the second page", holderTexts(rest.Items), want)
}
