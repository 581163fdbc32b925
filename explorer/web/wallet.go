package web

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"

	"github.com/tallystick/tallystick/explorer/query"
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

// walletNetwork describes the indexed network for wallets. It returns "" if the explorer has no URL for wallets, or
// cannot read the index. Customers never get it: a wallet would replace their URL, which contains their API key.
func (s *site) walletNetwork() string {
	if s.walletRPC == "" {
		return ""
	}
	ctx, cancel := context.WithTimeout(context.Background(), lookupTimeout)
	defer cancel()
	network, err := s.q.Network(ctx)
	if err != nil || network == nil {
		return ""
	}
	settlement, err := s.q.AssetRef(ctx, network.Settlement)
	if err != nil && !errors.Is(err, query.ErrNotFound) {
		return ""
	}
	return WalletNetwork(network, settlement.Symbol, s.walletRPC)
}

// IsToken reports whether a wallet can list the asset as a token. It already lists the settlement asset, as the
// native currency.
func (d *assetData) IsToken() bool {
	const maxSymbol = 11 // MetaMask's limit
	return !d.Settlement && len(d.Symbol) <= maxSymbol
}
