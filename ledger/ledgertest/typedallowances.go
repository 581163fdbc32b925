package ledgertest

import (
	"cmp"
	"strconv"

	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/ledger"
)

// allowance returns the operation that grants, revokes or uses an allowance, or nil for any other primary type.
func (m *typedMessage) allowance(primary string) (ledger.Operation, error) {
	switch primary {
	case "GrantAllowance":
		period, periodErr := strconv.ParseUint(m.Period, 10, 64)
		expiry, expiryErr := strconv.ParseUint(m.Expiry, 10, 64)
		return &ledger.GrantAllowance{
			Spender: m.Spender, Purpose: m.Purpose, Asset: m.Asset, Amount: m.Amount, Period: period, Monthly: m.Monthly,
			AnyPayee: m.AnyPayee, Payees: append([]crypto.Address(nil), m.Payees...), Expiry: ledger.UnixTime(expiry),
		}, cmp.Or(periodErr, expiryErr)
	case "RevokeAllowance":
		return &ledger.RevokeAllowance{Spender: m.Spender, Purpose: m.Purpose, Asset: m.Asset}, nil
	case "RevokeAllAllowances":
		return &ledger.RevokeAllAllowances{}, nil
	case "Approve":
		return &ledger.Approve{Asset: m.Asset, Spender: m.Spender, Amount: m.Amount}, nil
	case "TransferFrom":
		return &ledger.TransferFrom{Legs: m.legs()}, nil
	case "IssueFor":
		return &ledger.IssueFor{Owner: m.Owner, Asset: m.Asset, To: m.To, Amount: m.Amount, Reference: m.Reference}, nil
	case "AdmitFor":
		return &ledger.AdmitFor{Owner: m.Owner, Account: m.Account}, nil
	}
	return nil, nil
}
