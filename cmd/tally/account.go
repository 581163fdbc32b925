package main

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/spf13/cobra"

	"github.com/tallystick/tallystick/client"
	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/crypto/pasted"
	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/rpc/wire"
	"github.com/tallystick/tallystick/wallet/clearsign"
	"github.com/tallystick/tallystick/wallet/consequence"
)

func newAccount() *cobra.Command {
	return group("account", "Show and manage accounts and their keys",
		newAccountShow(),
		group("keys", "Show and change an account's signing keys", newAccountKeysSet(), newAccountKeysShow()),
		newAccountHistory(),
		newAccountAdmit(),
		newAccountChooseDeposit(),
		sendCommandWithReference(registrarCommand("freeze", "Block a sponsored account from sending and receiving"),
			func(o *operationBuilder, reference string) ledger.Operation {
				return &ledger.FreezeAccount{Account: o.address(o.arguments[0]), Reference: reference}
			}),
		sendCommandWithReference(registrarCommand("unfreeze", "Unfreeze an account that your member sponsors"),
			func(o *operationBuilder, reference string) ledger.Operation {
				return &ledger.UnfreezeAccount{Account: o.address(o.arguments[0]), Reference: reference}
			}),
		sendCommand(registrarCommand("close", "Permanently close an empty account that your member sponsors"), func(o *operationBuilder) ledger.Operation {
			return &ledger.CloseAccount{Account: o.address(o.arguments[0])}
		}))
}

// registrarCommand returns a command with which a registrar manages one account.
func registrarCommand(verb, short string) *cobra.Command {
	return &cobra.Command{
		Use: verb + " ACCOUNT", Short: short,
		Long:    short + ". The sender must be the admin account of a member with the registrar role.",
		Example: "  tally account " + verb + " 0x70997970C51812dc3A010C7d01b50e0d17dc79C8 --from 0xf39Fd6e51aad88F6F4ce6aB8827279cffFb92266",
	}
}

func newAccountShow() *cobra.Command {
	c := &cobra.Command{
		Use:   "show ADDRESS",
		Short: "Show an account and its balances",
		Example: "  tally account show 0x7E5F4552091A69125d5DfCb7b8C2659029395Bdf\n" +
			"  tally account show 0x7E5F4552091A69125d5DfCb7b8C2659029395Bdf --height 12 --json",
	}
	height := c.Flags().Uint64("height", 0, "show the state after block `N`, without the keys, the number of holds and whether the account can act; defaults to the latest block")
	var page wire.Page
	c.Flags().IntVar(&page.Limit, "limit", 100, "show at most `N` balances, up to 1000; --json shows all unless --limit or --cursor is given")
	c.Flags().StringVar(&page.Cursor, "cursor", "", "continue from the `CURSOR` that the previous page returned")
	parse := func(text string) (crypto.Address, error) {
		if err := checkLimit(page.Limit); err != nil {
			return crypto.Address{}, err
		}
		return parseAddress(text)
	}
	return queryCommand(c, parse, func(ctx context.Context, node *client.Client, address crypto.Address) error {
		var at *ledger.Height
		if c.Flags().Changed("height") {
			at = (*ledger.Height)(height)
		}
		var document accountDocument
		var err error
		if asJSON(c) && !c.Flags().Changed("limit") && !c.Flags().Changed("cursor") {
			document.Account, err = node.Account(ctx, address, at)
		} else {
			document, err = readAccountPage(ctx, node, address, page, at)
		}
		if err != nil {
			return withPolicyHint(ctx, node, err)
		}
		assets := make([]*wire.Asset, len(document.Balances))
		for i, b := range document.Balances {
			if assets[i], err = node.Asset(ctx, b.Asset.String()); err != nil {
				return err
			}
		}
		if at == nil {
			if document.Authority, err = node.Authority(ctx, address); err != nil {
				return err
			}
			if document.Frozen, err = readFreezes(ctx, node, address, assets); err != nil {
				return err
			}
			document.canAct = canActText(ctx, node, document.Account)
			d := clearsign.Online(ctx, node)
			if document.Choices, err = d.Choices(address); err != nil {
				return err
			}
			document.banks = mapItems(document.Choices, d.Choice)
		}
		return show(c, document, document.text(assets))
	})
}

