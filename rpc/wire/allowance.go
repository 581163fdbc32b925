package wire

import (
	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/ledger"
)

// Allowance is a bounded right that an owner has granted to a spender, as of the latest block's time.
type Allowance struct {
	Owner     crypto.Address   `json:"owner"`
	Spender   crypto.Address   `json:"spender"`
	Purpose   ledger.Purpose   `json:"purpose"`  // one of ledger.Purposes
	Asset     *crypto.Address  `json:"asset"`    // null if the purpose is "admit"
	Amount    ledger.Amount    `json:"amount"`   // the limit for each period, or in total; see ledger.Purpose.Counts for the unit
	Period    uint64           `json:"period"`   // seconds after which the amount renews; 0 if it renews monthly or never
	Monthly   bool             `json:"monthly"`  // the amount renews when a calendar month starts in UTC
	AnyPayee  bool             `json:"anyPayee"` // if false, only Payees are permitted
	Payees    []crypto.Address `json:"payees"`
	Expiry    uint64           `json:"expiry"`    // block time at which it expires
	Spent     ledger.Amount    `json:"spent"`     // in the current period, or in total
	Remaining ledger.Amount    `json:"remaining"` // what the spender can use now
	Renews    *uint64          `json:"renews"`    // block time at which the next period starts; null if it never renews

	// Dormant marks an allowance for an issuer's work whose owner is no longer the asset's issuer. It cannot be used,
	// whatever remains, unless the asset is handed back.
	Dormant bool `json:"dormant,omitempty"`
}

// AllowanceOf returns the JSON form of an allowance that ledger.Allowance.At has brought up to date.
func AllowanceOf(a ledger.Allowance) Allowance {
	out := Allowance{
		Owner: a.Owner, Spender: a.Spender, Purpose: a.Purpose, Amount: a.Amount, Period: a.Period, Monthly: a.Monthly,
		AnyPayee: a.AnyPayee, Payees: append([]crypto.Address{}, a.Payees...), Expiry: uint64(a.Expiry),
		Spent: a.Spent, Remaining: a.Remaining(),
	}
	if !a.Asset.IsZero() {
		out.Asset = &a.Asset
	}
	if a.Periodic() {
		out.Renews = new(uint64(a.Renews))
	}
	return out
}

// Record is the inverse of AllowanceOf.
func (a *Allowance) Record() ledger.Allowance {
	out := ledger.Allowance{Owner: a.Owner, Spent: a.Spent, AllowanceTerms: ledger.AllowanceTerms{
		Spender: a.Spender, Purpose: a.Purpose, Amount: a.Amount, Period: a.Period, Monthly: a.Monthly,
		AnyPayee: a.AnyPayee, Payees: append([]crypto.Address(nil), a.Payees...), Expiry: ledger.UnixTime(a.Expiry),
	}}
	if a.Asset != nil {
		out.Asset = *a.Asset
	}
	if a.Renews != nil {
		out.Renews = ledger.UnixTime(*a.Renews)
	}
	return out
}

// AllowanceFilter selects the allowances of ledger_listAllowances. At least one field must be set.
type AllowanceFilter struct {
	Owner   *crypto.Address `json:"owner,omitempty"`
	Spender *crypto.Address `json:"spender,omitempty"`
}

// AllowancePage is the result of ledger_listAllowances, sorted by spender, owner, asset and purpose.
type AllowancePage struct {
	Items []Allowance `json:"items"`
	Next  *string     `json:"next"`
}
