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
	"github.com/tallystick/tallystick/node/genesis"
	"github.com/tallystick/tallystick/rpc/wire"
)

func newAsset() *cobra.Command {
	return group("asset", "Create, issue, control and show assets", newAssetCreate(), newAssetIssue(), newAssetRedeem(),
		newAssetPause(), newAssetResume(), newAssetRetire(), newAssetIssuer(), newAssetMetadata(), newAssetShow(), newAssetList(), newAssetHistory(),
		newAssetFreezeBalance(), newAssetClawback(), newAssetHolder(),
		sending(holderCommand("approve", "Let an account receive a restricted asset"), func(o *offer) ledger.Operation {
			asset, account := o.holder()
			return &ledger.ApproveHolder{Asset: asset, Account: account}
		}),
		sending(holderCommand("revoke", "Take an approval back; what the account has stays"), func(o *offer) ledger.Operation {
			asset, account := o.holder()
			return &ledger.RevokeHolder{Asset: asset, Account: account}
		}),
		reasoned(holderCommand("freeze", "Keep an account from spending and receiving a freezable asset"), func(o *offer, reference string) ledger.Operation {
			asset, account := o.holder()
			return &ledger.FreezeHolder{Asset: asset, Account: account, Reference: reference}
		}),
		reasoned(holderCommand("unfreeze", "End what freeze began"), func(o *offer, reference string) ledger.Operation {
			asset, account := o.holder()
			return &ledger.UnfreezeHolder{Asset: asset, Account: account, Reference: reference}
		}))
}

