package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/tallystick/tallystick/client"
	"github.com/tallystick/tallystick/client/describe"
	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/crypto/pasted"
	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/node/setup/genesis"
	"github.com/tallystick/tallystick/rpc/wire"
)

func newAsset() *cobra.Command {
	return group("asset", "Create, issue, control and show assets", newAssetCreate(), newAssetIssue(), newAssetRedeem(),
		newAssetPause(), newAssetResume(), newAssetRetire(), newAssetIssuer(), newAssetMetadata(), newAssetShow(), newAssetList(), newAssetHistory(),
		newAssetFreezeBalance(), newAssetClawback(), newAssetHolder(),
		sendCommand(holderCommand("approve", "Approve an account to receive a restricted asset", ledger.PurposeApprove), func(o *operationBuilder) ledger.Operation {
			asset, account := o.holder()
			return &ledger.ApproveHolder{Asset: asset, Account: account}
		}),
		sendCommand(holderCommand("revoke", "Revoke an account's approval; it keeps its balance", ledger.PurposeApprove), func(o *operationBuilder) ledger.Operation {
			asset, account := o.holder()
			return &ledger.RevokeHolder{Asset: asset, Account: account}
		}),
		sendCommandWithReference(holderCommand("freeze", "Block an account from spending and receiving a freezable asset", ledger.PurposeFreeze),
			func(o *operationBuilder, reference string) ledger.Operation {
				asset, account := o.holder()
				return &ledger.FreezeHolder{Asset: asset, Account: account, Reference: reference}
			}),
		sendCommandWithReference(holderCommand("unfreeze", "Unfreeze a holder of a freezable asset", ledger.PurposeUnfreeze),
			func(o *operationBuilder, reference string) ledger.Operation {
				asset, account := o.holder()
				return &ledger.UnfreezeHolder{Asset: asset, Account: account, Reference: reference}
			}))
}

func newAssetCreate() *cobra.Command {
	c := &cobra.Command{
		Use:   "create",
		Short: "Create an asset, with the sender as its issuer",
		Long: "Create an asset, with the sender as its issuer. The asset's flags can never be changed: " +
			"freezable lets the issuer freeze holders or parts of their balances, " +
			"clawback lets the issuer seize balances, and restricted allows only approved accounts to receive the asset.\n\n" +
			"With --deposit-of, the asset is a bank's deposit asset, which needs protocol 5. " +
			"It has all three controls, no cap, and the decimals of its reserve asset. " +
			"The sender's balance of the reserve asset settles its customers' payments to other banks. " +
			"The sender must be a separate account that a member with the issuer role sponsors. " + cosignHelp("That member's admin account"),
		Example: "  tally asset create --symbol GOLD --name 'Gold, fine, grams' --decimals 3 --cap 1000000\n" +
			"  tally asset create --symbol BOND --name 'Bond 2030' --decimals 0 --flags freezable,clawback,restricted\n" +
			"  tally asset create --symbol USDA --name 'Bank A dollars' --deposit-of USD --from 0x7099… --also-sign 0xf39F…",
	}
	symbol := c.Flags().String("symbol", "", "unique `SYMBOL` of 1 to 12 capital letters and digits")
	name := c.Flags().String("name", "", "display `NAME` of up to 64 bytes")
	decimals := c.Flags().Uint8("decimals", 0, "use `N` decimal places, from 0 to 18; cannot be changed later; required without --deposit-of")
	limit := c.Flags().String("cap", "0", "maximum supply, as a decimal `AMOUNT`; 0 means no limit")
	flags := c.Flags().StringSlice("flags", nil, "comma-separated `LIST` of issuer controls: freezable, clawback, restricted")
	reserveAsset := c.Flags().String("deposit-of", "", "create a deposit asset that settles in this reserve `ASSET`")
	required(c, "symbol", "name")
	for _, fixed := range []string{"decimals", "cap", "flags"} {
		c.MarkFlagsMutuallyExclusive("deposit-of", fixed)
	}
	return sendCommand(c, func(o *operationBuilder) ledger.Operation {
		op := &ledger.CreateAsset{Symbol: *symbol, Name: *name, Decimals: *decimals}
		var err error
		switch {
		case *reserveAsset == "" && !c.Flags().Changed("decimals"):
			err = errors.New("--decimals is required, unless --deposit-of is given")
		case !ledger.ValidSymbol(op.Symbol):
			err = fmt.Errorf("--symbol %q: must be 1 to %d characters from A-Z and 0-9", op.Symbol, ledger.MaxSymbolBytes)
		case op.Decimals > ledger.MaxDecimals:
			err = fmt.Errorf("--decimals %d: must be at most %d", op.Decimals, ledger.MaxDecimals)
		default:
			op.Cap, err = client.ParseDecimal(*limit, op.Decimals)
			err = prefixError("--cap", err)
		}
		o.fail(exitError(exitUsage, err, ""))
		op.Flags, err = parseAssetFlags("--flags", *flags)
		o.fail(err)
		if warning := genesis.SymbolWarning(op.Symbol); warning != "" && o.err == nil && !asJSON(c) {
			fmt.Fprintf(c.ErrOrStderr(), "Warning: %s.\n", warning)
		}
		if *reserveAsset != "" {
			return o.createDeposit(op.Symbol, op.Name, *reserveAsset)
		}
		return op
	})
}

