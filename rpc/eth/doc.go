// Package eth implements the Ethereum JSON-RPC methods: eth_*, net_* and
// web3_*. The method table is in methods.go, and the handlers are in api*.go,
// by subject. Everything that they return is also available from the native
// methods.
//
// The other files only translate, and do not read the chain. They convert
// ledger data (package wire's values, events and raw bytes) to Ethereum blocks,
// transactions, receipts and logs, and ERC-20 calls to ledger operations.
//
// A read converts only what it returns. A receipt's logIndex and cumulativeGasUsed
// depend on the earlier transactions of its block, which are only skimmed; see
// api_read.go.
//
// # Mapping to Ethereum
//
// A block has the same height and hash as the ledger's block. The hash is
// CometBFT's, so hashing the Ethereum header fields gives a different value.
// Block 0 is the genesis: the initial balances are the logs of one synthetic
// transaction. See Genesis, and genesis.go for how they are served.
//
// An Ethereum envelope is shown as it was signed. A native transaction has no
// Ethereum signature, so it is shown as a legacy transaction with an all-zero
// signature; see NewTransaction. The hash of every transaction is the
// Keccak-256 of its raw bytes.
//
// Every movement of an asset is a Transfer(from, to, value) log at the asset's
// address; see NewLogs. The sum of a holder's logs for an asset, from block 0
// on, equals the holder's available plus held balance. Granting or revoking an
// allowance to pay is an Approval(owner, spender, value) log; see isApproval.
//
// Gas is reported because wallets require it, but is never charged; see GasOf.
//
// # Bound keys
//
// The handlers for API keys that are bound to accounts are in bound*.go. Such a
// key sees a chain whose blocks contain only the transactions that involve its
// accounts. Transaction and log indexes, gas, blooms and roots are computed from
// those transactions alone. Package visible decides how much of each is shown.
//
// docs/reference/ethereum.md describes this mapping for users, method by method.
package eth
