package explorertest

import (
	"fmt"
	"testing"

	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/explorer/store"
	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/ledger/ledgertest"
)

// Collectors are the accounts that ManyAssets adds.
var Collectors = []string{"c0", "c1", "c2", "c3", "c4", "c5"}

// ManyAssets returns a chain on which the Collectors acquire more than store.MainAssets, in random order. They pay
// each other in batches, which often empty a balance or are refused. The blocks also have the usual random transactions.
func ManyAssets(t testing.TB, seed uint64, blocks int) *Chain {
	t.Helper()
	const assets = 2 * store.MainAssets
	c := NewOf(t, seed, func(g *ledger.Genesis) {
		for i := range assets {
			g.Assets = append(g.Assets, ledger.GenesisAsset{Symbol: fmt.Sprint("MANY", i), Name: "One of many", Issuer: ledgertest.Address("issuer")})
		}
	})
	collector := func() string { return Collectors[c.random.IntN(len(Collectors))] }
	asset := func() crypto.Address { return c.AssetOf(fmt.Sprint("MANY", c.random.IntN(assets))) }
	for range blocks {
		txs := c.transactions()
		payer := collector()
		batch := &ledger.Transfer{}
		from := ledgertest.Address(payer)
		for range 1 + c.random.IntN(3) {
			issue := &ledger.Issue{Asset: asset(), To: from, Amount: ledger.NewAmount(2 + c.random.Uint64N(2))}
			txs = append(txs, c.Sign("issuer", issue, ""))
			for range 2 + c.random.IntN(5)/4 {
				batch.Legs = append(batch.Legs, ledger.Leg{From: from, To: ledgertest.Address(collector()), Asset: issue.Asset, Amount: ledger.NewAmount(1)})
			}
		}
		c.Block(append(txs, c.Sign(payer, batch, ""))...)
	}
	return c
}
