package store

import (
	"bytes"
	"slices"

	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/ledger"
)

// AllowanceRecord is an allowance's state. It is retained after the allowance ends, until a new grant replaces it.
type AllowanceRecord struct {
	Granted Position       `json:"granted"` // the last grant or change of terms
	Owner   crypto.Address `json:"owner"`
	ledger.AllowanceTerms
	Spent  ledger.Amount       `json:"spent"` // in the period that ends at Renews
	Renews ledger.UnixTime     `json:"renews,omitempty"`
	Ended  ledger.AllowanceEnd `json:"ended,omitempty"` // empty while the allowance exists
}

// At is like ledger.Allowance.At. ok is also false if the allowance has ended.
func (r *AllowanceRecord) At(time ledger.UnixTime) (current ledger.Allowance, ok bool) {
	if r.Ended != "" {
		return ledger.Allowance{}, false
	}
	return ledger.Allowance{Owner: r.Owner, AllowanceTerms: r.AllowanceTerms, Spent: r.Spent, Renews: r.Renews}.At(time)
}

// AllowanceKey returns an allowance's key in the versions and allowances tables.
func AllowanceKey(id ledger.AllowanceID) []byte {
	return slices.Concat(id.Owner[:], id.Spender[:], id.Asset[:], []byte(id.Purpose))
}

// AllowanceKeys returns the bounds of the keys of all allowances from an owner to a spender.
func AllowanceKeys(owner, spender crypto.Address) (first, last []byte) {
	first = slices.Concat(owner[:], spender[:])
	return first, slices.Concat(first, bytes.Repeat([]byte{0xff}, crypto.AddressSize+1))
}
