// Package native implements the ledger_* methods, which read the ledger's
// history, state and pending transactions, and submit transactions.
//
// Each method is an entry in one table (methods.go), which names its parameter
// readers (params.go) and its handler. Handlers are grouped into files by
// subject. They query the node through Backend and return a value from package
// wire. Subscriptions follow the chain through package feed (follow.go).
//
// The Ethereum methods in package eth are built on the native methods, and use the same code to submit
// transactions and wait for receipts.
package native