// parseAddress parses an address from the command line.
func parseAddress(text string) (crypto.Address, error) {
	address, err := pasted.Address(text)
	return address, exitError(exitUsage, err, "an address is 0x followed by 40 hex digits")
}

// accountDocument is the output of account show. It includes keys, freezes and choices only for the current state, not for
// an earlier height.
type accountDocument struct {
	*wire.Account
	Authority *wire.Authority      `json:"authority,omitempty"`
	Frozen    []wire.Holder        `json:"frozen,omitempty"`
	Choices   []wire.DepositChoice `json:"depositChoices,omitempty"`
	Next      *string              `json:"next,omitempty"` // the cursor of the remaining balances

	canAct string   // empty for an earlier height
	banks  []string // describes Choices
}

// canActText says whether an account can act now, and why not. A node that is catching up does not say, so
// canActText then reads the sponsor.
func canActText(ctx context.Context, node *client.Client, a *wire.Account) string {
	reason := a.InactiveReason
	switch {
	case a.CanAct != nil:
	case a.Status != ledger.StatusActive.String():
		reason = a.Status
	case a.Member != nil:
		member, err := node.Member(ctx, *a.Member)
		if err != nil {
			return "unknown: its member's status could not be read"
		}
		reason = map[string]string{"suspended": wire.MemberSuspended, "removed": wire.MemberRemoved}[member.Status]
	}
	if reason == "" {
		return "yes"
	}
	return "no: " + consequence.InactiveText(reason)
}

// readAccountPage returns an account with one page of its balances.
func readAccountPage(ctx context.Context, node *client.Client, address crypto.Address, page wire.Page, at *ledger.Height) (accountDocument, error) {
	account, err := node.AccountInfo(ctx, address, at)
	if err != nil {
		return accountDocument{}, err
	}
	balances, err := node.Balances(ctx, address, page, at)
	if err != nil {
		return accountDocument{}, err
	}
	return accountDocument{Account: account.WithBalances(balances.Items), Next: balances.Next}, nil
}

// readFreezes returns the issuers' freezes on an account. It skips retired assets, whose
// freezes have no effect.
func readFreezes(ctx context.Context, node *client.Client, account crypto.Address, assets []*wire.Asset) (found []wire.Holder, err error) {
	for _, a := range assets {
		if a.Flags&ledger.FlagFreezable == 0 || strings.HasPrefix(a.Status, ledger.AssetRetired.String()) {
			continue
		}
		h, err := node.Holder(ctx, a.Asset, account)
		if err != nil {
			return nil, err
		}
		if h.Frozen || !h.FrozenAmount.IsZero() {
			found = append(found, *h)
		}
	}
	return found, nil
}

// text formats the account. assets[i] is the asset of a.Balances[i].
func (a accountDocument) text(assets []*wire.Asset) string {
	var t strings.Builder
	fmt.Fprintf(&t, "address     %s\nstatus      %s\n", a.Address, a.Status)
	if a.canAct != "" {
		fmt.Fprintf(&t, "can act     %s\n", a.canAct)
	}
	fmt.Fprintf(&t, "next nonce  %d\n", a.NextNonce)
	if a.Member != nil {
		fmt.Fprintf(&t, "member      %s\n", a.Member)
	}
	if a.Authority != nil {
		t.WriteString(authorityText(a.Authority))
		fmt.Fprintf(&t, "holds       %d\n", a.Authority.Holds)
	}
	for _, bank := range a.banks {
		fmt.Fprintf(&t, "choice      %s\n", bank)
	}
	for i, b := range a.Balances {
		fmt.Fprintf(&t, "%-10s  %s%s", b.Symbol, client.FormatDecimal(b.Available, assets[i].Decimals), a.frozenText(b, assets[i].Decimals))
		if !b.Held.IsZero() {
			fmt.Fprintf(&t, ", held %s", client.FormatDecimal(b.Held, assets[i].Decimals))
			if slices.ContainsFunc(a.Frozen, func(h wire.Holder) bool { return h.Asset == b.Asset && !h.Frozen }) {
				t.WriteString(" (not frozen: only `tally asset freeze` stops captures)")
			}
		}
		t.WriteString("\n")
	}
	if len(a.Balances) == 0 && a.Next == nil {
		t.WriteString("no balances\n")
	}
	return t.String() + nextPageText(a.Next)
}

