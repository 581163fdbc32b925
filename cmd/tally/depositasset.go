package main

import (
	"errors"
	"fmt"
	"strings"

	"github.com/spf13/cobra"

	"github.com/tallystick/tallystick/client"
	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/internal/safetext"
	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/rpc/wire"
	"github.com/tallystick/tallystick/wallet/clearsign"
	"github.com/tallystick/tallystick/wallet/consequence"
	"github.com/tallystick/tallystick/wallet/txfile"
)

// createDeposit builds the operation of `tally asset create --deposit-of`. Its member is the sender's sponsor.
func (o *operationBuilder) createDeposit(symbol, name, reserveAsset string) ledger.Operation {
	op := &ledger.CreateDeposit{Symbol: symbol, Name: name, ReserveAsset: o.asset(reserveAsset)}
	if o.connected() {
		o.fail(requireProtocol(o.ctx, o.node, op))
	}
	if !o.connected() {
		return op
	}
	switch issuer, err := o.node.AccountInfo(o.ctx, o.from.Address, nil); {
	case err != nil:
		o.fail(err)
	case issuer.Member == nil:
		o.fail(&failure{code: exitRefused, name: ledger.CodeNotOwnAccount.String(), hint: depositIssuerHint,
			err: fmt.Errorf("no member sponsors %s, so it cannot issue a deposit asset", o.from.Address)})
	default:
		op.Member = *issuer.Member
	}
	return op
}

const depositIssuerHint = "admit a new account for the bank with `tally account admit`, and pass its key with --from"

func newAccountChooseDeposit() *cobra.Command {
	return sendCommand(&cobra.Command{
		Use:   "choose-deposit ASSET",
		Short: "Choose the bank that receives the sender's payments",
		Long: "Choose the deposit asset that the sender receives when it is paid in any deposit asset with the same reserve asset. " +
			"The asset's issuer must have approved the sender. The choice replaces the earlier one for that reserve asset. " +
			"To move an existing balance to the new bank, pay it to yourself afterwards.\n\n" +
			"With --build, the sender's account need not exist yet. The customer signs the file with `tally tx sign`, " +
			"or signs the output of `tally tx show --typed-data` in a wallet. " +
			"The bank sends the file once it has admitted and approved the account. " +
			"A choice must expire, within maxMultiPartyLifetime. It needs protocol 5.",
		Example: "  tally account choose-deposit USDA\n" +
			"  tally account choose-deposit USDA --from 0x7099… --valid-for 24h --build choice.json",
	}, func(o *operationBuilder) ledger.Operation {
		op := &ledger.ChooseDeposit{Asset: o.asset(o.arguments[0])}
		if o.connected() {
			o.fail(requireProtocol(o.ctx, o.node, op))
		}
		if o.flags.validFor == 0 {
			o.fail(exitError(exitUsage, errors.New("--valid-for 0: a choice must expire"), "give a duration, such as 24h"))
		}
		if o.connected() { // a simulation would not get this far if the account does not exist yet
			_, err := o.node.DepositAsset(o.ctx, op.Asset)
			if isNotFound(err) {
				err = client.Rejected(ledger.CodeNotDeposit)
			}
			o.fail(err)
		}
		return op
	})
}

func isNotFound(err error) bool {
	e, ok := errors.AsType[*client.Error](err)
	return ok && e.Name == client.NameNotFound
}

// isOnboarding reports whether key signs the choice of its own account, which the bank will create before it sends the file.
func isOnboarding(body *ledger.Body, progress *txfile.Progress, key crypto.Address) bool {
	return body.Op.Kind() == ledger.KindChooseDeposit && key == body.Sender && !progress.Exists(key) && len(progress.Unchecked()) == 0
}

// awaitsAdmission reports whether a draft is a choice that is rejected only because the bank has not created the account yet.
func awaitsAdmission(body *ledger.Body, rejection *client.Error) bool {
	return body.Op.Kind() == ledger.KindChooseDeposit && rejection != nil && rejection.LedgerCode == ledger.CodeUnknownSender
}

// hiddenText replaces an amount that the node does not show to a bound API key.
const hiddenText = "hidden"

// depositText returns the lines that `tally asset show` adds for a deposit asset.
func depositText(d *wire.Deposit, reserveAsset *wire.Asset) string {
	var t strings.Builder
	fmt.Fprintf(&t, "\nmember         %s (%s)\nreserve asset  %s (%s)\n", d.Member, safetext.Quote(d.MemberName), reserveAsset.Symbol, d.ReserveAsset)
	reserve, committed, uncommitted := hiddenText, hiddenText, hiddenText
	if p := d.Position; p != nil {
		format := func(a ledger.Amount) string { return client.FormatDecimal(a, reserveAsset.Decimals) }
		reserve, committed, uncommitted = format(p.Reserve), format(p.Committed), format(p.Uncommitted)
	}
	fmt.Fprintf(&t, "reserve        %s\ncommitted      %s\nuncommitted    %s\n", reserve, committed, uncommitted)
	return t.String()
}

// warnOfKeptChoices shows an account's choices after its keys have changed, because the old keys could still choose
// after the check that preceded the signature.
func warnOfKeptChoices(c *cobra.Command, d clearsign.Describer, r *wire.Receipt) {
	if r.Kind != ledger.KindSetKeys.String() {
		return
	}
	if text := consequence.KeptChoices(d, r.Sender); text != "" {
		warn(c, "%s", text)
	}
}
