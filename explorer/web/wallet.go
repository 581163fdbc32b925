package web

import (
	"cmp"
	"encoding/json"
	"fmt"

	"github.com/tallystick/tallystick/ledger"
)

// WalletNetwork returns the parameter of wallet_addEthereumChain (EIP-3085) in JSON, or "" if nodeURL is empty.
// settlement is the settlement asset's symbol, or "" if the network has no such asset.
func WalletNetwork(network *ledger.Network, settlement, nodeURL string) string {
	if nodeURL == "" {
		return ""
	}
	const maxSymbol = 6 // MetaMask's limit
	symbol := cmp.Or(settlement, "TALLY")
	data, _ := json.Marshal(map[string]any{ // strings and numbers cannot fail
		"chainId": fmt.Sprintf("%#x", network.ChainID), "chainName": network.ID, "rpcUrls": []string{nodeURL},
		"nativeCurrency": map[string]any{"name": symbol, "symbol": symbol[:min(len(symbol), maxSymbol)], "decimals": 18},
	})
	return string(data)
}
