// Package app exposes the ledger to CometBFT as an ABCI 2.0 application. It defines no
// consensus rules: those are in package ledger, and durable state is in package
// ledger/store. This package calls both packages at the right time, from the right
// goroutine, and no more often than necessary.
//
// # Block lifecycle
//
//   - Admit and Offer add a transaction from a client or a peer to this node's mempool.
//     They reject transactions that could not be included in the next block. A node has
//     at most one pending transaction per sender and nonce. CometBFT's own mempool
//     never contains transactions; it contains only Token, while any transaction is pending.
//   - PrepareProposal selects a block from the pending transactions, and
//     ProcessProposal validates a proposed block. Both use ledger.BlockCheck, which
//     depends only on committed state and the block time, so all honest nodes reach the
//     same result.
//   - ProcessProposal starts executing an accepted block in the background.
//     FinalizeBlock waits for that execution, or starts a new one if a different block
//     was decided. Everything stays in memory until Commit.
//   - Commit passes the changes, height, time and root to the store, which writes them
//     in one synced batch. Nothing else is persisted. Commit then publishes the new
//     state to admission and Query, and drops pending transactions that are no longer
//     includable. It rechecks only those that the block may have affected.
//
// InitChain does not persist anything either. The genesis state is kept in memory,
// block 1 is executed on top of it, and both are committed together.
//
// # Concurrency
//
// Admission, Query, Info and the accessors are safe for concurrent use and never wait
// for a block, because they read the committed state through an atomic pointer. The
// consensus methods share one mutex, so they run one at a time. ClientCreator connects
// CometBFT without any additional lock.
//
// # Errors
//
// The result of a transaction is a ledger.Code, in the "ledger" codespace. A Go error
// is a failure of the environment. It is recorded (Err), signalled (Failed) and
// returned. After that, every consensus method returns it again, and nothing more is
// written.
package app
