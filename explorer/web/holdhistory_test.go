//go:build long

package web

import (
	"net/http"
	"slices"
	"strings"
	"testing"

	"github.com/tallystick/tallystick/explorer/explorertest"
	"github.com/tallystick/tallystick/explorer/explorertest/indextest"
	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/ledger/ledgertest"
)

// A short page with a cursor would show the payee how many other captures the arbiter's batches have.
func TestHoldHistoryDoesNotDependOnThePayersOtherHolds(t *testing.T) {
	explorertest.Each(t, func(t *testing.T, d explorertest.Database) {
		banks := explorertest.NewBanks(t, 68)
		alice, dave := ledgertest.Address("alice"), ledgertest.Address("dave")
		place := func(payee string) ledger.Hold {
			return ledger.Hold{From: alice, To: ledgertest.Address(payee), Arbiter: dave, Asset: banks.A,
				Amount: ledger.NewAmount(50_00), Expiry: banks.At(0).Time + 9000}
		}
		create := banks.Sign("alice", &ledger.Settle{Holds: []ledger.Hold{place("bob"), place("carol")}}, "")
		banks.Apply(create)
		capture := func(n uint32) []ledger.Capture {
			return []ledger.Capture{{Hold: banks.Network().HoldID(alice, create.Nonce, n), By: dave, Amount: ledger.NewAmount(1)}}
		}
		const batches = 3 // together they have more captures than a page scans
		for range batches {
			banks.Apply(banks.Sign("dave", &ledger.Settle{Captures: append(slices.Repeat(capture(1), 700), capture(0)...)}, ""))
		}
		bob := asCustomer(pagesAndAPI(indextest.Indexed(t, d, banks.Chain)), "bob")
		page := expect(t, bob, "/holds/"+capture(0)[0].Hold.String(), http.StatusOK, "!cursor=")
		_, rows, _ := strings.Cut(page, "<h2>History")
		if rows, _, _ = strings.Cut(rows, "</table>"); strings.Count(rows, "Captured") != batches {
			t.Errorf("want %d captures, got %q", batches, rows)
		}
	})
}
