package describe

import (
	"slices"
	"strings"

	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/ledger"
)

// allowanceOperation describes the operations that grant, revoke or use an allowance, except TransferFrom, which
// has one sentence per leg.
func (d Describer) allowanceOperation(sender Part, op ledger.Operation) Sentence {
	switch o := op.(type) {
	case *ledger.GrantAllowance:
		return append(compose("% grants % an allowance to ", sender, d.account(o.Spender)), d.AllowanceTerms((*ledger.AllowanceTerms)(o))...)
	case *ledger.Approve:
		if o.Amount.IsZero() {
			return d.revocation(sender, o.Spender, ledger.PurposePay, o.Asset)
		}
		return compose("% grants % an allowance to pay up to % in total from the owner's balance, to any payee, for %",
			sender, d.account(o.Spender), d.money(o.Amount, o.Asset), plain(Duration(ledger.ApprovalTime)))
	case *ledger.RevokeAllowance:
		return d.revocation(sender, o.Spender, o.Purpose, o.Asset)
	case *ledger.RevokeAllAllowances:
		return compose("% revokes every allowance that it has granted", sender)
	case *ledger.IssueFor:
		return compose("% issues % to %, under an allowance from %",
			sender, d.money(o.Amount, o.Asset), d.account(o.To), d.account(o.Owner)).referring(o.Reference)
	case *ledger.AdmitFor:
		return compose("% admits the account %, under an allowance from %", sender, d.account(o.Account), d.account(o.Owner))
	}
	return nil
}

func (d Describer) revocation(owner Part, spender crypto.Address, purpose ledger.Purpose, asset crypto.Address) Sentence {
	return append(compose("% revokes the allowance of % to ", owner, d.account(spender)), d.right(purpose, asset)...)
}

// delegatedLeg describes a leg of a TransferFrom.
func (d Describer) delegatedLeg(spender crypto.Address, l ledger.Leg) Sentence {
	return compose("% pays % from % to %, under an allowance",
		d.account(spender), d.money(l.Amount, l.Asset), d.account(l.From), d.account(l.To)).referring(l.Reference)
}

// right names what an allowance is for, as in "pay USD".
func (d Describer) right(purpose ledger.Purpose, asset crypto.Address) Sentence {
	if purpose == ledger.PurposeAdmit && asset.IsZero() {
		return compose("admit accounts")
	}
	if purpose.Delegated() && purpose.Counts() {
		return compose("% holders of %", verb(purpose), d.asset(asset))
	}
	return compose("% %", verb(purpose), d.asset(asset))
}

// verb says what a purpose permits. An unknown purpose comes from an invalid transaction, so it is user-supplied text.
func verb(purpose ledger.Purpose) Part {
	switch {
	case purpose == ledger.PurposeApprove:
		return plain("approve and revoke")
	case slices.Contains(ledger.Purposes(), purpose):
		return plain(purpose)
	}
	return quote(string(purpose))
}

// quantity formats an amount of an allowance. An allowance without an asset counts accounts.
func (d Describer) quantity(purpose ledger.Purpose, amount ledger.Amount, asset crypto.Address) Part {
	switch {
	case asset.IsZero():
		return plain(Accounts(amount))
	case purpose.Delegated() && purpose.Counts():
		return plain(Operations(amount))
	}
	return d.money(amount, asset)
}

// Accounts formats an amount of an allowance to admit accounts: 1 account, 2 accounts.
func Accounts(n ledger.Amount) string {
	if n == ledger.NewAmount(1) {
		return "1 account"
	}
	return Decimal(n, 0) + " accounts"
}

// Operations formats an amount of an allowance to approve, freeze or unfreeze holders: 1 operation, 2 operations.
func Operations(n ledger.Amount) string {
	if n == ledger.NewAmount(1) {
		return "1 operation"
	}
	return Decimal(n, 0) + " operations"
}

// AllowanceTerms describes every bound of an allowance, as in "pay up to 50.00 USD per calendar month (UTC) from
// the owner's balance, to any payee, until 2027-01-31 00:00:00 UTC". It does not name the owner or the spender.
func (d Describer) AllowanceTerms(t *ledger.AllowanceTerms) Sentence {
	limit := compose("up to % %", d.quantity(t.Purpose, t.Amount, t.Asset), plain(Renewal(t)))
	s := append(compose("% ", verb(t.Purpose)), limit...)
	anyone, only := ", to any payee", ", only to "
	switch t.Purpose {
	case ledger.PurposePay:
		s = s.and(" from the owner's balance")
	case ledger.PurposeAdmit:
		anyone, only = ", with any address", ", only "
	case ledger.PurposeRedeem:
		anyone, only = ", from any holder", ", only from "
	case ledger.PurposeApprove, ledger.PurposeFreeze, ledger.PurposeUnfreeze:
		s = append(d.right(t.Purpose, t.Asset).and(", in "), limit...)
		anyone, only = ", for any account", ", only for "
	}
	if t.AnyPayee {
		s = s.and(anyone)
	}
	if !t.AnyPayee || len(t.Payees) > 0 {
		s = append(s.and(only), list(t.Payees, d.account)...)
	}
	return s.and(", until %", when(t.Expiry))
}

// Renewal says what an allowance's amount applies to: "in total", "every 7 days" or "per calendar month (UTC)".
func Renewal(t *ledger.AllowanceTerms) string {
	const monthly = "per calendar month (UTC)"
	switch {
	case !t.Periodic():
		return "in total"
	case t.Period == 0:
		return monthly
	case t.Monthly: // invalid, but a rejected transaction is also described
		return "every " + Duration(t.Period) + " and " + monthly
	}
	length := Duration(t.Period)
	if unit, one := strings.CutPrefix(length, "1 "); one && !strings.Contains(unit, " ") {
		length = unit
	}
	return "every " + length
}

// allowanceEnds completes the sentence of an allowanceEnded event.
var allowanceEnds = map[ledger.AllowanceEnd]string{
	ledger.AllowanceRevoked:   "was revoked",
	ledger.AllowanceExpired:   "expired",
	ledger.AllowanceExhausted: "was used up",
	ledger.AllowanceRecovered: "ended, because the owner's keys were recovered",
}

// granted describes the terms in an allowanceGranted event, and any amount that was already spent in the period.
func (d Describer) granted(e *ledger.Event) Sentence {
	a := e.Allowance()
	s := d.AllowanceTerms(&a.AllowanceTerms)
	if !e.Spent.IsZero() {
		s = s.and("; already used: %", d.quantity(a.Purpose, e.Spent, e.Asset))
	}
	return s
}

// remaining describes what remains after an allowanceUsed event.
func (d Describer) remaining(e *ledger.Event) Sentence {
	s := compose("%", d.quantity(e.AllowanceID().Purpose, e.Remaining, e.Asset))
	if e.Number != 0 {
		s = s.and(" until the amount renews at %", when(ledger.UnixTime(e.Number)))
	}
	return s
}
