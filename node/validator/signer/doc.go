// Package signer decides what a validator may sign. It enforces Tendermint's locking rule, and prevents double signing,
// also after the validator's data is lost, restored or copied.
//
// Double signing is voting for two different blocks at the same height, round and step. It endangers
// consensus, and the ledger penalizes it. CometBFT's file signer refuses to sign below its last-sign
// state, but that file can be stale after a power loss or a restore.
//
// # Last-sign state
//
// Signer keeps the last-sign state in the file signer's format (see nodehome). Before consensus starts,
// it advances that state to the validator's latest vote in the consensus WAL (wal.go), in the chain's commits and at connected peers
// (peers.go). Every vote is synced to the WAL before it is sent, so the WAL alone is enough after a
// crash. Peers cannot forge a vote, because it carries this validator's signature.
//
// # The lock
//
// A precommit for a block restricts the validator's later votes at that height (lockrule.go). The signer verifies the
// prevotes behind each such vote itself, whatever consensus has concluded (lock.go). It keeps the lock in a record that
// peers cannot grow or displace (lockrecord.go), and rebuilds a missing record if that is safe (lockrecovery.go).
//
// # Remote signers
//
// A vote that a remote signer fails to sign is repeated with later timestamps until it succeeds (retry.go), and its value is
// never replaced (remote.go). The node avoids the requests that tmkms refuses (oneblock.go), and probes for precommits that it
// has not seen (unseen.go).
//
// # Paused voting
//
// If the network has a vote that is missing from the local WAL, the node's data is stale. The validator may
// have been locked on a block, and may have cast other unknown votes. Voting is therefore paused until a few
// more blocks are committed without this validator (votehold.go). The pause is stored in a file, and so
// survives a restart. If paused validators halt the chain, their operators can agree to Resume.
//
// Voting is also paused if the lock record is missing and the WAL may have lost a lock, with a deleted file or through
// damage (waldamage.go). A torn tail does not pause it.
// A restore always pauses voting, because the last-sign state may be as old as the restored data (restore.go).
// A validator that could commit the first block alone has a separate pause (firstblock.go).
//
// # Duplicate keys
//
// A vote that was cast after this process started, but not by this process, comes from another machine
// with the same key, and stops the node. The vote's timestamp distinguishes it from the old votes that
// peers send back after every restart.
//
// A process listens briefly before its first signature, so it detects a copy that is already running.
// Two copies that start at the same moment both sign until they see each other's votes. That case is
// detected but not prevented.
package signer
