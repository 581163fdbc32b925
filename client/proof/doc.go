// Package proof verifies receipt proofs. A receipt proof shows that a
// transaction is in a network's blockchain, and what its outcome was, without
// requiring trust in the node or explorer that supplied the proof.
//
// Verify checks a chain of hashes and signatures, using CometBFT's own rules:
//
//  1. The transaction is a leaf under the DataHash of its block's header.
//  2. A result contains the SHA-256 of the outcome (code, body hash, events). That result is
//     the leaf at the same position under the LastResultsHash of the next header.
//  3. The next header refers to the first by its hash.
//  4. The next header is signed by more than two thirds of its validators' voting power.
//
// Verify also checks that these are the right validators, so it requires a Trust: the genesis document, or a
// validator set hash from an independent source. Proven reports how the signers relate to that Trust.
//
// A proof never shows that the chain has not forked (which would require more than a third of the voting power to
// double-sign), or what happened to the transaction's effects later.
//
// The package does not access the network or the clock. It never panics on any
// input, and rejects a proof in which any single value was changed.
package proof
