package main

import (
	"context"

	"github.com/spf13/cobra"

	"github.com/tallystick/tallystick/client"
	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/ledger"
)

func newTransfer() *cobra.Command {
	c := &cobra.Command{
		Use:   "transfer",
		Short: "Send a payment",
		Long: "Transfer an amount of an asset from the sender's account to another account. For several legs or signers, use `tally tx build`.\n\n" +
			"With --owner, the amount comes from an account that has granted the sender an allowance. " +
			"To collect a direct debit, pass the debtor as --owner and your own account as --to.",
		Example: "  tally transfer --to 0x70997970C51812dc3A010C7d01b50e0d17dc79C8 --asset USD --amount 12.34\n" +
			"  tally transfer --from 0xf39Fd6e51aad88F6F4ce6aB8827279cffFb92266 " +
			"--to 0x70997970C51812dc3A010C7d01b50e0d17dc79C8 --asset USD --amount 5 --reference invoice-17 --yes\n" +
			"  tally transfer --owner 0xf39Fd6e51aad88F6F4ce6aB8827279cffFb92266 --to 0x70997970C51812dc3A010C7d01b50e0d17dc79C8 --asset USD --amount 42.50",
	}
	to := c.Flags().String("to", "", "recipient's `ADDRESS`")
	m := addMoneyFlags(c)
	owner := addOwnerFlag(c, "pay from the account at `ADDRESS`")
	required(c, "to")
	return sendCommand(c, func(o *operationBuilder) ledger.Operation {
		leg := ledger.Leg{To: o.address(*to), Reference: m.reference}
		leg.Asset, leg.Amount = o.money(m.asset, m.amount)
		if leg.From = o.owner(owner); !leg.From.IsZero() {
			return &ledger.TransferFrom{Legs: []ledger.Leg{leg}}
		}
		leg.From = o.from.Address
		return &ledger.Transfer{Legs: []ledger.Leg{leg}}
	})
}

// required marks flags as mandatory.
func required(c *cobra.Command, names ...string) {
	for _, name := range names {
		if err := c.MarkFlagRequired(name); err != nil {
			panic("tally: " + err.Error())
		}
	}
}

const referenceUsage = "public `TEXT` of up to 35 bytes for the recipient's records, such as an invoice number"

// moneyFlags specify an asset, an amount and a reference.
type moneyFlags struct {
	asset, amount, reference string
}

func addMoneyFlags(c *cobra.Command) *moneyFlags {
	m := &moneyFlags{}
	c.Flags().StringVar(&m.asset, "asset", "", "symbol or address of the `ASSET`")
	c.Flags().StringVar(&m.amount, "amount", "", "decimal `AMOUNT`, such as 12.34")
	c.Flags().StringVar(&m.reference, "reference", "", referenceUsage)
	required(c, "asset", "amount")
	return m
}

// parseMoney looks up the asset and converts the amount to the asset's smallest unit.
func parseMoney(ctx context.Context, node *client.Client, name, decimal string) (crypto.Address, ledger.Amount, error) {
	asset, err := findAsset(ctx, node, name)
	if err != nil {
		return crypto.Address{}, ledger.Amount{}, err
	}
	amount, err := client.ParseDecimal(decimal, asset.Decimals)
	return asset.Asset, amount, exitError(exitUsage, err, "")
}
