package main

import (
	"github.com/spf13/cobra"

	"github.com/tallystick/tallystick/client"
	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/rpc/wire"
	"github.com/tallystick/tallystick/wallet/consequence"
)

func newMemberSponsored() *cobra.Command {
	return lookupCommand(&cobra.Command{
		Use:   "sponsored MEMBER",
		Short: "Count a member's customers, and list its assets",
		Long: "Count a member's customer accounts, and list the assets that its accounts issue, except retired ones. " +
			"Removing the member would strand them. " +
			"The node reads every account and asset, so a large ledger needs a longer --timeout.",
		Example: "  tally member sponsored 0xf39Fd6e51aad88F6F4ce6aB8827279cffFb92266 --timeout 5m",
	}, parseAddress, (*client.Client).Sponsored, func(s *wire.Sponsored) string {
		return consequence.SponsoredCounts(s) + "\n" + joinItems(s.Assets, "", func(a crypto.Address) string { return a.String() + "\n" })
	})
}