func newAssetCreate() *cobra.Command {
	c := &cobra.Command{
		Use:   "create",
		Short: "Create an asset, with the sender as its issuer",
		Long: "Create an asset, with the sender as its issuer. Its flags are fixed for ever: freezable lets the issuer\n" +
			"freeze holders and parts of their balances, clawback lets it take balances, and restricted lets only\n" +
			"accounts receive that the issuer has approved.",
		Example: "  tally asset create --symbol GOLD --name 'Gold, fine, grams' --decimals 3 --cap 1000000\n" +
			"  tally asset create --symbol BOND --name 'Bond 2030' --decimals 0 --flags freezable,clawback,restricted",
	}
	symbol := c.Flags().String("symbol", "", "1 to 12 capital letters and digits that no other asset has")
	name := c.Flags().String("name", "", "what it is called, up to 64 bytes")
	decimals := c.Flags().Uint8("decimals", 0, "digits after the point, 0 to 18; fixed for ever")
	limit := c.Flags().String("cap", "0", "the most that may ever exist, as people write it; 0 is no limit")
	flags := c.Flags().StringSlice("flags", nil, "the issuer's controls, of `freezable,clawback,restricted`; left out, none")
	required(c, "symbol", "name", "decimals")
	return sending(c, func(o *offer) ledger.Operation {
		op := &ledger.CreateAsset{Symbol: *symbol, Name: *name, Decimals: *decimals}
		var err error
		switch {
		case !ledger.ValidSymbol(op.Symbol):
			err = fmt.Errorf("--symbol %q: want 1 to %d of A-Z and 0-9", op.Symbol, ledger.MaxSymbolBytes)
		case op.Decimals > ledger.MaxDecimals:
			err = fmt.Errorf("--decimals %d: at most %d", op.Decimals, ledger.MaxDecimals)
		default:
			if op.Cap, err = client.ParseDecimal(*limit, op.Decimals); err != nil {
				err = fmt.Errorf("--cap: %w", err)
			}
		}
		o.fail(fails(exitUsage, err, ""))
		op.Flags, err = parseAssetFlags(*flags)
		o.fail(err)
		if warning := genesis.SymbolWarning(op.Symbol); warning != "" && o.err == nil && !asJSON(c) {
			fmt.Fprintf(c.ErrOrStderr(), "Warning: %s.\n", warning)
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
	m := moneyFlags{}
	m.add(c)
	to := c.Flags().String("to", "", "the `address` that receives; left out, the issuer")
	required(c, "asset", "amount")
	return sending(c, func(o *offer) ledger.Operation {
		recipient := o.party("--to", *to)
		asset, amount := o.money(m)
		return &ledger.Issue{Asset: asset, To: o.orSender(recipient), Amount: amount, Reference: m.reference}
	})
}

func newAssetRedeem() *cobra.Command {
	c := &cobra.Command{
		Use:   "redeem",
		Short: "Take some of an asset out of existence",
		Long: "Destroy an amount of an asset: of the issuer's own balance, or of that of --holder. Only the issuer sends\n" +
			"it (--from), never the holder, who signs it too: with --also-sign where the holder's key is here, and\n" +
			"otherwise by --build and `tally tx sign`.",
		Example: "  tally asset redeem --asset GOLD --amount 5\n" +
			"  tally asset redeem --asset GOLD --amount 5 --holder 0x70997970C51812dc3A010C7d01b50e0d17dc79C8 --build redeem.json\n" +
			"  tally tx sign redeem.json --from 0x70997970C51812dc3A010C7d01b50e0d17dc79C8",
	}
	m := moneyFlags{}
	m.add(c)
	holder := c.Flags().String("holder", "", "the `address` whose balance it is, and which signs too; left out, the issuer's")
	required(c, "asset", "amount")
	return sending(c, func(o *offer) ledger.Operation {
		from := o.party("--holder", *holder)
		asset, amount := o.money(m)
		return &ledger.Redeem{Asset: asset, From: o.orSender(from), Amount: amount, Reference: m.reference}
	})
}

func newAssetPause() *cobra.Command {
	c := newAssetSwitch("pause", "Stop every movement of an asset", func(a crypto.Address) ledger.Operation { return &ledger.PauseAsset{Asset: a} })
	c.Long = "Stop every movement of an asset until `tally asset resume`. Holds of it expire at their time all the same, and\n" +
		"cannot be captured before: resume it in time, or the payer has to make a new hold."
	return c
}

func newAssetResume() *cobra.Command {
	return newAssetSwitch("resume", "End an asset's pause", func(a crypto.Address) ledger.Operation { return &ledger.ResumeAsset{Asset: a} })
}

// newAssetSwitch makes a command whose operation has an asset and nothing else.
func newAssetSwitch(verb, short string, operation func(crypto.Address) ledger.Operation) *cobra.Command {
	return sending(&cobra.Command{Use: verb + " ASSET", Short: short, Example: "  tally asset " + verb + " GOLD"},
		func(o *offer) ledger.Operation { return operation(o.asset(o.arguments[0])) })
}

func newAssetShow() *cobra.Command {
	verbatim := func(name string) (string, error) { return name, nil }
	return showing(&cobra.Command{
		Use: "show SYMBOL|ADDRESS", Short: "Show an asset", Example: "  tally asset show EUR",
	}, verbatim, func(ctx context.Context, node *client.Client, name string) (any, string, error) {
		a, err := findAsset(ctx, node, name)
		if err != nil {
			return nil, "", err
		}
		m, err := node.Metadata(ctx, a.Asset)
		if err != nil {
			return nil, "", err
		}
		return struct {
			*wire.Asset
			Metadata *wire.Metadata `json:"metadata"`
		}{a, m}, assetText(a, m), nil
	})
}

func assetText(a *wire.Asset, m *wire.Metadata) string {
	limit := "none"
	if !a.Cap.IsZero() {
		limit = client.FormatDecimal(a.Cap, a.Decimals)
	}
	text := fmt.Sprintf("symbol    %s\nname      %s\naddress   %s\ndecimals  %d\nissuer    %s\nsupply    %s\ncap       %s\nholds     %d\nstatus    %s\nflags     %s\n",
		a.Symbol, a.Name, a.Asset, a.Decimals, a.Issuer, client.FormatDecimal(a.Supply, a.Decimals), limit, a.Holds, a.Status, cmp.Or(strings.Join(describe.FlagNames(a.Flags), ", "), "none"))
	if m.URI != "" || m.Hash != (crypto.Hash{}) {
		text += fmt.Sprintf("terms     %s\nhash      %s\n", m.URI, m.Hash)
	}
	return text
}

func newAssetList() *cobra.Command {
	return reading(&cobra.Command{
		Use:     "list",
		Short:   "List all assets",
		Example: "  tally asset list --json",
	}, (*client.Client).AllAssets, assetsText)
}

func assetsText(assets []wire.Asset) string {
	var t strings.Builder
	for _, a := range assets {
		fmt.Fprintf(&t, "%-12s %s  %s  supply %s  %s\n", a.Symbol, a.Asset, a.Status, client.FormatDecimal(a.Supply, a.Decimals), a.Name)
	}
	return t.String()
}

// findAsset finds an asset by the symbol or address that the command line gives.
func findAsset(ctx context.Context, node *client.Client, name string) (*wire.Asset, error) {
	text, _ := pasted.Find(name)
	if !ledger.ValidSymbol(text) {
		address, err := pasted.Address(text)
		if err != nil && !strings.HasPrefix(text, "0x") {
			err = fmt.Errorf("asset %q: neither a symbol nor an address", name)
		}
		if err != nil {
			return nil, fails(exitUsage, err, "a symbol is 1 to 12 of A-Z and 0-9; `tally asset list` shows the assets")
		}
		text = address.String()
	}
	return node.Asset(ctx, text)
}

func parseAssetFlags(names []string) (flags uint32, err error) {
	for _, name := range names {
		bit := slices.Index(describe.AssetFlags, name)
		if bit < 0 {
			return 0, fails(exitUsage, fmt.Errorf("--flags: %q is none of %s", name, strings.Join(describe.AssetFlags, ", ")), "")
		}
		flags |= 1 << bit
	}
	return flags, nil
}

func newAssetRetire() *cobra.Command {
	c := newAssetSwitch("retire", "End an asset for ever", func(a crypto.Address) ledger.Operation { return &ledger.RetireAsset{Asset: a} })
	c.Long = "End an asset for ever: nobody can issue it, pay with it, set it aside or change it again. What is outstanding\n" +
		"stays with its holders, who cannot redeem it alone: the issuer sends each redemption and the holder signs it\n" +
		"too (`tally asset redeem --holder`), or the issuer claws it back where the asset has that flag. So redeem first\n" +
		"what you can, and keep the issuer's key. The asset must not be paused, nor have holds."
	return c
}

func newAssetIssuer() *cobra.Command {
	c := &cobra.Command{
		Use:   "issuer ASSET",
		Short: "Hand an asset to another issuer",
		Long: "Make another account the issuer of an asset. Both sign: with --also-sign where the new issuer's\n" +
			"key is here, and otherwise by --build and `tally tx sign`.",
		Example: "  tally asset issuer GOLD --to 0x70997970C51812dc3A010C7d01b50e0d17dc79C8 --build handover.json",
	}
	to := c.Flags().String("to", "", "the `address` of the new issuer")
	required(c, "to")
	return sending(c, func(o *offer) ledger.Operation {
		next := o.address(*to)
		return &ledger.ChangeIssuer{Asset: o.asset(o.arguments[0]), To: next}
	})
}

func newAssetMetadata() *cobra.Command {
	c := &cobra.Command{
		Use:   "metadata ASSET",
		Short: "Say where an asset's terms stand",
		Long: "Set the URI and the hash of an asset's terms, in place of those before. The ledger fetches nothing;\n" +
			"whoever reads the document compares the hash. `tally asset show` shows both.",
		Example: "  tally asset metadata GOLD --uri https://example.org/gold.pdf --hash 0x9ff867f6592aa9d6d039e7aad6bd71f1659720cbc4dd9eae1554f6eab490098b\n" +
			"  tally asset metadata GOLD --none",
	}
	uri := c.Flags().String("uri", "", "up to 256 bytes of text")
	hash := c.Flags().String("hash", "", "0x and 64 hex digits: the hash of the document, by the function you choose")
	none := c.Flags().Bool("none", false, "take the metadata away")
	return sending(c, func(o *offer) ledger.Operation {
		op := &ledger.SetMetadata{URI: *uri}
		if *hash != "" {
			var err error
			if op.Hash, err = pasted.Hash(*hash); err != nil {
				o.fail(fails(exitUsage, fmt.Errorf("--hash: %w", err), ""))
			}
		}
		if *none != (op.URI == "" && op.Hash == crypto.Hash{}) {
			o.fail(fails(exitUsage, errors.New("give --uri or --hash, or --none alone"), ""))
		}
		op.Asset = o.asset(o.arguments[0])
		return op
	})
}

func holderCommand(verb, short string) *cobra.Command {
	return &cobra.Command{
		Use: verb + " ASSET ACCOUNT", Short: short, Example: "  tally asset " + verb + " GOLD 0x70997970C51812dc3A010C7d01b50e0d17dc79C8",
	}
}

func (o *offer) holder() (asset, account crypto.Address) {
	account = o.address(o.arguments[1])
	return o.asset(o.arguments[0]), account
}

// reasoned is sending with --reference, for what somebody may have to answer for.
func reasoned(c *cobra.Command, make func(o *offer, reference string) ledger.Operation) *cobra.Command {
	reference := c.Flags().String("reference", "", "up to 35 bytes of text: why; visible to everybody")
	return sending(c, func(o *offer) ledger.Operation { return make(o, *reference) })
}

func newAssetFreezeBalance() *cobra.Command {
	c := &cobra.Command{
		Use:     "freeze-balance ASSET ACCOUNT",
		Short:   "Set how much of a freezable asset an account must keep",
		Example: "  tally asset freeze-balance GOLD 0x70997970C51812dc3A010C7d01b50e0d17dc79C8 --amount 5 --reference case-17",
	}
	amount := c.Flags().String("amount", "", "how much must stay available, in place of what was said before; 0 for nothing")
	required(c, "amount")
	return reasoned(c, func(o *offer, reference string) ledger.Operation {
		account := o.address(o.arguments[1])
		asset, amount := o.money(moneyFlags{asset: o.arguments[0], amount: *amount})
		return &ledger.FreezeBalance{Asset: asset, Account: account, Amount: amount, Reference: reference}
	})
}

func newAssetClawback() *cobra.Command {
	c := &cobra.Command{
		Use:     "clawback",
		Short:   "Take an amount of an asset from an account",
		Long:    "Move an amount of an asset with the flag clawback from an account to another, whatever is frozen.",
		Example: "  tally asset clawback --asset GOLD --amount 5 --holder 0x70997970C51812dc3A010C7d01b50e0d17dc79C8 --reason 3 --reference 'order 17'",
	}
	m := moneyFlags{}
	m.add(c)
	holder := c.Flags().String("holder", "", "the `address` whose balance it is")
	to := c.Flags().String("to", "", "the `address` that receives; left out, the issuer")
	reason := c.Flags().Uint16("reason", 0, fmt.Sprintf("what for: 1 to %d, of a list that you keep", math.MaxUint16))
	required(c, "asset", "amount", "holder", "reason")
	return sending(c, func(o *offer) ledger.Operation {
		from, recipient := o.address(*holder), o.party("--to", *to)
		asset, amount := o.money(m)
		return &ledger.Clawback{Asset: asset, From: from, To: o.orSender(recipient), Amount: amount, Reason: *reason, Reference: m.reference}
	})
}

func newAssetHolder() *cobra.Command {
	c := &cobra.Command{
		Use:     "holder ASSET ACCOUNT",
		Short:   "Show whether an issuer has approved or frozen an account",
		Example: "  tally asset holder GOLD 0x70997970C51812dc3A010C7d01b50e0d17dc79C8",
	}
	f := nodeFlags{}
	f.add(c)
	return running(c, func(c *cobra.Command, arguments []string) error {
		account, err := parseAddress(arguments[1])
		if err != nil {
			return err
		}
		return f.with(c.Context(), func(ctx context.Context, node *client.Client) error {
			asset, err := findAsset(ctx, node, arguments[0])
			if err != nil {
				return err
			}
			h, err := node.Holder(ctx, asset.Asset, account)
			if err != nil {
				return err
			}
			return show(c, h, holderText(h, asset))
		})
	})
}

// holderText says what an issuer has said of an account, where the asset's flags
// let it say anything.
func holderText(h *wire.Holder, a *wire.Asset) string {
	approved, frozen := yesNo(h.Approved), yesNo(h.Frozen)
	switch {
	case a.Flags&ledger.FlagRestricted == 0:
		approved = "not needed: the asset is not restricted"
	case h.Account == a.Issuer && !h.Approved:
		approved = "not needed: it is the issuer"
	}
	if a.Flags&ledger.FlagFreezable == 0 {
		frozen = "no: the asset is not freezable"
	}
	return fmt.Sprintf("account    %s\napproved   %s\nfrozen     %s\nmust keep  %s\n", h.Account, approved, frozen, money(h.FrozenAmount, a))
}

func yesNo(yes bool) string {
	if yes {
		return "yes"
	}
	return "no"
}