func newAssetIssue() *cobra.Command {
	c := &cobra.Command{
		Use:     "issue",
		Short:   "Issue more of an asset",
		Example: "  tally asset issue --asset GOLD --amount 100 --to 0x70997970C51812dc3A010C7d01b50e0d17dc79C8",
	}
	m := addMoneyFlags(c)
	to := c.Flags().String("to", "", "recipient's `ADDRESS`; defaults to the issuer")
	owner := addOwnerFlag(c, "issue for the issuer at `ADDRESS`")
	return sendCommand(c, func(o *operationBuilder) ledger.Operation {
		recipient := o.party("--to", *to)
		asset, amount := o.money(m.asset, m.amount)
		if issuer := o.owner(owner); !issuer.IsZero() {
			return &ledger.IssueFor{Owner: issuer, Asset: asset, To: cmp.Or(recipient, issuer), Amount: amount, Reference: m.reference}
		}
		return &ledger.Issue{Asset: asset, To: o.orSender(recipient), Amount: amount, Reference: m.reference}
	})
}

func newAssetRedeem() *cobra.Command {
	c := &cobra.Command{
		Use:   "redeem",
		Short: "Redeem an amount of an asset, reducing its supply",
		Long: "Destroy an amount of an asset from the balance of the sender, or of --holder. " +
			"The sender (--from) must be the issuer, or have its allowance with the purpose redeem. " + cosignHelp("The holder"),
		Example: "  tally asset redeem --asset GOLD --amount 5\n" +
			"  tally asset redeem --asset GOLD --amount 5 --holder 0x70997970C51812dc3A010C7d01b50e0d17dc79C8 --build redeem.json\n" +
			"  tally tx sign redeem.json --from 0x70997970C51812dc3A010C7d01b50e0d17dc79C8",
	}
	m := addMoneyFlags(c)
	holder := c.Flags().String("holder", "", "`ADDRESS` to redeem from, which must also sign; defaults to the sender")
	return sendCommand(c, func(o *operationBuilder) ledger.Operation {
		from := o.party("--holder", *holder)
		asset, amount := o.money(m.asset, m.amount)
		return &ledger.Redeem{Asset: asset, From: o.orSender(from), Amount: amount, Reference: m.reference}
	})
}

func newAssetPause() *cobra.Command {
	const long = "Stop all movements of an asset until `tally asset resume`. " +
		"While the asset is paused, its holds cannot be captured but still expire. " +
		"Resume the asset before its holds expire, or the payers must create new holds."
	return newAssetCommand("pause", "Stop all movements of an asset", long, func(a crypto.Address) ledger.Operation { return &ledger.PauseAsset{Asset: a} })
}

func newAssetResume() *cobra.Command {
	return newAssetCommand("resume", "Resume a paused asset", "", func(a crypto.Address) ledger.Operation { return &ledger.ResumeAsset{Asset: a} })
}

// newAssetCommand returns a command for an operation whose only field is an asset.
func newAssetCommand(verb, short, long string, operation func(crypto.Address) ledger.Operation) *cobra.Command {
	return sendCommand(&cobra.Command{Use: verb + " ASSET", Short: short, Long: long, Example: "  tally asset " + verb + " GOLD"},
		func(o *operationBuilder) ledger.Operation { return operation(o.asset(o.arguments[0])) })
}

