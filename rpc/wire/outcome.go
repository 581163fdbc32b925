package wire

import (
	"fmt"

	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/ledger"
)

// The three outcomes of a payment, or of any other transaction.
const (
	OutcomePaid    = "paid"    // applied in a block; final
	OutcomeFailed  = "failed"  // not applied, and never can be; final
	OutcomeUnknown = "unknown" // may have been applied, or may still be
)

// The reasons for an outcome.
const (
	ReasonApplied      = "applied"      // paid
	ReasonRefused      = "refused"      // failed: refused in a block, which spent the nonce
	ReasonNonceSpent   = "nonceSpent"   // failed: another transaction spent the nonce
	ReasonExpired      = "expired"      // failed: block time passed validUntil with the nonce unspent
	ReasonNonceSkipped = "nonceSkipped" // failed: the nonce was never spent, and is now below the account's nonce window
	ReasonOpen         = "open"         // unknown: a later block can include it
	ReasonNotRetained  = "notRetained"  // unknown: the node lacks blocks that may include it
	ReasonPredecessor  = "predecessor"  // unknown: the network is a successor, and its predecessor may have paid it
)

// Outcome is the result of ledger_getOutcome. Only OutcomeFailed makes it safe to
// sign the same payment under a new nonce.
type Outcome struct {
	Outcome  string      `json:"outcome"` // one of the Outcome constants
	Reason   string      `json:"reason"`  // one of the Reason constants
	Message  string      `json:"message"` // a human-readable form of the reason
	BodyHash crypto.Hash `json:"bodyHash"`
	Height   uint64      `json:"height"`  // the block that the answer is based on
	Receipt  *Receipt    `json:"receipt"` // receipt of the transaction that spent the nonce, which may be a different transaction
}

// OutcomeOf returns the outcome of the transaction with the given body hash. It derives the outcome from the
// receipt of whichever transaction spent the nonce.
func OutcomeOf(bodyHash crypto.Hash, spender *Receipt) *Outcome {
	o := &Outcome{Outcome: OutcomeFailed, BodyHash: bodyHash, Height: spender.Height, Receipt: spender}
	switch {
	case spender.BodyHash != bodyHash:
		o.Reason, o.Message = ReasonNonceSpent, fmt.Sprintf("nonce %d was spent by another transaction, %s", spender.Nonce, spender.Hash)
	case ledger.Code(spender.Code) != ledger.Applied:
		o.Reason, o.Message = ReasonRefused, fmt.Sprintf("transaction %s was refused in block %d: %s", spender.Hash, spender.Height, spender.Message)
	default:
		o.Outcome = OutcomePaid
		o.Reason, o.Message = ReasonApplied, fmt.Sprintf("transaction %s was applied in block %d", spender.Hash, spender.Height)
	}
	return o
}
