package wire

import "github.com/tallystick/tallystick/crypto"

// ErrorData is the data of every error of the native RPC.
type ErrorData struct {
	Name string `json:"name"`           // stable, lowerCamelCase; for CodeRejected the name of the ledger's code
	Code uint32 `json:"code,omitempty"` // for CodeRejected: the ledger's code
	Hint string `json:"hint,omitempty"` // what to do next

	Hash     *crypto.Hash `json:"hash,omitempty"`     // the transaction that timed out, or that already uses the nonce
	BodyHash *crypto.Hash `json:"bodyHash,omitempty"` // nonceSpent, duplicateNonce: the transaction with that nonce

	Leg     *int            `json:"leg,omitempty"`     // index in the operation's legs, from 0, of the leg that was rejected
	Address *crypto.Address `json:"address,omitempty"` // the account, asset or hold that caused the rejection

	RetryAfterMs uint64 `json:"retryAfterMs,omitempty"` // rateLimited: milliseconds until another call is allowed

	EarliestHeight  uint64 `json:"earliestHeight,omitempty"`  // notKept: the earliest block that the node retains, or 0 if unknown
	OnlyPredecessor bool   `json:"onlyPredecessor,omitempty"` // notKept: the node lacks only the blocks of the predecessor network
}
