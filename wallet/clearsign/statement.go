package clearsign

import (
	"cmp"
	"fmt"
	"math"
	"slices"
	"strings"
	"time"

	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/internal/safetext"
	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/rpc/wire"
)

// Statement describes everything that a signature on body covers, and its effects.
func (d Describer) Statement(network *ledger.Network, body *ledger.Body, now time.Time) string {
	// Collect the assets that the text mentions, to list their details at the end of the statement.
	var assets []crypto.Address
	find := d.findAsset
	d.findAsset = func(address crypto.Address) *wire.Asset {
		if !slices.Contains(assets, address) {
			assets = append(assets, address)
		}
		return find(address)
	}
	var t strings.Builder
	fmt.Fprintf(&t, "network     %s (chain %d)\nsender      %s, nonce %d\nvalid until %s\n",
		network.ID, network.ChainID, body.Sender, body.Nonce, ExpiryText(body.ValidUntil, now))
	if body.Memo != "" {
		fmt.Fprintf(&t, "memo        %s (public)\n", safetext.Quote(body.Memo))
	}
	t.WriteString(d.Operation(body.Sender, body.Op) + d.totals(body) + d.exposure(body, now) + d.warnings(body.Op) + d.depositNotes(body))
	for _, address := range assets {
		if a := find(address); a != nil {
			fmt.Fprintf(&t, "asset       %s is %s, %s, with %d decimals, issued by %s\n", a.Symbol, address, safetext.Quote(a.Name), a.Decimals, a.Issuer)
		} else {
			fmt.Fprintf(&t, "unknown     asset %s: its name and decimals are unavailable, so amounts are in its smallest unit\n", address)
		}
	}
	for _, sentence := range d.Permanent(body.Op) {
		t.WriteString("permanent   " + sentence + "\n")
	}
	return t.String()
}

// ExpiryText formats a validUntil in UTC and in now's time zone.
func ExpiryText(until ledger.UnixTime, now time.Time) string {
	if until == 0 {
		return "no expiry: the transaction can be included at any time until its nonce is spent"
	}
	if until > math.MaxInt32<<8 {
		return fmt.Sprintf("Unix time %d, which in practice means no expiry", until)
	}
	t := time.Unix(int64(until), 0)
	text := t.UTC().Format("2006-01-02 15:04:05 UTC")
	if local := t.In(now.Location()); local.Format("-0700") != "+0000" {
		text = local.Format("2006-01-02 15:04:05 -0700") + " (" + text + ")"
	}
	if left := t.Sub(now); left >= 0 {
		return text + ", in " + RoundDuration(left)
	}
	return text + ", which has passed"
}

// RoundDuration rounds d to the largest unit that fits into it at least twice, such as "3 days".
func RoundDuration(d time.Duration) string {
	for _, unit := range []struct {
		name   string
		length time.Duration
	}{{"days", 24 * time.Hour}, {"hours", time.Hour}, {"minutes", time.Minute}} {
		if d >= 2*unit.length {
			return fmt.Sprintf("%d %s", int64((d+unit.length/2)/unit.length), unit.name)
		}
	}
	return fmt.Sprintf("%d seconds", int64(d/time.Second))
}

// totals lists how much each authorising account pays and receives, if there are several legs.
func (d Describer) totals(body *ledger.Body) string {
	var legs []ledger.Leg
	switch o := body.Op.(type) {
	case *ledger.Transfer:
		legs = o.Legs
	case *ledger.Settle:
		legs = o.Legs
	case *ledger.TransferFrom:
		return d.ownerTotals(o.Legs)
	}
	if len(legs) < 2 {
		return ""
	}
	var t strings.Builder
	for _, account := range body.Authorisers() {
		pays := d.total(legs, func(l ledger.Leg) bool { return l.From == account && l.To != account })
		receives := d.total(legs, func(l ledger.Leg) bool { return l.To == account && l.From != account })
		fmt.Fprintf(&t, "total       %s pays %s and receives %s\n", account, pays, receives)
	}
	return t.String()
}

