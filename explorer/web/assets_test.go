//go:build long

package web

import (
	"fmt"
	"strings"
	"testing"

	"github.com/tallystick/tallystick/explorer/explorertest"
	"github.com/tallystick/tallystick/explorer/explorertest/indextest"
	"github.com/tallystick/tallystick/explorer/query"
	"github.com/tallystick/tallystick/ledger"
)

func TestSupplyChartStartsAtAssetCreation(t *testing.T) {
	chain := explorertest.New(t, 65)
	chain.Pause(1_000_000)
	made := chain.Block(chain.Sign("issuer", &ledger.CreateAsset{Symbol: "LATE", Name: "Late"}, ""))
	if made.Results[0].Code != ledger.Applied {
		t.Fatal(made.Results[0].Code)
	}
	chain.Pause(1000)
	chain.Block()
	page := get(newPages(indextest.Indexed(t, explorertest.SQLite(t), chain)), "/assets/LATE").Body.String()
	if left := fmt.Sprintf(`<span data-unix="%d">`, made.Time); !strings.Contains(page, left) {
		t.Errorf("the chart does not begin at %s", left)
	}
}

// If the supply varies little, the chart's vertical axis starts at the minimum supply instead of zero.
func TestSupplyChartLabelsAnAxisThatDoesNotStartAtZero(t *testing.T) {
	points := []query.SupplyPoint{{Time: 1, Supply: ledger.NewAmount(100)}, {Time: 2, Supply: ledger.NewAmount(110)}}
	if c := supplyChart(points, &query.Asset{AssetRef: query.AssetRef{Symbol: "GOLD"}}); c.Bottom != "100" || c.Top != "110" {
		t.Errorf("it goes from %q to %q", c.Bottom, c.Top)
	}
}
