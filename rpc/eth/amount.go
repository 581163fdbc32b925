package eth

import (
	"github.com/holiman/uint256"

	"github.com/tallystick/tallystick/ledger"
)

// weiDecimals is the number of decimals of ether, which wallets assume for
// every chain's native coin.
const weiDecimals = ledger.MaxDecimals

// Wei scales an amount of the settlement asset to 18 decimals.
func Wei(net *ledger.Network, a ledger.Amount) *uint256.Int {
	return new(uint256.Int).Mul(a.Uint256(), weiOfUnit(net))
}

// weiOfUnit returns the settlement asset's smallest unit in wei. Any amount
// multiplied by it is below 2^188.
func weiOfUnit(net *ledger.Network) *uint256.Int {
	return new(uint256.Int).Exp(uint256.NewInt(10), uint256.NewInt(uint64(weiDecimals-net.SettlementDecimals)))
}

// RoundDown rounds a value in wei down to the settlement asset's precision.
func RoundDown(net *ledger.Network, value *uint256.Int) *uint256.Int {
	rest := new(uint256.Int).Mod(value, weiOfUnit(net))
	return rest.Sub(value, rest)
}

// These gas amounts are shown to wallets. They match what similar transactions use on Ethereum, so that
// wallets' checks pass. Gas is neither metered nor charged: its price is zero.
const (
	GasValue uint64 = 21_000 // a transaction without data
	GasCall  uint64 = 65_000 // any other transaction
	// GasLimit is the block gas limit. The real limits are on bytes, legs and
	// signatures (docs/reference/formats.md), and they keep a block's gas far below GasLimit.
	GasLimit uint64 = 1_000_000_000_000
)

// GasOf returns the gas reported for a transaction with this call data.
func GasOf(input []byte) uint64 {
	if len(input) == 0 {
		return GasValue
	}
	return GasCall
}
