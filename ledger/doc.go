// Package ledger implements the replicated state machine. It defines transactions, when
// they can be included in a block, and their effects on the accounts, assets and
// balances that every node stores.
//
// The package is pure. It reads committed state through Reader and returns values: the
// results of a block's transactions and the sorted changes to write. It uses no files,
// clock, randomness, goroutines or logging, and no output depends on map iteration
// order. Given the same block and state, every machine and every build produces the
// same bytes.
//
// # Transaction lifecycle
//
//  1. Decode parses the raw bytes (an EIP-2718 envelope) and performs the stateless
//     checks: canonical form, network and limits.
//  2. Tx.RecoverSigners recovers the signers' addresses. It is the only expensive step,
//     and is a pure function of the bytes, so callers may run it early and in parallel,
//     and cache the result.
//  3. Includable checks whether the transaction can be included in a block, given a
//     state and a block time. Mempool admission, proposing, voting and execution all
//     use this rule. A transaction that fails it changes nothing and does not spend its
//     nonce.
//  4. Apply executes a block. Each includable transaction spends its nonce, and is then
//     either applied, or refused with a stable Code and no other effect.
//
// # Errors
//
// A Code is consensus data: the result of a transaction. A Go error is a failure of the
// environment, such as a failed read or a corrupt record, and must stop the node. The
// two are never mixed.
//
// Every byte format of the package is specified in docs/reference/formats.md.
package ledger
