// Package smt implements the sparse Merkle tree over the ledger's state table.
//
// It computes a 32-byte root that commits to an entire table of keys and values, and
// produces short proofs that a key has a given value or is absent. Any ics23 library
// can verify these proofs with its built-in SmtSpec.
//
// # The tree
//
// The path of a key is SHA-256(key), read as 256 bits starting with the most
// significant bit of the first byte. A 0 bit means left and a 1 bit means right. With H
// for SHA-256 and ‖ for concatenation:
//
//	leaf(key, value)   = H(0x00 ‖ H(key) ‖ H(value))
//	inner(left, right) = H(0x01 ‖ left ‖ right)
//	empty              = 32 zero bytes
//
// The subtree at a given prefix of bits hashes to
//
//   - empty, when no key's path starts with that prefix;
//   - that key's leaf, when exactly one does: the leaf is hoisted, so its hash
//     does not depend on its depth;
//   - inner of the subtrees at prefix‖0 and prefix‖1, when two or more do.
//
// The root is the subtree at the empty prefix. It depends only on the contents, not on
// their history: after a key is deleted, the root is that of a tree that never
// contained it. Keys are 1 to MaxKeyLength bytes long, and values are at least one byte
// long.
//
// A worked example: H("a") starts with the bits 1100 and H("b") with 0011.
// The tree of {"a": x} has the root leaf("a", x). Adding "b" gives
// inner(leaf("b", y), leaf("a", x)). Deleting "a" leaves leaf("b", y).
//
// # Versions
//
// A Tree retains its latest version, the head, and recent earlier versions. Stage
// computes the next version without changing the head, Commit makes the staged version
// the head, and Prune drops the oldest versions. Proofs can be generated for any
// retained version while others are staged and committed.
//
// # Memory
//
// Nodes are immutable once committed. A version shares all unchanged nodes with its
// predecessor. Replaced nodes are recorded, and their memory is reused once no earlier
// version is retained. Nodes and raw keys are stored in large pointer-free arenas and
// addressed by 32-bit handles, so the garbage collector has almost nothing to scan.
//
// The package does no I/O and keeps only short values, for Get. The caller supplies values when it
// requests a proof. The tree is derived data, which Build can reconstruct from the
// table.
package smt
