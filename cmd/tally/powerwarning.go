package main

import (
	"fmt"

	"github.com/spf13/cobra"

	"github.com/tallystick/tallystick/ledger/mediantime"
	"github.com/tallystick/tallystick/node/setup/card"
)

// warnOfFoundingPowers warns on standard error if the founders' voting powers are affected by the median-time
// advisory in docs/releases/advisories.md.
func warnOfFoundingPowers(c *cobra.Command, cards []*card.Card) {
	powers := mapItems(cards, func(founder *card.Card) uint64 { return founder.Power })
	if warning := mediantime.Warning(powers); warning != "" && !asJSON(c) {
		fmt.Fprintf(c.ErrOrStderr(), "Warning: %s. %s.\n", warning, mediantime.Advice)
	}
}
