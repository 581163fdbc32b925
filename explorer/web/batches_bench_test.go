//go:build unix

package web

import (
	"net/http"
	"net/http/httptest"
	"slices"
	"syscall"
	"testing"
	"time"

	"github.com/tallystick/tallystick/explorer/api"
	"github.com/tallystick/tallystick/explorer/explorertest"
	"github.com/tallystick/tallystick/explorer/explorertest/indextest"
	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/ledger/ledgertest"
	"github.com/tallystick/tallystick/rpc/apikey"
)

// directDebits returns a chain with batches of direct debits. In each batch, one payment in the middle debits carol, and
// all others debit the issuer.
func directDebits(b *testing.B, batches, size int) *explorertest.Chain {
	chain, bob := explorertest.NewLatest(b, 36), ledgertest.Address("bob")
	coin, plenty := chain.Network().Settlement, ledger.NewAmount(500_000)
	approval := &ledger.Approve{Asset: coin, Spender: bob, Amount: plenty}
	legs := slices.Repeat([]ledger.Leg{{From: ledgertest.Address("issuer"), To: bob, Asset: coin, Amount: ledger.NewAmount(1)}}, size)
	legs[size/2].From = ledgertest.Address("carol")
	chain.Apply(chain.Sign("issuer", &ledger.Issue{Asset: coin, To: legs[0].From, Amount: plenty}, ""),
		chain.Sign("issuer", approval, ""), chain.Sign("carol", approval, ""))
	for range batches {
		chain.Apply(chain.Sign("bob", &ledger.TransferFrom{Legs: legs}, "direct debits"))
	}
	return chain
}

// BenchmarkCustomerInBatches compares the CPU time of the same requests with a customer's API key and with a staff key.
// Under scripts/postgres it measures elapsed time instead, because the database runs in another process.
func BenchmarkCustomerInBatches(b *testing.B) {
	const maxRatio, minSamples = 5, 20
	batches, size := 36, 4000
	if testing.Short() {
		batches, size = 3, 100
	}
	chain, carol := directDebits(b, batches, size), ledgertest.Address("carol")
	clock := func() int64 { return time.Now().UnixNano() }
	d, ok := explorertest.Postgres(b)
	if !ok {
		d, clock = explorertest.SQLite(b), func() int64 {
			var usage syscall.Rusage
			if err := syscall.Getrusage(syscall.RUSAGE_SELF, &usage); err != nil {
				panic(err)
			}
			return usage.Utime.Nano() + usage.Stime.Nano()
		}
	}
	q, mux := indextest.Indexed(b, d, chain), http.NewServeMux()
	rest := api.New(api.Options{Queries: q})
	mux.Handle(api.Prefix+"/", rest)
	mux.Handle("/", New(Options{Queries: q, OpenAPI: rest.OpenAPI()}))
	account, tx := "/accounts/"+carol.String(), "/transactions/"+chain.At(2).Txs[0].Hash.String()
	for _, route := range []struct{ name, path string }{
		{"account page", account + "?asset=COIN"},
		{"statement", api.Prefix + account + "/statement.csv?asset=COIN"},
		{"statement page", account + "/statement?asset=COIN"},
		{"transactions", api.Prefix + account + "/transactions"},
		{"transaction page", tx},
		{"legs", api.Prefix + tx + "/legs.csv"},
		{"payments", api.Prefix + "/payments?payer=" + carol.String()},
		{"movements", api.Prefix + "/movements?account=" + carol.String()},
	} {
		b.Run(route.name, func(b *testing.B) {
			costMs := func(key *apikey.Key) float64 {
				r := httptest.NewRequestWithContext(apikey.NewContext(b.Context(), key), http.MethodGet, route.path, nil)
				w, began := httptest.NewRecorder(), clock()
				if mux.ServeHTTP(w, r); w.Code != http.StatusOK {
					b.Fatalf("status %d: %.300s", w.Code, w.Body)
				}
				return float64(clock()-began) / 1e6
			}
			var staff, customer float64
			for b.Loop() {
				staff += costMs(&apikey.Key{})
				customer += costMs(&apikey.Key{Binding: apikey.Bind(carol)})
			}
			b.ReportMetric(staff/float64(b.N), "staff-ms")
			b.ReportMetric(customer/float64(b.N), "customer-ms")
			if b.N >= minSamples && customer > maxRatio*staff {
				b.Errorf("the customer costs %.1f times as much as staff", customer/staff)
			}
		})
	}
}
