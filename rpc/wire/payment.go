package wire

import (
	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/ledger/contenthash"
)

// The values of FoundPayment.Status.
const (
	PaymentApplied = "applied" // applied in a block that the node retains
	PaymentPending = "pending" // in the node's mempool
	PaymentNone    = "none"
)

// NameHistoryChanged names the error that a client reports if a block that it has recorded now has another hash.
const NameHistoryChanged = "historyChanged"

// MaxDebitPayees is the largest number of payees in a call of ledger_listDebits. It covers any one transaction.
const MaxDebitPayees = ledger.MaxLegs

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
	return contenthash.Of(network, body)
}
