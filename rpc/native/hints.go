package native

import "github.com/tallystick/tallystick/ledger"

// Hints say what to do about a ledger's code, where its meaning does not.
var Hints = map[ledger.Code]string{
	ledger.CodeMalformed:           "encode the transaction as docs/FORMATS.md says, or use ledger_sendTransaction",
	ledger.CodeWrongNetwork:        "ledger_status has this network's chainId",
	ledger.CodeUnknownSender:       "the account comes to be when it first receives, or by admission; check the sender's address",
	ledger.CodeNonceSpent:          "data.hash is the transaction that spent it: if that is not the one you meant, take the account's nextNonce and sign again",
	ledger.CodeDuplicateNonce:      "data.hash is the pending transaction with this nonce: wait for its receipt, or take another nonce and sign again",
	ledger.CodeNonceTooLow:         "take the account's nextNonce and sign again",
	ledger.CodeNonceTooHigh:        "take the account's nextNonce and sign again",
	ledger.CodeExpired:             "set validUntil to a later time (Unix seconds) and sign again; the nonce is not spent",
	ledger.CodeInvalidSignature:    "a signature is 65 bytes, r ‖ s ‖ v, with low s",
	ledger.CodeUnauthorized:        "sign what ledger_typedData returns for exactly this transaction, with the keys of the sender and of every account that pays",
	ledger.CodeInsufficientBalance: "ledger_getBalance has what is available",
	ledger.CodeUnknownAsset:        "ledger_listAssets has the assets and their addresses",
}
