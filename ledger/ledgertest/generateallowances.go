package ledgertest

import (
	"slices"

	"pgregory.net/rapid"

	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/ledger"
)

// anyAllowanceOperation generates a random operation that grants, revokes or uses an allowance. It returns nil for
// any other kind.
func anyAllowanceOperation(t *rapid.T, kind string, sender crypto.Address) ledger.Operation {
	switch kind {
	case "grantAllowance":
		return anyGrant(t)
	case "revokeAllowance":
		return anyRevocation(t)
	case "revokeAllAllowances":
		return &ledger.RevokeAllAllowances{}
	case "approve":
		op := &ledger.Approve{Asset: anyAddress(t, "asset"), Spender: anyAddress(t, "spender")}
		if rapid.Bool().Draw(t, "some") {
			op.Amount = anyLimit(t)
		}
		return op
	case "transferFrom":
		return &ledger.TransferFrom{Legs: anyLegs(t, sender)}
	case "issueFor":
		return &ledger.IssueFor{
			Owner: anyAddress(t, "owner"), Asset: anyAddress(t, "asset"), To: anyAddress(t, "to"), Amount: AnyAmount(t, "amount"),
			Reference: AnyText(t, "reference", 0, ledger.MaxReferenceBytes),
		}
	case "admitFor":
		return &ledger.AdmitFor{Owner: anyAddress(t, "owner"), Account: anyAddress(t, "account")}
	}
	return nil
}

func anyRevocation(t *rapid.T) *ledger.RevokeAllowance {
	op := &ledger.RevokeAllowance{Spender: anyAddress(t, "spender"), Purpose: rapid.SampledFrom(ledger.Purposes()).Draw(t, "purpose")}
	if op.Purpose != ledger.PurposeAdmit {
		op.Asset = anyAddress(t, "asset")
	}
	return op
}

func anyGrant(t *rapid.T) *ledger.GrantAllowance {
	id := anyRevocation(t)
	op := &ledger.GrantAllowance{
		Spender: id.Spender, Purpose: id.Purpose, Asset: id.Asset, Amount: anyLimit(t),
		Expiry: ledger.UnixTime(rapid.Uint64Max(ledger.MaxJSONInteger).Draw(t, "expiry")),
	}
	switch rapid.IntRange(0, 2).Draw(t, "renewal") {
	case 1:
		op.Period = rapid.Uint64Range(ledger.MinAllowancePeriod, ledger.MaxAllowancePeriod).Draw(t, "period")
	case 2:
		op.Monthly = true
	}
	for range rapid.IntRange(0, ledger.MaxPayees).Draw(t, "payees") {
		op.Payees = append(op.Payees, anyAddress(t, "payee"))
	}
	slices.SortFunc(op.Payees, crypto.Address.Compare)
	op.Payees, op.AnyPayee = slices.Compact(op.Payees), len(op.Payees) == 0
	return op
}

// anyLimit is like AnyAmount, without the amount that would make an allowance unlimited.
func anyLimit(t *rapid.T) ledger.Amount {
	amount := AnyAmount(t, "amount")
	if amount == ledger.MaxAmount {
		amount, _ = amount.Sub(ledger.NewAmount(1))
	}
	return amount
}
