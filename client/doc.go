// Package client is the Go client of a Tallystick network. It makes payments, builds,
// signs and submits transactions, and reads and follows the ledger.
//
// # Paying
//
// Pay builds, signs and submits an operation in one step and waits for the receipt.
// Any number of goroutines and machines can pay from one account without managing
// nonces. Give each payment an idempotency key (PayOptions.IdempotencyKey), and repeat
// the call until it is paid or has failed. Without a key, every success is a separate payment.
//
// If the signers are in different places, use Build, Sign and SubmitAndWait instead.
// Such a transaction keeps its nonce and is identified by its body hash: submitting
// the same body again, with any valid signatures, returns the same receipt.
//
// A Signer is a key in memory (LocalSigner), a key file (KeystoreSigner), an HSM or key
// service (ExternalSigner), or any other type that has an address and signs 32 bytes.
// Every signature is verified before it is used.
//
// # Outcomes and retries
//
// A payment is paid, has failed, or has an unknown outcome. After an error, Error.Outcome says whether it
// failed or is unknown. Without an idempotency key, only wire.OutcomeFailed makes it safe to sign the payment again. After
// wire.OutcomeUnknown, resend the same bytes: with ResumePayment if they came from Pay, and otherwise with
// SubmitAndWait. To survive a crash, store the bytes before they are sent (PayOptions.Record).
// docs/reference/retries.md explains the rule.
//
// # Allowances
//
// To pay under an allowance, pass a ledger.TransferFrom to Pay, with the spender as the
// sender and only signer. The same rules for outcomes and retries apply. Allowance and
// Allowances read the terms and the remaining amount.
//
// # Several nodes
//
// Dial takes the HTTP or WebSocket addresses of one or more nodes and rejects nodes of
// different networks. A node that was offline at Dial is checked on first use. Reads go
// to one node and fail over to the next. The node that returned a receipt serves the
// reads that follow, so that they see its effects.
//
// # Following
//
// Follow reads the ledger as one stream of notices, each with a cursor, and resumes
// automatically when a connection or node is lost. A program that stores the cursor
// atomically with the effects of each notice processes every notice exactly once.
// Following receipts requires that cursor, or one that names the first block.
//
// # Bound API keys
//
// An API key can be bound to a customer's accounts. A call about another account then fails with
// NameNotPermitted, and is not retried. Other customers' transactions and holds look like missing ones. A
// receipt or transaction from which the node has removed other customers' data has Partial set.
//
// Pay simulates the operation, so the key must be bound to every account that signs. To sign together
// with another customer, use Build, Sign and SubmitAndWait.
//
// # Errors
//
// Every error from a call is an *Error with a stable name. All methods are safe for
// concurrent use, and the context bounds every call, including its retries.
package client