// frozenText describes the frozen part of an available balance.
func (a accountDocument) frozenText(b wire.AssetBalance, decimals uint8) string {
	for _, h := range a.Frozen {
		switch {
		case h.Asset != b.Asset:
		case h.Frozen || h.FrozenAmount.Cmp(b.Available) >= 0 && b.Held.IsZero():
			return ", all of it frozen"
		case h.FrozenAmount.Cmp(b.Available) >= 0:
			return ", all of the available balance frozen"
		default:
			return fmt.Sprintf(", of which %s frozen", client.FormatDecimal(h.FrozenAmount, decimals))
		}
	}
	return ""
}

func newAccountKeysSet() *cobra.Command {
	c := &cobra.Command{
		Use:   "set",
		Short: "Replace the signing keys of the sender's account",
		Long: "Replace the signing keys of the sender's account. " +
			"The account keeps its address, and its current keys must sign this change. " +
			"Afterwards, each transaction needs signatures whose weights add up to --threshold. " +
			"Check the addresses carefully: a wrong one can lock the account permanently. " +
			"A key that its own account has replaced, or the address of an asset or a hold, needs --accept unsafeKey.\n\n" +
			"The allowances that the account has granted stay valid. If there are any, the command lists them, " +
			"and needs --accept survivingAllowances.\n\n" +
			"The account's choices of a bank stay too, including a thief's. If there are any, the command lists them, " +
			"needs --accept survivingChoices, and lists them again after the change. " +
			"Then replace any that is not yours with `tally account choose-deposit`.",
		Example: "  tally account keys set --threshold 2 --key 0xf39F…=1 --key 0x7099…=1 --key 0x3C44…=1\n" +
			"  tally account keys set --own-key",
	}
	threshold := c.Flags().Uint64("threshold", 0, "total `WEIGHT` that signatures must reach")
	keys := c.Flags().StringArray("key", nil, "add a key, as `ADDRESS=WEIGHT`; can be repeated for up to 16 keys")
	own := c.Flags().Bool("own-key", false, "make the account's own key its only key, instead of --key and --threshold")
	return sendCommand(c, func(o *operationBuilder) ledger.Operation {
		if *own == (len(*keys) > 0 || *threshold > 0) {
			o.fail(exitError(exitUsage, errors.New("give either --threshold and --key, or --own-key alone"), ""))
		}
		parsed, err := parseKeys(*keys)
		o.fail(err)
		a := ledger.Authority{Threshold: *threshold, Keys: parsed}
		if o.connected() {
			o.fail(exitError(exitUsage, a.Check(o.from.Address), "use --own-key to make the account's own key its only key"))
		}
		return &ledger.SetKeys{Threshold: a.Threshold, Keys: a.Keys}
	})
}

// parseKeys parses ADDRESS=WEIGHT pairs and sorts them by address.
func parseKeys(texts []string) ([]ledger.Key, error) {
	keys := []ledger.Key{}
	for _, text := range texts {
		name, number, _ := strings.Cut(text, "=")
		weight, err := strconv.ParseUint(number, 10, 32)
		if err != nil || weight == 0 {
			return nil, exitError(exitUsage, fmt.Errorf("--key %q: expected ADDRESS=WEIGHT, with a weight from 1 to 4294967295", text), "")
		}
		address, err := parseAddress(name)
		if err != nil {
			return nil, err
		}
		keys = append(keys, ledger.Key{Address: address, Weight: uint32(weight)})
	}
	slices.SortFunc(keys, func(a, b ledger.Key) int { return a.Address.Compare(b.Address) })
	return keys, nil
}

func newAccountKeysShow() *cobra.Command {
	return lookupCommand(&cobra.Command{
		Use:     "show ACCOUNT",
		Short:   "Show an account's signing keys and threshold",
		Example: "  tally account keys show 0xf39Fd6e51aad88F6F4ce6aB8827279cffFb92266",
	}, parseAddress, (*client.Client).Authority, authorityText)
}

func authorityText(a *wire.Authority) string {
	keys := joinItems(a.Keys, "", func(k ledger.Key) string { return fmt.Sprintf("key         %s  weight %d\n", k.Address, k.Weight) })
	return fmt.Sprintf("threshold   %d\n", a.Threshold) + keys
}
