package native

import "github.com/tallystick/tallystick/ledger"

// askOutcome ends the hints of rejections that do not prove that a payment failed.
const askOutcome = "sign under a new nonce only if ledger_getOutcome says failed"

// Hints give the next step for result codes whose meaning does not imply it.
var Hints = map[ledger.Code]string{
	ledger.CodeMalformed:           "encode the transaction as docs/FORMATS.md says, or use ledger_sendTransaction",
	ledger.CodeWrongNetwork:        "ledger_status has this network's chainId",
	ledger.CodeUnknownSender:       "the account comes to be when it first receives, or by admission; check the sender's address",
	ledger.CodeNonceSpent:          "data.hash, if present, is the transaction that spent the nonce, and may be this payment with other signatures; " + askOutcome,
	ledger.CodeDuplicateNonce:      "data.hash is the pending transaction with this nonce, and either of the two may be committed; " + askOutcome,
	ledger.CodeNonceTooLow:         "the transaction may have been paid earlier; " + askOutcome,
	ledger.CodeNonceTooHigh:        "the node may be lagging, and the nonce can become usable later: resend the same bytes, and " + askOutcome,
	ledger.CodeExpired:             "signing again with a later validUntil (Unix seconds) and the same nonce is safe; " + askOutcome,
	ledger.CodeInvalidSignature:    "a signature is 65 bytes, r ‖ s ‖ v, with low s",
	ledger.CodeUnauthorized:        "sign what ledger_typedData returns for exactly this transaction, with the keys of the sender and of every account that pays",
	ledger.CodeInsufficientBalance: "ledger_getBalance has what is available",
	ledger.CodeUnknownAsset:        "ledger_listAssets has the assets and their addresses",
}