func newAssetShow() *cobra.Command {
	verbatim := func(name string) (string, error) { return name, nil }
	c := &cobra.Command{Use: "show SYMBOL|ADDRESS", Short: "Show an asset", Example: "  tally asset show EUR"}
	return queryCommand(c, verbatim, func(ctx context.Context, node *client.Client, name string) error {
		a, err := findAsset(ctx, node, name)
		if err != nil {
			return err
		}
		m, err := node.Metadata(ctx, a.Asset)
		if err != nil {
			return err
		}
		if a.Flags&ledger.FlagDeposit == 0 {
			return show(c, assetDocument{a.Shown(), m, nil}, assetText(a, m))
		}
		deposit, err := node.DepositAsset(ctx, a.Asset)
		if err != nil {
			return err
		}
		reserveAsset, err := node.Asset(ctx, deposit.ReserveAsset.String())
		if err != nil {
			return err
		}
		if p := deposit.Position; p != nil {
			a.Supply = p.Supply // of the same block as the reserve
		}
		return show(c, assetDocument{a.Shown(), m, deposit}, assetText(a, m)+depositText(deposit, reserveAsset))
	})
}

// assetDocument is the output of asset show.
type assetDocument struct {
	wire.ShownAsset
	Metadata *wire.Metadata `json:"metadata"`
	Deposit  *wire.Deposit  `json:"deposit,omitempty"`
}

// supplyText formats an asset's supply and its number of holds.
func supplyText(a *wire.Asset) (supply, holds string) {
	if a.Partial {
		return hiddenText, hiddenText
	}
	return client.FormatDecimal(a.Supply, a.Decimals), fmt.Sprint(a.Holds)
}

func assetText(a *wire.Asset, m *wire.Metadata) string {
	limit := "none"
	if !a.Cap.IsZero() {
		limit = client.FormatDecimal(a.Cap, a.Decimals)
	}
	supply, holds := supplyText(a)
	text := fmt.Sprintf("symbol    %s\nname      %s\naddress   %s\ndecimals  %d\n"+
		"issuer    %s\nsupply    %s\ncap       %s\nholds     %s\nstatus    %s\nflags     %s\n",
		a.Symbol, a.Name, a.Asset, a.Decimals, a.Issuer, supply,
		limit, holds, a.Status, cmp.Or(strings.Join(describe.FlagNames(a.Flags), ", "), "none"))
	if m.URI != "" || m.Hash != (crypto.Hash{}) {
		text += fmt.Sprintf("terms     %s\nhash      %s\n", m.URI, m.Hash)
	}
	return text
}

func newAssetList() *cobra.Command {
	return listCommand(&cobra.Command{
		Use:     "list",
		Short:   "List all assets",
		Example: "  tally asset list --json",
	}, func(node *client.Client, ctx context.Context) ([]wire.ShownAsset, error) {
		assets, err := node.AllAssets(ctx)
		return mapItems(assets, wire.Asset.Shown), err
	}, func(a wire.ShownAsset) string { return assetLine(a.Asset) }, "")
}

func assetLine(a wire.Asset) string {
	supply, _ := supplyText(&a)
	return fmt.Sprintf("%-12s %s  %s  supply %s  %s\n", a.Symbol, a.Asset, a.Status, supply, a.Name)
}

// findAsset looks up an asset by a symbol or address from the command line.
func findAsset(ctx context.Context, node *client.Client, name string) (*wire.Asset, error) {
	text, _ := pasted.Find(name)
	if !ledger.ValidSymbol(text) {
		address, err := pasted.Address(text)
		if err != nil && !strings.HasPrefix(text, "0x") {
			err = fmt.Errorf("asset %q: neither a symbol nor an address", name)
		}
		if err != nil {
			return nil, exitError(exitUsage, err, "a symbol is 1 to 12 characters from A-Z and 0-9; `tally asset list` shows the assets")
		}
		text = address.String()
	}
	return node.Asset(ctx, text)
}

func parseAssetFlags(option string, names []string) (flags uint32, err error) {
	for _, name := range names {
		bit := slices.Index(describe.AssetFlags, name)
		if bit < 0 {
			return 0, exitError(exitUsage, fmt.Errorf("%s: %q is not one of %s", option, name, strings.Join(describe.AssetFlags, ", ")), "")
		}
		flags |= 1 << bit
	}
	return flags, nil
}

