package main

import (
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/spf13/cobra"

	"github.com/tallystick/tallystick/client"
	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/ledger"
)

func newAllowance() *cobra.Command {
	return group("allowance", "Let another account act for yours within limits",
		newAllowanceGrant(), newAllowanceRevoke(), newAllowanceList(), newAllowanceShow())
}

const purposeNames = "pay, issue, admit, redeem, approve, freeze or unfreeze"

// rightFlags identify one of an owner's allowances.
type rightFlags struct {
	*bookFlag
	spender, purpose, asset string
}

func addRightFlags(c *cobra.Command) *rightFlags {
	f := &rightFlags{bookFlag: addBookFlag(c)}
	c.Flags().StringVar(&f.spender, "spender", "", "`ACCOUNT` that uses the allowance")
	c.Flags().StringVar(&f.purpose, "purpose", string(ledger.PurposePay), "`PURPOSE` of the allowance: "+purposeNames)
	c.Flags().StringVar(&f.asset, "asset", "", "symbol or address of the `ASSET`; required unless the purpose is admit")
	return f
}

// parse checks the flags, and returns the spender and the purpose. The caller looks up the asset.
func (f *rightFlags) parse() (id ledger.AllowanceID, err error) {
	switch id.Purpose = ledger.Purpose(f.purpose); {
	case !slices.Contains(ledger.Purposes(), id.Purpose):
		err = fmt.Errorf("--purpose %q: must be %s", f.purpose, purposeNames)
	case id.Purpose == ledger.PurposeAdmit && f.asset != "":
		err = errors.New("--asset cannot be combined with --purpose admit")
	case id.Purpose != ledger.PurposeAdmit && f.asset == "":
		err = fmt.Errorf("--asset is required for an allowance to %s", id.Purpose)
	}
	if err != nil {
		return id, exitError(exitUsage, err, "")
	}
	id.Spender, err = f.account("--spender", f.spender)
	return id, err
}

// grantFlags are the flags of allowance grant.
type grantFlags struct {
	*rightFlags
	amount, period, expiry string
	expiresIn              secondsFlag
	payees                 []string
	anyPayee               bool
}

func newAllowanceGrant() *cobra.Command {
	c := &cobra.Command{
		Use:   "grant",
		Short: "Grant or change an allowance",
		Long: "Let another account, the spender, act for the sender within limits. The spender can pay " +
			"from the sender's balance, issue the sender's asset, or admit new accounts for the sender's member. " +
			"It then adds --owner to `tally transfer`, `tally pay`, `tally asset issue` or `tally account admit`.\n\n" +
			"From protocol 5, an issuer can also delegate the purposes redeem, approve (which includes revoking), freeze and unfreeze. " +
			"The spender then runs the issuer's own commands, such as `tally asset approve`, without --owner.\n\n" +
			"An amount, an expiry, and either --payee or --any-payee are required. " +
			"A grant replaces the allowance for the same spender, purpose and asset. " +
			"If that allowance is periodic, the amount spent in its current period still counts.",
		Example: "  tally allowance grant --spender 0x7099… --asset USD --amount 50 --period month --payee 0x7099… --expires-in 365d\n" +
			"  tally allowance grant --spender 0x3C44… --purpose issue --asset USD --amount 10000 --period 24h --any-payee --expiry 2030-12-31\n" +
			"  tally allowance grant --spender 0x90F7… --purpose admit --amount 500 --any-payee --expires-in 90d\n" +
			"  tally allowance grant --spender 0x90F7… --purpose freeze --asset USD --amount 20 --period 24h --any-payee --expires-in 90d",
	}
	f := &grantFlags{rightFlags: addRightFlags(c)}
	flags := c.Flags()
	flags.StringVar(&f.amount, "amount", "", "decimal `AMOUNT` for each period, or in total; "+
		"a number of operations if the purpose is admit, approve, freeze or unfreeze")
	flags.StringVar(&f.period, "period", "", "`PERIOD` after which the amount renews: "+
		"a duration such as 24h or 7d, or month for each calendar month (UTC); if omitted, the amount never renews")
	flags.StringArrayVar(&f.payees, "payee", nil, fmt.Sprintf("`ACCOUNT` that the spender may pay, issue to or otherwise act on; "+
		"can be repeated for up to %d accounts", ledger.MaxPayees))
	flags.BoolVar(&f.anyPayee, "any-payee", false, "let the spender choose any account, including itself, instead of --payee")
	addExpiryFlags(c, "allowance", &f.expiresIn, &f.expiry)
	required(c, "spender", "amount")
	return sendCommand(c, f.grant)
}

