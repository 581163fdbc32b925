package query

import (
	"encoding/json"
	"errors"
	"fmt"
	"sync"
	"testing"

	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/explorer/explorertest"
	"github.com/tallystick/tallystick/explorer/store"
	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/ledger/ledgertest"
)

// customerAmong returns a chain in which the named accounts have 1,000 payments and 1,000 holds in total. The first
// account has half of them. Unrelated accounts have another `strangers` payments and as many holds.
func customerAmong(b *testing.B, names []string, strangers int) *explorertest.Chain {
	const blocks, ownPerBlock = 100, 10
	chain, issuer := explorertest.New(b, 56), ledgertest.Address("issuer")
	coin, amount := chain.Network().Settlement, ledger.NewAmount(7)
	signed := chain.Sign("issuer", &ledger.Issue{Asset: coin, To: issuer, Amount: amount}, "")
	for h := range blocks {
		block := chain.Block()
		for i := range ownPerBlock + strangers/blocks {
			hash := crypto.Keccak256(fmt.Append(nil, h, i))
			to := crypto.Address(hash[:20])
			if i < ownPerBlock {
				to = ledgertest.Address(names[i%2*(h+i)%len(names)])
			}
			block.Txs = append(block.Txs, &ledger.Tx{Hash: hash, Raw: signed.Raw, Body: signed.Body})
			block.Results = append(block.Results, ledger.TxResult{Events: []ledger.Event{
				{Type: ledger.EventIssue, Asset: coin, To: to, Amount: amount, Reference: "INV-1"},
				{Type: ledger.EventHoldCreated, Asset: coin, From: to, To: issuer, Other: crypto.Address(hash[12:]), Amount: amount},
			}})
		}
	}
	return chain
}

// pagesRead returns the number of PostgreSQL disk pages that `read` accesses. Unlike elapsed time, this measure does not
// depend on the machine's load.
func pagesRead(b *testing.B, r *Reader, db *store.Store, read func() (any, error)) (pages float64) {
	spy := asked{db, new(sync.Mutex), map[string][]any{}}
	r.db = spy
	defer func() { r.db = db }()
	if _, err := read(); err != nil {
		b.Fatal(err)
	}
	for query, args := range spy.queries {
		var text []byte
		var plans []struct {
			Plan struct {
				Cached float64 `json:"Shared Hit Blocks"`
				Read   float64 `json:"Shared Read Blocks"`
			}
		}
		err := db.QueryRow(b.Context(), "EXPLAIN (ANALYZE, BUFFERS, FORMAT JSON) "+query, args...).Scan(&text)
		if err := errors.Join(err, json.Unmarshal(text, &plans)); err != nil {
			b.Fatal(err)
		}
		pages += plans[0].Plan.Cached + plans[0].Plan.Read
	}
	return pages
}

// BenchmarkBoundLists measures list queries with a customer's API key, at two ledger sizes. The cost should not depend
// on the amount of other customers' data. It uses PostgreSQL if it runs under scripts/postgres.
func BenchmarkBoundLists(b *testing.B) {
	names := hundredAccounts()
	sizes := []int{10_000, 100_000}
	if testing.Short() {
		sizes = []int{1000}
	}
	for _, strangers := range sizes {
		chain := customerAmong(b, names, strangers)
		d, ok := explorertest.Postgres(b)
		if !ok {
			d = explorertest.SQLite(b)
		}
		r, db := indexed(b, d, chain)
		if ok {
			if err := store.Each(b.Context(), db, nil, "ANALYZE"); err != nil { // update planner statistics
				b.Fatal(err)
			}
		}
		statement := StatementFilter{Account: ledgertest.Address(names[0]), Asset: chain.Network().Settlement}
		for _, accounts := range []int{1, 10, len(names)} {
			ctx := boundTo(b, names[:accounts]...)
			run := func(list string, read func() (any, error)) {
				b.Run(fmt.Sprintf("%s/accounts=%d/strangers=%d", list, accounts, strangers), func(b *testing.B) {
					for b.Loop() {
						if _, err := read(); err != nil {
							b.Fatal(err)
						}
					}
					if ok {
						b.ReportMetric(pagesRead(b, r, db, read), "pages/op")
					}
				})
			}
			run("payments", func() (any, error) { return r.Payments(ctx, PaymentFilter{}, Page{}) })
			run("reference", func() (any, error) { return r.Payments(ctx, PaymentFilter{Reference: "inv"}, Page{}) })
			run("transactions", func() (any, error) { return r.Transactions(ctx, TransactionFilter{}, Page{}) })
			run("holds", func() (any, error) { return r.Holds(ctx, HoldFilter{Status: "open"}, Page{}) })
			run("statement", func() (any, error) { return r.Statement(ctx, statement, Page{}) })
		}
	}
}
