//go:build long

package web

import (
	"fmt"
	"html"
	"net/http"
	"testing"

	"github.com/tallystick/tallystick/explorer/explorertest"
	"github.com/tallystick/tallystick/explorer/explorertest/indextest"
	"github.com/tallystick/tallystick/explorer/query"
	"github.com/tallystick/tallystick/ledger"
)

func TestNetworkIsDescribedWithinTheLimitsOfWallets(t *testing.T) {
	network := &ledger.Network{ID: "clearing", ChainID: 0xabc}
	const format = `{"chainId":"0xabc","chainName":"clearing","nativeCurrency":{"decimals":18,"name":%q,"symbol":%q},"rpcUrls":["https://a"]}`
	for settlement, want := range map[string]string{
		"EUR": fmt.Sprintf(format, "EUR", "EUR"), "RESERVES": fmt.Sprintf(format, "RESERVES", "RESERV"), "": fmt.Sprintf(format, "TALLY", "TALLY"),
	} {
		if got := WalletNetwork(network, settlement, "https://a"); got != want {
			t.Errorf("got %s, want %s", got, want)
		}
	}
}

func TestWalletButtonsAreOfferedOnlyIfTheyCanWork(t *testing.T) {
	const nodeURL, addNetwork, addAsset = "https://node.example", `"Add network"`, `"Add to wallet"`
	chain := explorertest.New(t, 78)
	chain.Apply(chain.Sign("m1", &ledger.CreateAsset{Symbol: "ELEVENCHARS", Name: "11"}, ""),
		chain.Sign("m1", &ledger.CreateAsset{Symbol: "TWELVELETTER", Name: "12"}, ""))
	q := indextest.Indexed(t, explorertest.SQLite(t), chain)
	settlement, err := q.AssetRef(t.Context(), chain.Network().Settlement)
	if err != nil {
		t.Fatal(err)
	}
	staff := New(Options{Queries: q, WalletRPC: nodeURL})
	expect(t, staff, "/", http.StatusOK, addNetwork, html.EscapeString(WalletNetwork(chain.Network(), settlement.Symbol, nodeURL)))
	expect(t, staff, "/assets/ELEVENCHARS", http.StatusOK, addAsset)
	expect(t, staff, "/assets/TWELVELETTER", http.StatusOK, "!"+addAsset)
	expect(t, staff, "/assets/"+settlement.Symbol, http.StatusOK, "!"+addAsset)
	for _, withoutURL := range []http.Handler{asCustomer(staff, "bob"), New(Options{Queries: q})} {
		expect(t, withoutURL, "/", http.StatusOK, "!"+addNetwork, "!"+nodeURL, "!wallet.")
		expect(t, withoutURL, "/assets/BOND", http.StatusOK, addAsset, "!"+addNetwork, "!data-network", "!"+nodeURL)
	}
	empty := query.New(explorertest.SQLite(t).Open(t), nil)
	expect(t, New(Options{Queries: empty, NetworkID: "new", WalletRPC: nodeURL}), "/", http.StatusOK, "!"+addNetwork)
}
