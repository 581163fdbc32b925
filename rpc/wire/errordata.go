package wire

import "github.com/tallystick/tallystick/crypto"

// ErrorData is the data of every error of the native RPC.
type ErrorData struct {
	Name string `json:"name"`           // stable, lowerCamelCase; for CodeRejected the name of the ledger's code
	Code uint32 `json:"code,omitempty"` // for CodeRejected: the ledger's code
	Hint string `json:"hint,omitempty"` // what to do next

	Hash     *crypto.Hash `json:"hash,omitempty"`     // timeout: of the transaction waited for; nonceSpent, duplicateNonce: of the one that has the nonce
	BodyHash *crypto.Hash `json:"bodyHash,omitempty"` // nonceSpent, duplicateNonce: of the one that has the nonce

	RetryAfterMs uint64 `json:"retryAfterMs,omitempty"` // rateLimited: in how many milliseconds one call is free again
}
