//go:build long

package query

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/tallystick/tallystick/explorer/explorertest"
	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/ledger/ledgertest"
)

// The transaction history of a set of accounts merges rows from the tables `subjects` and `entries`. Each transaction
// must be listed exactly once, even if it is in both tables.
func TestMultiAssetAccountHistoryListsEachTransactionOnce(t *testing.T) {
	chain, everyone := explorertest.ManyAssets(t, 2, 30), slices.Concat(explorertest.People, explorertest.Collectors)
	explorertest.Each(t, func(t *testing.T, d explorertest.Database) {
		r, db := indexed(t, d, chain)
		random := rand.New(rand.NewPCG(2, 0))
		check := func() {
			random.Shuffle(len(everyone), func(i, j int) { everyone[i], everyone[j] = everyone[j], everyone[i] })
			names, ascending := everyone[:1<<random.IntN(4)], random.IntN(2) == 0
			var f TransactionFilter
			if random.IntN(3) == 0 {
				f.Refused = new(true)
			}
			var got, want []string
			for _, x := range everyTx(chain) {
				involved := slices.ContainsFunc(names, func(name string) bool { return x.concerns(ledgertest.Address(name)) })
				if involved && (f.Refused == nil || x.result.Code != ledger.Applied) {
					want = append(want, x.tx.Hash.String())
				}
			}
			if !ascending {
				slices.Reverse(want)
			}
			for _, tx := range pages(t, 1+random.IntN(20), ascending,
				func(p Page) (*List[Transaction], error) { return r.Transactions(boundTo(t, names...), f, p) }) {
				got = append(got, tx.Hash.String())
			}
			sameList(t, fmt.Sprint(names, " ascending: ", ascending), got, want)
		}
		for range 16 {
			check()
		}
		w, err := db.Writer(t.Context())
		if err != nil {
			t.Fatal(err)
		}
		explorertest.Downgrade(t, w, 7)
		w.Close()
		r, _ = indexed(t, d, chain)
		for range 8 {
			check()
		}
	})
}

func TestMultiAssetAccountBalancesMatchTheLedger(t *testing.T) {
	chain := explorertest.ManyAssets(t, 3, 30)
	explorertest.Each(t, func(t *testing.T, d explorertest.Database) {
		r, _ := indexed(t, d, chain)
		for _, name := range explorertest.Collectors {
			for height, at := range map[ledger.Height]Moment{chain.Top(): {}, 12: {Height: new(ledger.Height(12))}} {
				account, state := ledgertest.Address(name), chain.State(height)
				var got, want []string
				for key := range state {
					if p, ok := purseOf(key); ok && p.account == account && !balanceIn(t, state, p).IsZero() {
						want = append(want, fmt.Sprintf("%x %s", p.asset[:], balanceIn(t, state, p).Available))
					}
				}
				slices.Sort(want)
				for _, b := range pages(t, 3, true, func(p Page) (*List[Balance], error) { return r.Balances(t.Context(), account, at, p) }) {
					got = append(got, fmt.Sprintf("%x %s", b.Asset[:], b.Available))
				}
				sameList(t, fmt.Sprint(name, " at ", height), got, want)
			}
		}
	})
}
