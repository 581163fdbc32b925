package clearsign

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/holiman/uint256"

	"github.com/tallystick/tallystick/client/describe"
	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/ledger"
)

// AllowanceTerms describes every bound of an allowance, without its owner and spender.
func (d Describer) AllowanceTerms(t *ledger.AllowanceTerms) string {
	return d.render(describe.Describer{Names: names(d)}.AllowanceTerms(t), false)
}

// Quantity formats an amount of an allowance: money, or a number of accounts or operations.
func (d Describer) Quantity(purpose ledger.Purpose, amount ledger.Amount, asset crypto.Address) string {
	switch {
	case purpose == ledger.PurposeAdmit:
		return describe.Accounts(amount)
	case purpose.Counts():
		return describe.Operations(amount)
	}
	return d.Money(amount, asset)
}

// exposure says what the owner risks by granting an allowance. It returns "" for other operations.
func (d Describer) exposure(body *ledger.Body, now time.Time) string {
	var terms ledger.AllowanceTerms
	switch o := body.Op.(type) {
	case *ledger.GrantAllowance:
		terms = ledger.AllowanceTerms(*o)
	case *ledger.Approve:
		terms = ledger.AllowanceTerms{Spender: o.Spender, Purpose: ledger.PurposePay, Asset: o.Asset, Amount: o.Amount, AnyPayee: true}
	}
	if terms.Amount.IsZero() {
		return ""
	}
	text := fmt.Sprintf("total       without another signature from the owner, the spender can use at most %s\n", d.lifetimeLimit(&terms, now))
	switch {
	case terms.AnyPayee && terms.Purpose == ledger.PurposeAdmit:
		text += "any payee   the spender can admit any new account, and the owner's member sponsors it\n"
	case terms.AnyPayee && terms.Purpose == ledger.PurposeRedeem:
		text += "any payee   the spender can redeem from any holder that also signs the redemption\n"
	case terms.AnyPayee && terms.Purpose.Delegated():
		text += "any payee   the spender chooses the accounts, which can include itself and the issuer's other spenders\n"
	case terms.AnyPayee:
		text += "any payee   the spender chooses who receives the funds, and can choose itself\n"
	}
	if found := d.findAllowance(ledger.AllowanceID{Owner: body.Sender, Spender: terms.Spender, Purpose: terms.Purpose, Asset: terms.Asset}); found != nil {
		old := found.Record()
		return text + fmt.Sprintf("replaces    the current allowance to %s; already used: %s\n",
			d.AllowanceTerms(&old.AllowanceTerms), d.Quantity(old.Purpose, old.Spent, old.Asset))
	}
	return text + "replaces    the owner's current allowance for this spender, purpose and asset, if there is one\n"
}

// lifetimeLimit formats the most that a spender can use from now until the allowance expires.
func (d Describer) lifetimeLimit(t *ledger.AllowanceTerms, now time.Time) string {
	periods := maxPeriods(t, now)
	limit := "the maximum amount"
	if total, ok := ledger.AmountFromUint256(new(uint256.Int).Mul(t.Amount.Uint256(), uint256.NewInt(periods))); ok {
		limit = d.Quantity(t.Purpose, total, t.Asset)
	}
	if !t.Periodic() {
		return limit + " before the expiry"
	}
	return fmt.Sprintf("%s before the expiry (up to %s, including partial ones)", limit, describe.Count(periods, "period", "periods"))
}

// maxPeriods returns an upper bound on the number of periods that overlap the time from now to the expiry.
func maxPeriods(t *ledger.AllowanceTerms, now time.Time) uint64 {
	start := uint64(max(now.Unix(), 0))
	switch {
	case !t.Periodic() || uint64(t.Expiry) <= start:
		return 1
	case t.Monthly:
		first, last := now.UTC(), time.Unix(int64(min(uint64(t.Expiry), ledger.MaxJSONInteger))-1, 0).UTC()
		return uint64(12*(last.Year()-first.Year()) + int(last.Month()-first.Month()) + 1)
	}
	// A grant that changes an allowance keeps its schedule, so the first period can end at any time.
	return (uint64(t.Expiry)-start-1)/t.Period + 2
}

// ownerTotals lists how much a TransferFrom takes from each owner, if there are several legs.
func (d Describer) ownerTotals(legs []ledger.Leg) string {
	if len(legs) < 2 {
		return ""
	}
	var t strings.Builder
	var owners []crypto.Address
	for _, leg := range legs {
		if !slices.Contains(owners, leg.From) {
			owners = append(owners, leg.From)
			fmt.Fprintf(&t, "total       %s pays %s under its allowance\n", leg.From, d.total(legs, func(l ledger.Leg) bool { return l.From == leg.From }))
		}
	}
	return t.String()
}
