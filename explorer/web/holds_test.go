//go:build long

package web

import (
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
