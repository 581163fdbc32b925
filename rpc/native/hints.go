package native

import "github.com/tallystick/tallystick/ledger"

// askOutcome is appended to a hint if the rejection does not prove that the payment failed.
const askOutcome = "sign under a new nonce only if ledger_getOutcome says failed"

// Hints tell the user what to do next, for result codes whose description does not make that obvious.
var Hints = map[ledger.Code]string{
	ledger.CodeMalformed:     "encode the transaction as specified in docs/reference/formats.md, or use ledger_sendTransaction",
	ledger.CodeWrongNetwork:  "ledger_status returns this network's chainId",
	ledger.CodeUnknownSender: "check the sender's address; an account is created when it first receives funds or a member admits it",
	ledger.CodeNonceSpent: "data.hash, if present, is the transaction that spent the nonce, " +
		"which may be this same payment with different signatures; " + askOutcome,
	ledger.CodeDuplicateNonce:   "data.hash is the pending transaction with this nonce, and either it or yours may be committed; " + askOutcome,
	ledger.CodeNonceTooLow:      "the transaction may have been paid earlier; " + askOutcome,
	ledger.CodeNonceTooHigh:     "the node may be lagging, and the nonce can become usable later: resend the same bytes, and " + askOutcome,
	ledger.CodeExpired:          "signing again with a later validUntil (Unix seconds) and the same nonce is safe; " + askOutcome,
	ledger.CodeLifetimeTooLong:  "the limit is maxMultiPartyLifetime, which is 7 days by default; ledger_getParams returns it",
	ledger.CodeInvalidSignature: "a signature is 65 bytes, r ‖ s ‖ v, with low s",
	ledger.CodeUnauthorized: "sign the result of ledger_typedData for exactly this transaction, " +
		"with the keys of the sender and of every paying account; under an allowance, only the sender signs",
	ledger.CodeInsufficientBalance: "ledger_getBalance returns the available balance",
	ledger.CodeUnknownAsset:        "ledger_listAssets lists the assets and their addresses",

	ledger.CodeUnknownAllowance:  "ledger_listAllowances lists the allowances by owner or spender; only the owner can grant one",
	ledger.CodePayeeNotPermitted: "ledger_getAllowance returns the permitted payees",
	ledger.CodeExceedsAllowance:  "ledger_getAllowance returns the remaining amount and when it renews; the legs of one owner add up",
	ledger.CodeTooManyAllowances: "ledger_listAllowances lists the owner's allowances",
	ledger.CodeOddPower:          "round the power up or down by one",
	ledger.CodeMemberNotActive:   "if the member is suspended, reinstate it first",
	ledger.CodeMemberUnconfirmed: "the member's current keys must first sign a proposal, a vote or a change of its nodes or consensus key",
	ledger.CodeRecoveryPending:   "ledger_getMember returns the pending recovery",
	ledger.CodeGrowthLimit:       "ledger_getParams returns the limit; payments between existing balances still succeed",

	ledger.CodeRecipientNotApproved: "in a payment of a deposit asset, the recipient may first need to choose its bank (chooseDeposit), " +
		"because a bank approves only its own customers",
	ledger.CodeRecipientFrozen:  "ledger_getHolder shows the freeze; in a payment between banks, check the recipient in both banks' deposit assets",
	ledger.CodeSourceFrozen:     "ledger_getHolder shows the freeze; in a payment between banks, check the payer in both banks' deposit assets",
	ledger.CodeReserveIsDeposit: "use that asset's own reserve asset, which ledger_getDeposit returns",
	ledger.CodeNotDeposit:       "ask the bank for the address of its deposit asset; ledger_getDeposit returns null for any other asset",
	ledger.CodeBankCannotReceive: "nothing was paid, but the same bytes can be committed once that bank takes payments " +
		"or the recipient chooses another: resend them then, and " + askOutcome,
	ledger.CodeBankCannotSettle: "nothing was paid, but the same bytes can be committed once the bank can settle: resend them later, and " + askOutcome,
}