func (f *grantFlags) grant(o *operationBuilder) ledger.Operation {
	id, err := f.parse()
	o.fail(err)
	op := &ledger.GrantAllowance{Spender: id.Spender, Purpose: id.Purpose, AnyPayee: f.anyPayee}
	op.Payees, err = f.parsePayees()
	o.fail(err)
	op.Period, op.Monthly, err = parsePeriod(f.period)
	o.fail(err)
	op.Expiry, err = expiry(time.Duration(f.expiresIn), f.expiry)
	o.fail(err)
	if !op.Purpose.Counts() {
		op.Asset, op.Amount = o.money(f.asset, f.amount)
	} else if op.Amount, err = client.ParseDecimal(f.amount, 0); err != nil {
		o.fail(exitError(exitUsage, fmt.Errorf("--amount %q: must be a whole number of operations", f.amount), ""))
	} else if op.Purpose != ledger.PurposeAdmit {
		op.Asset = o.asset(f.asset)
	}
	if op.Amount.IsZero() {
		o.fail(exitError(exitUsage, errors.New("--amount must be positive"), "to end an allowance, use `tally allowance revoke`"))
	}
	return op
}

// parsePayees returns the payees in ascending order, or nil for --any-payee.
func (f *grantFlags) parsePayees() (payees []crypto.Address, err error) {
	if f.anyPayee == (len(f.payees) > 0) {
		return nil, exitError(exitUsage, errors.New("give either --payee or --any-payee"), "with --any-payee, the spender can also choose itself")
	}
	payees, err = tryMapItems(f.payees, func(text string) (crypto.Address, error) { return f.account("--payee", text) })
	if err != nil {
		return nil, err
	}
	slices.SortFunc(payees, crypto.Address.Compare)
	if payees = slices.Compact(payees); len(payees) > ledger.MaxPayees {
		return nil, exitError(exitUsage, fmt.Errorf("--payee names %d accounts, but the limit is %d", len(payees), ledger.MaxPayees), "")
	}
	return payees, nil
}

// parsePeriod parses --period, which is "" if the flag is omitted.
func parsePeriod(text string) (seconds uint64, monthly bool, err error) {
	if text == "" || text == "month" {
		return 0, text != "", nil
	}
	var period secondsFlag
	if err = period.Set(text); isAmbiguousPeriod(err) {
		return 0, false, exitError(exitUsage, fmt.Errorf("--period %q: %w", text, err), "use month for each calendar month")
	}
	if err != nil || period.seconds() < ledger.MinAllowancePeriod || period.seconds() > ledger.MaxAllowancePeriod {
		return 0, false, exitError(exitUsage, fmt.Errorf("--period %q: must be month, or a duration from 60s to 366d in whole seconds", text), "")
	}
	return period.seconds(), false, nil
}

func newAllowanceRevoke() *cobra.Command {
	c := &cobra.Command{
		Use:   "revoke",
		Short: "Revoke one allowance, or all of them",
		Long: "Revoke an allowance that the sender has granted, or all of them with --all. " +
			"This also works while the asset is paused. " +
			"The spender can use the allowance until the revocation is committed.\n\n" +
			"If the owner's keys were replaced, pass its address with --from and its keys with --also-sign.",
		Example: "  tally allowance revoke --spender 0x7099… --asset USD\n" +
			"  tally allowance revoke --spender 0x90F7… --purpose admit\n  tally allowance revoke --all",
	}
	f := addRightFlags(c)
	all := c.Flags().Bool("all", false, "revoke every allowance that the sender has granted")
	for _, name := range []string{"spender", "purpose", "asset"} {
		c.MarkFlagsMutuallyExclusive("all", name)
	}
	return sendCommand(c, func(o *operationBuilder) ledger.Operation {
		if *all {
			return &ledger.RevokeAllAllowances{}
		}
		if f.spender == "" {
			o.fail(exitError(exitUsage, errors.New("give either --spender or --all"), ""))
		}
		id, err := f.parse()
		o.fail(err)
		if id.Purpose != ledger.PurposeAdmit {
			id.Asset = o.asset(f.asset)
		}
		return &ledger.RevokeAllowance{Spender: id.Spender, Purpose: id.Purpose, Asset: id.Asset}
	})
}

// ownerFlag is the --owner flag of a command that can use an allowance. It is "" if the flag is omitted.
type ownerFlag string

// addOwnerFlag adds --owner. action completes the flag's description.
func addOwnerFlag(c *cobra.Command, action string) *ownerFlag {
	return (*ownerFlag)(c.Flags().String("owner", "", action+", under the allowance that it granted to the sender"))
}

// parse returns the owner, or zero if the flag is omitted.
func (f ownerFlag) parse(sender crypto.Address) (crypto.Address, error) {
	if f == "" {
		return crypto.Address{}, nil
	}
	owner, err := parseAddress(string(f))
	switch {
	case err != nil:
	case owner.IsZero():
		err = exitError(exitUsage, errors.New("--owner is the zero address"), "give the account that granted the allowance")
	case owner == sender:
		err = exitError(exitUsage, errors.New("--owner is the sender"), "pass the spender's key with --from, or omit --owner to act without an allowance")
	}
	return owner, err
}

// owner is like ownerFlag.parse for the command's sender.
func (o *operationBuilder) owner(f *ownerFlag) (owner crypto.Address) {
	if o.connected() {
		owner, o.err = f.parse(o.from.Address)
	}
	return owner
}
