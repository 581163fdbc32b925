// Package remotesigner keeps a validator's consensus key in a separate process or on another host.
//
// # Protocol
//
// The protocol is CometBFT's privval protocol, so either side interoperates with other implementations.
// The node listens and the signer dials. The node then requests the public key and signatures, one at a
// time. Each message is a length-prefixed Message from tendermint/privval/types.proto, sent over
// CometBFT's mutually authenticated, encrypted connection.
//
// Unlike CometBFT's listener, the node (Client) authenticates with its node key, so the signer (Server)
// can restrict itself to known node IDs. The node accepts only the configured signer ID. If none is
// configured, it accepts the first signer that reports the validator's public key, and disconnects it
// if a signature is invalid. Further signers wait on standby, and one takes over when the first disconnects.
//
// Tallystick adds one request to the protocol, to sign a member's identity card (card.go). Other signers
// reject it.
//
// # Double-sign protection
//
// Keeper signs once per height, round and step, and never below its last-sign state. It syncs each
// signature to disk before returning it, so after a crash it returns the same signature or none. The
// node keeps its own last-sign state (package signer), and rejects a conflicting signature from any
// signer.
//
// A key without a last-sign state signs nothing (ErrNoSignState). The key and its state therefore move
// between machines together, encrypted for the destination (move.go).
package remotesigner
