package index

import (
	"fmt"
	"testing"

	"github.com/tallystick/tallystick/explorer/explorertest"
	"github.com/tallystick/tallystick/ledger"
)

// BenchmarkPaymentSize reports the growth of an SQLite index for each payment, within a bank and between two banks.
func BenchmarkPaymentSize(b *testing.B) {
	blocks, perBlock := 20, 500
	if testing.Short() {
		blocks, perBlock = 2, 10
	}
	for _, kind := range []struct{ name, payee string }{{"plain", "carol"}, {"converted", "bob"}} {
		chain := explorertest.NewBanks(b, 75)
		start := chain.Top()
		for h := range blocks {
			var txs []*ledger.Tx
			for i := range perBlock {
				leg := explorertest.Leg("alice", kind.payee, chain.A, uint64(1+i%7), fmt.Sprintf("INV-%012d", h*perBlock+i))
				txs = append(txs, chain.Sign("alice", &ledger.Transfer{Legs: []ledger.Leg{leg}}, ""))
			}
			chain.Apply(txs...)
		}
		for _, pageBytes := range []int{1024, 4096} {
			b.Run(fmt.Sprintf("%s/page=%d", kind.name, pageBytes), func(b *testing.B) {
				size := func(height ledger.Height) (bytes float64) {
					d := explorertest.SQLite(b)
					d.Exec(b, fmt.Sprintf("PRAGMA page_size = %d; VACUUM", pageBytes))
					db := d.Open(b)
					run(b, db, until{chain.Source(), height}, height, Options{})
					if err := db.QueryRow(b.Context(), "SELECT page_count * page_size FROM pragma_page_count, pragma_page_size").Scan(&bytes); err != nil {
						b.Fatal(err)
					}
					return bytes
				}
				for b.Loop() {
					b.ReportMetric((size(chain.Top())-size(start))/float64(blocks*perBlock), "bytes/payment")
				}
			})
		}
	}
}
