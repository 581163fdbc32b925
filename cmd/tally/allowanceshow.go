package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"strings"

	"github.com/spf13/cobra"

	"github.com/tallystick/tallystick/client"
	"github.com/tallystick/tallystick/client/addressbook"
	"github.com/tallystick/tallystick/client/describe"
	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/internal/safetext"
	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/rpc/wire"
	"github.com/tallystick/tallystick/wallet/clearsign"
)

func newAllowanceList() *cobra.Command {
	c := &cobra.Command{
		Use:   "list",
		Short: "List the allowances of an owner or a spender",
		Example: "  tally allowance list --owner 0xf39Fd6e51aad88F6F4ce6aB8827279cffFb92266\n" +
			"  tally allowance list --spender 0x70997970C51812dc3A010C7d01b50e0d17dc79C8 --json",
	}
	f := addBookFlag(c)
	owner := c.Flags().String("owner", "", "list the allowances that this `ACCOUNT` has granted")
	spender := c.Flags().String("spender", "", "list the allowances that this `ACCOUNT` can use")
	c.MarkFlagsOneRequired("owner", "spender")
	optional := func(flag, text string) (*crypto.Address, error) {
		if text == "" {
			return nil, nil
		}
		address, err := f.account(flag, text)
		return &address, err
	}
	parseFilter := func(string) (filter wire.AllowanceFilter, err error) {
		if filter.Owner, err = optional("--owner", *owner); err == nil {
			filter.Spender, err = optional("--spender", *spender)
		}
		return filter, err
	}
	return queryCommand(c, parseFilter, func(ctx context.Context, node *client.Client, filter wire.AllowanceFilter) error {
		list, err := node.Allowances(ctx, filter)
		if err != nil {
			return err
		}
		d := clearsign.Online(ctx, node)
		text := joinItems(list, "\n", func(a wire.Allowance) string { return allowanceText(d, f.book, &a) })
		return show(c, append([]wire.Allowance{}, list...), cmp.Or(text, "no allowances\n"))
	})
}

func newAllowanceShow() *cobra.Command {
	c := &cobra.Command{
		Use:   "show",
		Short: "Show an allowance and its remaining amount",
		Example: "  tally allowance show --owner 0xf39F… --spender 0x7099… --asset USD\n" +
			"  tally allowance show --owner 0xf39F… --spender 0x90F7… --purpose admit",
	}
	f := addRightFlags(c)
	owner := c.Flags().String("owner", "", "`ACCOUNT` that granted the allowance")
	required(c, "owner", "spender")
	parseID := func(string) (id ledger.AllowanceID, err error) {
		if id, err = f.parse(); err == nil {
			id.Owner, err = f.account("--owner", *owner)
		}
		return id, err
	}
	return queryCommand(c, parseID, func(ctx context.Context, node *client.Client, id ledger.AllowanceID) error {
		if id.Purpose != ledger.PurposeAdmit {
			asset, err := findAsset(ctx, node, f.asset)
			if err != nil {
				return err
			}
			id.Asset = asset.Asset
		}
		a, err := node.Allowance(ctx, id)
		if err != nil {
			grant := &ledger.GrantAllowance{Purpose: id.Purpose}
			hint := "it was never granted, or it has been revoked, been used up or expired; " + listAllowancesHint
			if upgrade, ok := errors.AsType[*failure](requireProtocol(ctx, node, grant)); ok {
				hint = fmt.Sprintf("such allowances need protocol version %d; %s", ledger.OperationProtocol(grant), upgrade.hint)
			}
			return withHint(err, client.NameNotFound, hint)
		}
		return show(c, a, allowanceText(clearsign.Online(ctx, node), f.book, a))
	})
}

func allowanceText(d clearsign.Describer, book *addressbook.Book, found *wire.Allowance) string {
	a := found.Record()
	var t strings.Builder
	line := func(label, value string) { fmt.Fprintf(&t, "%-10s%s\n", label, value) }
	line("owner", namedAccount(book, a.Owner))
	line("spender", namedAccount(book, a.Spender))
	line("purpose", string(a.Purpose))
	if found.Dormant {
		line("state", "dormant: the owner is no longer the issuer. It is usable again if the asset is handed back,")
		line("", "so the owner should end it with `tally allowance revoke --purpose "+string(a.Purpose)+" --asset ASSET --spender ADDRESS`")
	}
	line("limit", d.Quantity(a.Purpose, a.Amount, a.Asset)+" "+describe.Renewal(&a.AllowanceTerms))
	line("spent", d.Quantity(a.Purpose, a.Spent, a.Asset))
	line("remaining", d.Quantity(a.Purpose, a.Remaining(), a.Asset))
	if a.Periodic() && a.Renews < a.Expiry {
		line("renews", describe.UTC(uint64(a.Renews)))
	}
	if a.AnyPayee {
		line("payee", "any account")
	}
	for _, payee := range a.Payees {
		line("payee", namedAccount(book, payee))
	}
	line("expiry", describe.UTC(uint64(a.Expiry)))
	return t.String()
}

// namedAccount formats an address, followed by its name if the address book has one.
func namedAccount(book *addressbook.Book, account crypto.Address) string {
	if name, known := book.Name(account); known {
		return fmt.Sprintf("%s (%s)", account, safetext.Quote(name))
	}
	return account.String()
}
