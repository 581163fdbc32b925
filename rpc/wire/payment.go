package wire

import (
	"strings"

	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/ledger"
)

// The values of FoundPayment.Status.
const (
	PaymentApplied = "applied" // applied in a block that the node retains
	PaymentPending = "pending" // in the node's mempool
	PaymentNone    = "none"
)

// NameHistoryChanged names the error that a client reports if a block that it has recorded now has another hash.
const NameHistoryChanged = "historyChanged"

// FoundPayment is the result of ledger_findPayment.
type FoundPayment struct {
	Status  string   `json:"status"`            // one of the Payment constants
	Height  uint64   `json:"height"`            // the block that the answer is based on
	Raw     Bytes    `json:"raw,omitempty"`     // the signed transaction, unless the status is PaymentNone
	Receipt *Receipt `json:"receipt,omitempty"` // only if the status is PaymentApplied
}

// ContentHash identifies a payment across attempts. It is the body hash with the nonce, validUntil and the expiry of a
// hold or allowance set to 0. The body is not modified.
func ContentHash(network *ledger.Network, body *ledger.Body) crypto.Hash {
	content := *body
	content.Nonce, content.ValidUntil = 0, 0
	switch op := body.Op.(type) {
	case *ledger.CreateHold:
		hold := *op
		hold.Expiry, content.Op = 0, &hold
	case *ledger.GrantAllowance:
		grant := *op
		grant.Expiry, content.Op = 0, &grant
	}
	return network.BodyHash(&content)
}

// HasTag reports whether a memo ends with the tag of an idempotency key: "idem:" and 32 lowercase hex digits.
func HasTag(memo string) bool {
	digits := len(memo) - 32
	return digits > 0 && strings.HasSuffix(memo[:digits], "idem:") && strings.Trim(memo[digits:], "0123456789abcdef") == ""
}
