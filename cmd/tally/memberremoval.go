package main

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/tallystick/tallystick/client"
	"github.com/tallystick/tallystick/client/describe"
	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/internal/awake"
	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/rpc/wire"
)

// maxStrandedNames is the number of assets that the warning for one removal names.
const maxStrandedNames = 10

func newMemberSponsored() *cobra.Command {
	return lookupCommand(&cobra.Command{
		Use:   "sponsored MEMBER",
		Short: "Count a member's customers, and list its assets",
		Long: "Count a member's customer accounts, and list the assets that its accounts issue, except retired ones. " +
			"Removing the member would strand them. " +
			"The node reads every account and asset, so a large ledger needs a longer --timeout.",
		Example: "  tally member sponsored 0xf39Fd6e51aad88F6F4ce6aB8827279cffFb92266 --timeout 5m",
	}, parseAddress, (*client.Client).Sponsored, func(s *wire.Sponsored) string {
		return sponsoredCounts(s) + "\n" + joinItems(s.Assets, "", func(a crypto.Address) string { return a.String() + "\n" })
	})
}

func sponsoredCounts(s *wire.Sponsored) string {
	return describe.Count(s.Accounts, "customer account", "customer accounts") + " and " + describe.Count(uint64(len(s.Assets)), "asset", "assets")
}

// removalWarning says which assets and how many customers each removal among actions would strand. It examines only a
// sample of a large ledger, so that a member cannot delay its removal by creating records. A failed or late lookup is
// reported as unknown, and does not prevent the removal. node is nil if the command is offline.
func removalWarning(ctx context.Context, node *client.Client, actions ledger.ActionList, limit time.Duration) string {
	ctx, cancel := awake.WithTimeout(ctx, limit)
	defer cancel()
	var t strings.Builder
	for _, action := range actions {
		if removal, ok := action.(*ledger.RemoveMemberAction); ok {
			t.WriteString(strandedText(ctx, node, removal.Member))
		}
	}
	return t.String()
}

func strandedText(ctx context.Context, node *client.Client, member crypto.Address) string {
	const unknown = "warning     it is unknown which assets and how many customers the removal of %s strands: %s\n"
	const retired = "            Retired assets are not counted. Their remaining units cannot be redeemed while their issuer cannot act.\n"
	if node == nil {
		return fmt.Sprintf(unknown, member, "add --rpc to ask a node")
	}
	sponsored, complete, err := node.SponsoredSample(ctx, member)
	switch {
	case err != nil:
		return fmt.Sprintf(unknown, member, unknownReason(err))
	case complete && sponsored.Accounts == 0 && len(sponsored.Assets) == 0:
		return fmt.Sprintf("removal     of %s strands no customer accounts and no assets\n", member) + retired
	}
	counts := sponsoredCounts(sponsored)
	if !complete {
		counts = "at least " + counts + "; only a part of the ledger was counted"
	}
	text := fmt.Sprintf("warning     the removal of %s strands %s\n", member, counts)
	for _, address := range sponsored.Assets[:min(len(sponsored.Assets), maxStrandedNames)] {
		name := address.String()
		if asset, err := node.Asset(ctx, name); err == nil && ledger.ValidSymbol(asset.Symbol) {
			name = fmt.Sprintf("%s (%s)", asset.Symbol, address)
		}
		text += "stranded    " + name + "\n"
	}
	if !complete || len(sponsored.Assets) > maxStrandedNames {
		text += fmt.Sprintf("            For the totals and all assets, run: tally member sponsored %s\n", member)
	}
	return text + "            The member's accounts cannot pay, or issue and manage assets, until another registrar adopts them.\n" + retired +
		"            If the member has only lost its admin key, use --recover-admin instead: see docs/recover/admin-keys.md\n"
}

// unknownReason explains a failure of Client.SponsoredSample.
func unknownReason(err error) string {
	if e, ok := errors.AsType[*client.Error](err); ok {
		switch e.Name {
		case "methodNotFound":
			return "the node's release cannot report this; use --rpc to ask a node of a later release"
		case client.NameTimeout:
			return "the node did not finish counting; increase --timeout"
		}
		return e.Message
	}
	return err.Error()
}
