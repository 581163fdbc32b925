// Package ledgertest provides helpers for testing the ledger and the code built
// on it. It is for tests only.
//
//   - Key, Address: deterministic keys and addresses, by name.
//   - State: committed state in memory, a Reader.
//   - Chain: a ledger that runs blocks and, after every one of them, checks
//     the invariants that no block may break (invariants.go lists them).
//   - Council, Banks: a Chain with voting members, and one with two deposit assets.
//   - Model: a slow, simple second implementation of the rules, written from
//     their description alone with maps and math/big. It shares nothing with
//     the ledger except the types of transactions and codes.
//   - GovernModel: the same for members, proposals, powers, upgrades and recoveries.
//   - RunScenarios: scenarios in text files, with their expected output.
//   - ParseTypedData: parses the typed data that a wallet shows into a body.
package ledgertest