// total sums the matching legs by asset, in order of first appearance.
func (d Describer) total(legs []ledger.Leg, matches func(ledger.Leg) bool) string {
	type sum struct {
		asset    crypto.Address
		amount   ledger.Amount
		overflow bool
	}
	var sums []sum
	for _, l := range legs {
		if !matches(l) {
			continue
		}
		i := slices.IndexFunc(sums, func(s sum) bool { return s.asset == l.Asset })
		if i < 0 {
			i, sums = len(sums), append(sums, sum{asset: l.Asset})
		}
		added, ok := sums[i].amount.Add(l.Amount)
		sums[i].amount, sums[i].overflow = added, sums[i].overflow || !ok
	}
	texts := make([]string, len(sums))
	for i, s := range sums {
		texts[i] = d.Money(s.amount, s.asset)
		if s.overflow {
			texts[i] = "more than the maximum amount of " + d.asset(s.asset)
		}
	}
	return cmp.Or(strings.Join(texts, " and "), "nothing")
}

// warnings describes how pausing or retiring an asset, or recovering an admin account, affects other accounts.
func (d Describer) warnings(op ledger.Operation) (text string) {
	switch o := op.(type) {
	case *ledger.PauseAsset:
		return d.pauseWarning(o.Asset)
	case *ledger.RetireAsset:
		return d.retireWarning(o.Asset)
	case *ledger.Propose:
		for _, action := range o.Actions {
			if pause, ok := action.(*ledger.PauseAssetAction); ok {
				text += d.pauseWarning(pause.Asset)
			}
		}
	case *ledger.ProposeRecovery:
		return d.recoveryWarning(o.Member)
	case *ledger.CastVote:
		if p := d.FindProposal(ledger.ProposalID(o.Proposal)); o.Choice == ledger.ChoiceYes && p != nil && len(p.Actions) > 0 {
			if recovery, ok := p.Actions[0].(*ledger.RecoverAdminAction); ok { // always the only action
				return d.recoveryWarning(recovery.Member)
			}
		}
	}
	return text
}

func (d Describer) recoveryWarning(member crypto.Address) string {
	return "recovery    the new keys take control of the member " + d.Member(member) + ",\n" +
		"            including its funds, assets and vote, and the allowances that it granted end:\n" +
		"            confirm the new keys with the member through a channel that you trust\n" + d.RecoveryChoices(member)
}

func (d Describer) pauseWarning(address crypto.Address) string {
	count := ""
	if a := d.findAsset(address); a != nil && a.Holds > 0 {
		count = fmt.Sprintf(" (%d open)", a.Holds)
	}
	return "holds       while the asset is paused, its holds" + count + " cannot be captured, but still expire:\n" +
		"            resume the asset before they expire, or the payers must create new holds\n"
}

func (d Describer) retireWarning(address crypto.Address) string {
	const permanent = "            the asset can never again be issued, frozen or handed to another issuer\n"
	outstanding, clawback := "balances remain with their holders", ""
	if a := d.findAsset(address); a != nil && !a.Partial {
		if a.Supply.IsZero() {
			return "outstanding nothing\n"
		}
		outstanding = d.Money(a.Supply, address) + ", including the issuer's balance"
		if own := d.available(a.Issuer, a.Asset); own != nil && *own == a.Supply {
			return "outstanding " + d.Money(*own, address) + ", all of it with the issuer, who can still redeem it\n" + permanent
		} else if own != nil {
			if others, ok := a.Supply.Sub(*own); ok {
				outstanding = fmt.Sprintf("%s with holders, and %s with the issuer", d.Money(others, address), d.Money(*own, address))
			}
		}
		if a.Flags&ledger.FlagClawback != 0 {
			clawback = ", unless the issuer claws the balance back"
		}
	}
	return "outstanding " + outstanding + "\n" +
		"            holders can no longer transfer the asset or redeem it alone: the issuer must send\n" +
		"            each redemption and the holder must sign it" + clawback + "\n" + permanent
}
