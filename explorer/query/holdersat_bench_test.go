package query

import (
	"fmt"
	"testing"

	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/explorer/explorertest"
	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/ledger/ledgertest"
)

// BenchmarkLargeBooks measures listing the holders of an asset that has a million of them, and totalling a statement of
// MaxSummedLines lines. It uses PostgreSQL if it runs under scripts/postgres.
func BenchmarkLargeBooks(b *testing.B) {
	const blocks = 100
	holdersPerBlock := 10_000
	if testing.Short() {
		holdersPerBlock = 100
	}
	chain, account := explorertest.New(b, 56), ledgertest.Address("issuer")
	coin := chain.Network().Settlement
	for h := range blocks {
		block := chain.Block()
		issue := func(to crypto.Address) {
			block.Events = append(block.Events, ledger.Event{Type: ledger.EventIssue, Asset: coin, To: to, Amount: ledger.NewAmount(7)})
		}
		for i := range holdersPerBlock {
			hash := crypto.Keccak256(fmt.Append(nil, h, i))
			issue(crypto.Address(hash[:20]))
		}
		for range MaxSummedLines / blocks {
			issue(account)
		}
	}
	d, ok := explorertest.Postgres(b)
	if !ok {
		d = explorertest.SQLite(b)
	}
	r, _ := indexed(b, d, chain)
	b.Run("holders", func(b *testing.B) {
		for page := (Page{Limit: 100}); b.Loop(); {
			list, err := r.HoldersAt(b.Context(), coin, Moment{Height: new(ledger.Height(blocks / 2))}, page)
			if err != nil || list.Next == nil {
				b.Fatal(list, err)
			}
			page.Cursor = *list.Next
		}
	})
	for _, sumUpTo := range []int{0, MaxSummedLines / 10, MaxSummedLines} {
		b.Run(fmt.Sprint("statement/sumUpTo=", sumUpTo), func(b *testing.B) {
			for b.Loop() {
				s, err := r.Statement(b.Context(), StatementFilter{Account: account, Asset: coin, SumUpTo: sumUpTo}, Page{})
				if err != nil || (s.Totals != nil) != (sumUpTo == MaxSummedLines) {
					b.Fatal(s, err)
				}
			}
		})
	}
}