func newAssetRetire() *cobra.Command {
	const long = "Retire an asset permanently. Afterwards it cannot be issued, transferred, put on hold or changed. " +
		"The asset must not be paused or have open holds.\n\n" +
		"Holders keep their balances but cannot redeem them alone: " +
		"the issuer must send each redemption and the holder must sign it (`tally asset redeem --holder`), " +
		"unless the asset allows clawback. " +
		"Redeem as much as possible first, and keep the issuer's key and account until the supply is zero."
	return newAssetCommand("retire", "Retire an asset permanently", long, func(a crypto.Address) ledger.Operation { return &ledger.RetireAsset{Asset: a} })
}

func newAssetIssuer() *cobra.Command {
	c := &cobra.Command{
		Use:     "issuer ASSET",
		Short:   "Change an asset's issuer",
		Long:    "Make another account the issuer of an asset. The current issuer sends the transaction. " + cosignHelp("The new issuer"),
		Example: "  tally asset issuer GOLD --to 0x70997970C51812dc3A010C7d01b50e0d17dc79C8 --build handover.json",
	}
	to := c.Flags().String("to", "", "new issuer's `ADDRESS`")
	required(c, "to")
	return sendCommand(c, func(o *operationBuilder) ledger.Operation {
		next := o.address(*to)
		return &ledger.ChangeIssuer{Asset: o.asset(o.arguments[0]), To: next}
	})
}

func newAssetMetadata() *cobra.Command {
	c := &cobra.Command{
		Use:   "metadata ASSET",
		Short: "Set the URI and hash of an asset's terms",
		Long: "Set the URI and hash of the document with an asset's terms, replacing any previous values. " +
			"The ledger does not fetch the document, so readers must verify the hash themselves. " +
			"`tally asset show` displays both values.",
		Example: "  tally asset metadata GOLD --uri https://example.org/gold.pdf --hash 0x9ff867f6592aa9d6d039e7aad6bd71f1659720cbc4dd9eae1554f6eab490098b\n" +
			"  tally asset metadata GOLD --none",
	}
	uri := c.Flags().String("uri", "", "`URI` of the document, up to 256 bytes")
	hash := c.Flags().String("hash", "", "`HASH` of the document, as 0x followed by 64 hex digits; you choose the hash function")
	none := c.Flags().Bool("none", false, "remove the metadata")
	return sendCommand(c, func(o *operationBuilder) ledger.Operation {
		op := &ledger.SetMetadata{URI: *uri}
		if *hash != "" {
			var err error
			op.Hash, err = pasted.Hash(*hash)
			o.fail(exitError(exitUsage, prefixError("--hash", err), ""))
		}
		if *none != (op.URI == "" && op.Hash == crypto.Hash{}) {
			o.fail(exitError(exitUsage, errors.New("give --uri or --hash, or --none alone"), ""))
		}
		op.Asset = o.asset(o.arguments[0])
		return op
	})
}

func holderCommand(verb, short string, purpose ledger.Purpose) *cobra.Command {
	return &cobra.Command{
		Use: verb + " ASSET ACCOUNT", Short: short, Example: "  tally asset " + verb + " GOLD 0x70997970C51812dc3A010C7d01b50e0d17dc79C8",
		Long: short + ". The sender must be the issuer, or have its allowance with the purpose " + string(purpose) + ".",
	}
}

func (o *operationBuilder) holder() (asset, account crypto.Address) {
	account = o.address(o.arguments[1])
	return o.asset(o.arguments[0]), account
}

// sendCommandWithReference is like sendCommand, but adds the --reference flag, which gives the reason for a
// freeze.
func sendCommandWithReference(c *cobra.Command, build func(o *operationBuilder, reference string) ledger.Operation) *cobra.Command {
	reference := c.Flags().String("reference", "", "public `TEXT` of up to 35 bytes that records the reason")
	return sendCommand(c, func(o *operationBuilder) ledger.Operation { return build(o, *reference) })
}

