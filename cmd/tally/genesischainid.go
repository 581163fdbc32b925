package main

import (
	"fmt"
	"math"

	"github.com/spf13/cobra"

	"github.com/tallystick/tallystick/ledger"
)

// chainIDFlag adds --chain-id to a command that creates a genesis document. If the flag is omitted, id stays 0.
func chainIDFlag(c *cobra.Command, id *uint64) {
	c.Flags().Uint64Var(id, "chain-id", 0, "the new network's permanent chain `ID` for Ethereum wallets: "+
		"agree on a random number below 2^31 that no other network uses; if omitted, an ID of up to 52 bits is derived from the network ID")
}

// warnOfDerivedChainID warns if no chain ID was chosen, and the derived one does not fit in a signed 32-bit integer.
func warnOfDerivedChainID(c *cobra.Command, networkID string, chosen uint64, remedy string) {
	if derived := ledger.DeriveChainID(networkID); chosen == 0 && derived > math.MaxInt32 {
		fmt.Fprintf(c.ErrOrStderr(), `
WARNING: the chain ID %d, derived from the network ID, exceeds 31 bits.
Some Ethereum indexers cannot store it, and it cannot change after the start.
To use a smaller ID, %s with --chain-id.
All members must pass the same number: see docs/network/founding.md#choosing-the-chain-id.
`, derived, remedy)
	}
}
