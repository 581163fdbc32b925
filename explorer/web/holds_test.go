//go:build long

package web

import (
	"fmt"
	"net/http"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/tallystick/tallystick/explorer/explorertest"
	"github.com/tallystick/tallystick/explorer/explorertest/indextest"
	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/ledger/ledgertest"
)

// A hold is shown as expired from its expiry time, even before a block releases the remaining amount.
func TestHoldIsShownAsExpiredBeforeABlockReleasesIt(t *testing.T) {
	for began, want := range map[int64]string{1_700_000_000: "chip-expired", time.Now().Unix(): "chip-open"} {
		chain := explorertest.New(t, 66)
		chain.At(0).Time = ledger.UnixTime(began)
		alice := ledgertest.Address("alice")
		set := chain.Sign("alice", &ledger.CreateHold{
			From:   alice,
			To:     ledgertest.Address("bob"),
			Asset:  chain.Network().Settlement,
			Amount: ledger.NewAmount(5),
			Expiry: chain.At(0).Time + 100_000,
		}, "")
		if made := chain.Block(set).Results[0]; made.Code != ledger.Applied {
			t.Fatal(made.Code)
		}
		path := "/holds/" + chain.Network().HoldID(alice, set.Nonce, 0).String()
		if page := get(newPages(indextest.Indexed(t, explorertest.SQLite(t), chain)), path).Body.String(); !strings.Contains(page, want) {
			t.Errorf("of a chain that began at %d: no %s", began, want)
		}
	}
}

func TestHoldPageListsItsPlacementCapturesAndRelease(t *testing.T) {
	explorertest.Each(t, func(t *testing.T, d explorertest.Database) {
		banks := explorertest.NewBanks(t, 67)
		place := func(amount uint64, reference string) ledger.Hold {
			return ledger.Hold{From: ledgertest.Address("alice"), To: ledgertest.Address("bob"), Arbiter: ledgertest.Address("dave"),
				Asset: banks.A, Amount: ledger.NewAmount(amount), Expiry: banks.At(0).Time + 9000, Reference: reference}
		}
		create := banks.Sign("alice", &ledger.Settle{Holds: []ledger.Hold{place(333_33, "ORDER-1"), place(44_44, "OTHER")}}, "")
		placement := fmt.Sprintf("/payments/P%d-1-0", banks.Apply(create).Height)
		hold := banks.Network().HoldID(ledgertest.Address("alice"), create.Nonce, 0)
		banks.Apply(banks.Sign("dave", &ledger.CaptureHold{Hold: hold, Amount: ledger.NewAmount(100_00), Reference: "PART-1"}, ""),
			banks.Choose("bob", banks.A),
			banks.Sign("dave", &ledger.CaptureHold{Hold: hold, Amount: ledger.NewAmount(33_33)}, ""))
		release := fmt.Sprintf("/payments/P%d-1-0", banks.Apply(banks.Sign("bob", &ledger.ReleaseHold{Hold: hold}, "")).Height)
		staff, path := pagesAndAPI(indextest.Indexed(t, d, banks.Chain)), "/holds/"+hold.String()

		history := regexp.MustCompile(`(?s)Placed.*333\.33.*Captured.*100\.00.*received in EURB.*PART-1.*Captured.*33\.33.*Released.*200\.00`)
		for _, viewer := range []http.Handler{staff, asCustomer(staff, "alice"), asCustomer(staff, "bob")} {
			page := expect(t, viewer, path, http.StatusOK, "<h1>Hold of", "!44.44", "!OTHER")
			if _, rows, _ := strings.Cut(page, "<h2>History"); !history.MatchString(rows) {
				t.Errorf("the history is %q", rows)
			}
			expect(t, viewer, "/holds", http.StatusOK, "(133.33 captured)", `"Expires"><span class="muted">–`)
			expect(t, viewer, placement, http.StatusOK, "<title>Hold placed", "!Payment ID")
			expect(t, viewer, release, http.StatusOK, "<title>Hold released", "!Payment ID")
		}
		// The events of a capture do not name the arbiter, so its key sees only the hold's totals.
		expect(t, asCustomer(staff, "dave"), path, http.StatusOK, "133.33", "200.00", "!PART-1", "!EURB", "!/payments/P")
	})
}

func TestEndedHoldPageSaysWhatHappened(t *testing.T) {
	banks := explorertest.NewBanks(t, 68)
	place := func(captured uint64, release bool, lifetime ledger.UnixTime) string {
		create := banks.Sign("alice", &ledger.CreateHold{From: ledgertest.Address("alice"), To: ledgertest.Address("bob"),
			Asset: banks.A, Amount: ledger.NewAmount(3_00), Expiry: banks.At(banks.Top()).Time + lifetime}, "")
		hold, txs := banks.Network().HoldID(ledgertest.Address("alice"), create.Nonce, 0), []*ledger.Tx{create}
		if captured > 0 {
			txs = append(txs, banks.Sign("bob", &ledger.CaptureHold{Hold: hold, Amount: ledger.NewAmount(captured)}, ""))
		}
		if release {
			txs = append(txs, banks.Sign("bob", &ledger.ReleaseHold{Hold: hold}, ""))
		}
		banks.Apply(txs...)
		return "/holds/" + hold.String()
	}
	wanted := map[string]string{
		place(1_00, false, 9000): `on hold for .* until `,
		place(3_00, false, 9000): `The full amount was captured\..*Status: captured`,
		place(0, true, 9000):     `The hold was released, and 3\.00 EURA returned to the payer\..*Status: released`,
		place(1_00, true, 9000):  `1\.00 EURA was captured\. The hold was released, and 2\.00 EURA returned.*Status: partly captured, remainder released`,
		place(1_00, false, 100):  `1\.00 EURA was captured\. The hold expired, and 2\.00 EURA returned.*Status: partly captured, remainder expired`,
	}
	banks.Pause(100)
	banks.Block()
	pages := newPages(indextest.Indexed(t, explorertest.SQLite(t), banks.Chain))
	for path, want := range wanted {
		text := shownText(t, expect(t, pages, path, http.StatusOK), "main")
		if !regexp.MustCompile(want).MatchString(text) || strings.Contains(text, "until") != strings.Contains(want, "until") {
			t.Errorf("want %q in %q", want, text)
		}
	}
}
