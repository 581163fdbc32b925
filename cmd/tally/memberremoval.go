package main

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/tallystick/tallystick/client"
	"github.com/tallystick/tallystick/client/awake"
	"github.com/tallystick/tallystick/client/describe"
	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/ledger"
)

// removalWarning says which assets and how many customers each removal among actions would strand. The node has to
// read every account to answer, so the lookups end after the time limit. A failed lookup is reported as unknown,
// and does not prevent the removal. node is nil if the command is offline.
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
	if node == nil {
		return fmt.Sprintf(unknown, member, "add --rpc to ask a node")
	}
	sponsored, err := node.Sponsored(ctx, member)
	switch {
	case err != nil:
		return fmt.Sprintf(unknown, member, unknownReason(err))
	case sponsored.Accounts == 0 && len(sponsored.Assets) == 0:
		return fmt.Sprintf("removal     of %s strands no customer accounts and no assets\n", member)
	}
	text := fmt.Sprintf("warning     the removal of %s strands %s and %s\n", member,
		describe.Count(sponsored.Accounts, "customer account", "customer accounts"), describe.Count(uint64(len(sponsored.Assets)), "asset", "assets"))
	for _, address := range sponsored.Assets {
		name := address.String()
		if asset, err := node.Asset(ctx, name); err == nil && ledger.ValidSymbol(asset.Symbol) {
			name = fmt.Sprintf("%s (%s)", asset.Symbol, address)
		}
		text += "stranded    " + name + "\n"
	}
	return text + "            The member's accounts cannot pay, or issue and manage assets, until another registrar adopts them.\n" +
		"            If the member has only lost its admin key, use --recover-admin instead: see docs/ADMIN-RECOVERY.md\n"
}

// unknownReason explains a failure of Client.Sponsored.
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
