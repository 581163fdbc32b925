//go:build long && unix

package approvals

import (
	"fmt"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"syscall"
	"testing"
	"time"

	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/rpc/wire"
	"github.com/tallystick/tallystick/wallet/txfile"
)

// BenchmarkPages measures the list, searches without a match and the pages of new drafts, among a few drafts and at the limits
// on drafts. All the drafts pay the same payees. The CPU time includes the node's.
func BenchmarkPages(b *testing.B) {
	account := chain.Accounts[0].Address
	s := &Service{Node: node, Accounts: []crypto.Address{account}, Log: slog.New(slog.DiscardHandler), store: &store{drafts: map[crypto.Hash]draft{}}}
	invoices, routes := 0, s.routes()
	add := func(rows int, created time.Time, paid bool) string {
		op := &ledger.Transfer{}
		for i := range rows {
			invoices++
			op.Legs = append(op.Legs, ledger.Leg{From: account, To: crypto.Address{1, byte(i), byte(i >> 8)}, Asset: usd(),
				Amount: ledger.NewAmount(uint64(1000 + invoices*7919%999_983)), Reference: fmt.Sprint("INVOICE-", invoices)})
		}
		d := draft{ID: crypto.Keccak256(fmt.Append(nil, invoices))} // the real ID takes long to compute
		d.File = &txfile.File{Network: node.Network(), Body: ledger.Body{Sender: account, Nonce: ledger.Nonce(invoices), Op: op}}
		if d.Created = created; paid {
			d.Outcome, d.Transaction, d.Finished = wire.OutcomePaid, &d.ID, created
		}
		s.store.drafts[d.ID] = d
		return "/drafts/" + d.ID.String()
	}
	pages := [][2]string{{"list", "/"}, {"signer", "/?signer=" + account.String()}, {"text", "/?q=nobody"}, {"amount", "/?q=1.23"},
		{"rows=1", add(1, time.Now(), false)}, {"rows=4096", add(ledger.MaxLegs, time.Now(), false)}}
	for _, count := range []int{5, maxOpen + maxFinished} {
		for i := len(s.store.drafts); i < count; i++ {
			add(ledger.MaxLegs, time.Now().Add(-time.Duration(i)*time.Hour), i >= maxOpen)
		}
		for _, page := range pages {
			b.Run(fmt.Sprintf("drafts=%d/%s", count, page[0]), func(b *testing.B) {
				b.ReportAllocs()
				began := cpuTime(b)
				for b.Loop() {
					w := httptest.NewRecorder()
					if routes.ServeHTTP(w, httptest.NewRequest("GET", page[1], nil)); w.Code != http.StatusOK {
						b.Fatal(w.Body)
					}
				}
				b.ReportMetric(1000*(cpuTime(b)-began).Seconds()/float64(b.N), "cpu-ms/op")
			})
		}
	}
}

func cpuTime(b *testing.B) time.Duration {
	var usage syscall.Rusage
	if err := syscall.Getrusage(syscall.RUSAGE_SELF, &usage); err != nil {
		b.Fatal(err)
	}
	return time.Duration(usage.Utime.Nano() + usage.Stime.Nano())
}
