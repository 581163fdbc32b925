package wire

import "github.com/tallystick/tallystick/crypto"

// Simulation is the result of ledger_simulate: the effect that a transaction would have
// if it had the required signatures.
type Simulation struct {
	Height      uint64      `json:"height"`      // simulated on the state after this block
	BodyHash    crypto.Hash `json:"bodyHash"`    // zero if the body is invalid regardless of state
	Code        uint32      `json:"code"`        // 0: it would be applied
	Status      string      `json:"status"`      // "applied", "refused" (its nonce would be spent) or "notIncludable"
	Message     string      `json:"message"`     // the code's meaning, with the leg and address; empty when applied
	Events      []Event     `json:"events"`      // the resulting events; empty if it would not be applied
	Authorisers []Authority `json:"authorisers"` // the accounts that must sign, starting with the sender

	Leg     *int            `json:"leg,omitempty"`     // index in the operation's legs, from 0, of the leg that was rejected
	Address *crypto.Address `json:"address,omitempty"` // the account, asset or hold that caused the rejection

	// InactivePayees lists each payee once. A bound API key gets only its own accounts. A node always sends the list.
	InactivePayees []InactivePayee `json:"inactivePayees,omitzero"`
}

// InactivePayee is an account that can receive a payment, but cannot spend or return it.
type InactivePayee struct {
	Account crypto.Address `json:"account"`
	Reason  string         `json:"reason"` // MemberSuspended or MemberRemoved
}
