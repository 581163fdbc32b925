package clearsign

import (
	"context"
	"fmt"

	"github.com/tallystick/tallystick/client"
	"github.com/tallystick/tallystick/client/describe"
	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/internal/safetext"
	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/rpc/wire"
)

// ConversionNote qualifies the totals of a payment in a deposit asset.
const ConversionNote = "a payee that has chosen another bank receives the same amount in that bank's deposit asset"

// readChoices returns an account's choices of deposit assets. There are none before ledger.ProtocolDeposits.
func readChoices(ctx context.Context, node *client.Client, account crypto.Address) ([]wire.DepositChoice, error) {
	params, err := node.Params(ctx)
	if err != nil || params.Protocol < ledger.ProtocolDeposits {
		return nil, err
	}
	return node.DepositChoices(ctx, account)
}

// IsDeposit reports whether an asset is known to be a deposit asset.
func (d Describer) IsDeposit(asset crypto.Address) bool {
	a := d.findAsset(asset)
	return a != nil && a.Flags&ledger.FlagDeposit != 0
}

// Choices returns an account's current choices of deposit assets. Offline returns none.
func (d Describer) Choices(account crypto.Address) ([]wire.DepositChoice, error) {
	return d.findChoices(account)
}

// ChoiceLines describes each of an account's current choices.
func (d Describer) ChoiceLines(account crypto.Address) (lines []string, err error) {
	choices, err := d.Choices(account)
	for _, choice := range choices {
		lines = append(lines, d.Choice(choice))
	}
	return lines, err
}

// Choice describes a choice, and names the member that receives the account's money.
func (d Describer) Choice(c wire.DepositChoice) string {
	return fmt.Sprintf("payments that settle in %s arrive as %s, of %s", d.asset(c.ReserveAsset), d.asset(c.Asset), d.bank(c.Asset))
}

// bank names the member of a deposit asset.
func (d Describer) bank(asset crypto.Address) string {
	if deposit := d.findDeposit(asset); deposit != nil {
		return fmt.Sprintf("the member %s (%s)", deposit.Member, safetext.Quote(deposit.MemberName))
	}
	return "an unknown member"
}

// choiceWarning says which bank a choice selects, and what it changes.
func (d Describer) choiceWarning(sender, asset crypto.Address) string {
	if !d.IsDeposit(asset) || d.findDeposit(asset) == nil {
		return "bank        unknown: check which member the asset belongs to with `tally asset show`\n"
	}
	choice := wire.DepositChoice{ReserveAsset: d.findDeposit(asset).ReserveAsset, Asset: asset}
	text := "bank        " + d.Choice(choice) + "\n"
	current, err := d.Choices(sender)
	if err != nil {
		text += "replaces    the sender's current choice for this reserve asset, if there is one\n"
	}
	for _, old := range current {
		if old.ReserveAsset == choice.ReserveAsset && old != choice {
			text += fmt.Sprintf("replaces    the choice of %s, of %s; that balance moves only if the sender pays itself\n",
				d.asset(old.Asset), d.bank(old.Asset))
		}
	}
	return text
}

// depositNotes returns the lines of a statement that explain choosing or paying a deposit asset.
func (d Describer) depositNotes(body *ledger.Body) string {
	if choice, ok := body.Op.(*ledger.ChooseDeposit); ok {
		return d.choiceWarning(body.Sender, choice.Asset)
	}
	if !d.PaysDeposits(body.Op) {
		return ""
	}
	return "deposits    " + ConversionNote + "\n"
}

// PaysDeposits reports whether op is known to pay or reserve a deposit asset.
func (d Describer) PaysDeposits(op ledger.Operation) bool {
	for _, leg := range describe.Outflows(op) {
		if d.IsDeposit(leg.Asset) {
			return true
		}
	}
	return false
}

// RecoveryChoices lists the choices that a recovery of a member's admin account does not reset.
func (d Describer) RecoveryChoices(member crypto.Address) (text string) {
	lines, err := d.ChoiceLines(member)
	if err != nil {
		return fmt.Sprintf("choice      it is unknown whether the account has chosen a bank, which a recovery keeps: %v\n", err)
	}
	for _, line := range lines {
		text += "choice      kept after the recovery: " + line + "\n"
	}
	return text
}
