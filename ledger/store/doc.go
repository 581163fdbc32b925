// Package store persists the ledger's committed state: a flat key-value table on disk, and a
// Merkle tree over it whose root is the AppHash.
//
// # Durability
//
// The table is the only durable copy of the state. A successful commit survives power loss, and
// any other commit leaves either the old or the new state intact. The tree (package smt) is held
// in memory, and answers most reads. Open rebuilds it from the table and checks it against the
// committed root. A lost directory can be rebuilt from the chain's blocks.
//
// # Corruption
//
// A damaged database can lose a row, or return an old one, without an error. Each value from the table is therefore
// checked against the tree. A pinned state and a reloaded undo record are checked against checksums in memory. A mismatch
// is returned as a *pebbledb.FailedError, and reported to Options.Failed.
//
// Two cases are not checked, and block execution depends on neither. A row that is missing from a scan on disk is detected
// only by the next Pin or Open. An undo record from before Open is checked only for its presence and encoding.
//
// # History
//
// Each commit adds one height. The table holds the latest state, and each of the last
// HistoryHeights heights has an undo record with the old values of the keys that it changed.
// A View reads an earlier state by combining the table with undo records. Reads and commits
// never wait for each other, except for very brief locks.
//
// # The commit point
//
// Commit writes the changes, undo record, root and head record in one synced batch. The comment
// on Store.write describes each crash window.
//
// # Use
//
//	s, err := store.Open(dir, store.Options{})
//	result, err := ledger.Apply(net, block, s.Latest())
//	staged, err := s.Stage(result.Changes) // staged.Root() is the next root
//	err = s.Commit(block.Height, block.Time, staged)
//
// Only one process may have a store open. The package does not log, interpret values, or
// start goroutines that outlive a call. disk.go specifies the format.
package store