func newAssetFreezeBalance() *cobra.Command {
	c := &cobra.Command{
		Use:   "freeze-balance ASSET ACCOUNT",
		Short: "Freeze part of an account's balance of a freezable asset",
		Long: "Freeze an amount of an account's available balance. Funds that are already on hold can still be captured; " +
			"`tally asset freeze` stops captures too. " +
			"If funds are held and the amount exceeds the available balance, run that first, or pass --accept survivingHolds.\n\n" +
			"The ledger keeps one frozen amount for each holder, so give the total of all the orders that remain in force. " +
			"If an amount is already frozen, the command shows it, and needs --accept replacedFreeze.\n\n" +
			"The sender must be the issuer, or have its allowance with the purpose freeze, or unfreeze to lower the amount.",
		Example: "  tally asset freeze-balance GOLD 0x70997970C51812dc3A010C7d01b50e0d17dc79C8 --amount 5 --reference case-17",
	}
	amount := c.Flags().String("amount", "", "`AMOUNT` that the account cannot spend; replaces the previous amount, and 0 removes the freeze")
	required(c, "amount")
	return sendCommandWithReference(c, func(o *operationBuilder, reference string) ledger.Operation {
		account := o.address(o.arguments[1])
		asset, amount := o.money(o.arguments[0], *amount)
		return &ledger.FreezeBalance{Asset: asset, Account: account, Amount: amount, Reference: reference}
	})
}

func newAssetClawback() *cobra.Command {
	c := &cobra.Command{
		Use:   "clawback",
		Short: "Claw back an amount of an asset from an account",
		Long: "Move an amount from a holder's account to another account, even if the holder or the amount is frozen. " +
			"The asset must have the clawback flag.\n\n" +
			"Held funds cannot be clawed back, so first end each hold with `tally hold release`. " +
			"The explorer lists them at /api/v1/holds?account=ADDRESS&asset=ASSET&status=open. " +
			"Do not release those that are payable to the holder.",
		Example: "  tally asset clawback --asset GOLD --amount 5 --holder 0x70997970C51812dc3A010C7d01b50e0d17dc79C8 --reason 3 --reference 'order 17'",
	}
	m := addMoneyFlags(c)
	holder := c.Flags().String("holder", "", "`ADDRESS` to take the amount from")
	to := c.Flags().String("to", "", "recipient's `ADDRESS`; defaults to the issuer")
	reason := c.Flags().Uint16("reason", 0, fmt.Sprintf("reason `CODE` from 1 to %d, defined by the issuer", math.MaxUint16))
	required(c, "holder", "reason")
	return sendCommand(c, func(o *operationBuilder) ledger.Operation {
		from, recipient := o.address(*holder), o.party("--to", *to)
		asset, amount := o.money(m.asset, m.amount)
		return &ledger.Clawback{Asset: asset, From: from, To: o.orSender(recipient), Amount: amount, Reason: *reason, Reference: m.reference}
	})
}

func newAssetHolder() *cobra.Command {
	c := &cobra.Command{
		Use:     "holder ASSET ACCOUNT",
		Short:   "Show whether an issuer has approved or frozen an account",
		Example: "  tally asset holder GOLD 0x70997970C51812dc3A010C7d01b50e0d17dc79C8",
	}
	return queryCommand(c, parseAddress, func(ctx context.Context, node *client.Client, account crypto.Address) error {
		asset, err := findAsset(ctx, node, c.Flags().Arg(0))
		if err != nil {
			return err
		}
		h, err := node.Holder(ctx, asset.Asset, account)
		if err != nil {
			return err
		}
		return show(c, h, holderText(h, asset))
	})
}

// holderText formats a holder's approval and freezes, and notes which of these controls do not apply to the
// asset.
func holderText(h *wire.Holder, a *wire.Asset) string {
	approved, frozen := yesNo(h.Approved), yesNo(h.Frozen)
	switch {
	case a.Flags&ledger.FlagRestricted == 0:
		approved = "not needed: the asset is not restricted"
	case h.Account == a.Issuer && !h.Approved:
		approved = "not needed: the account is the issuer"
	}
	if a.Flags&ledger.FlagFreezable == 0 {
		frozen = "no: the asset is not freezable"
	}
	return fmt.Sprintf("account    %s\napproved   %s\nfrozen     %s\nmust keep  %s\n",
		h.Account, approved, frozen, describe.WithSymbol(client.FormatDecimal(h.FrozenAmount, a.Decimals), a.Symbol))
}

func yesNo(yes bool) string {
	if yes {
		return "yes"
	}
	return "no"
}
