// Package crypto implements the ledger's keys, addresses, hashes and signatures. They
// are the same as Ethereum's, so any Ethereum wallet, library or hardware device can
// hold keys for this ledger:
//
//   - A key is a scalar on the secp256k1 curve (SEC 2).
//   - An address is the last 20 bytes of the Keccak-256 hash of the uncompressed public
//     key. Its text form is EIP-55.
//   - A signature is ECDSA with a recovery bit, so it identifies its signer: Recover
//     returns the address that signed a digest.
//   - An HSM or key management service returns only (r, s). The functions in
//     external.go convert that to a recoverable signature.
//   - Wallets sign digests of EIP-712 typed data. The building blocks are in eip712.go.
//
// Signature recovery is consensus-critical: every validator must accept exactly the same signatures and recover
// the same signer from each. The curve arithmetic uses libsecp256k1 if cgo is enabled, and btcec otherwise.
// Neither library defines which signatures are valid. Signature.Check decides validity before either library is
// called, and any failure in a library is reported as ErrRecover. A differential fuzz test checks that the two
// libraries agree.
//
// The package does no I/O other than reading the system's random source, has no state
// other than a pool of hashers, and is safe for concurrent use. Key files and mnemonics
// are in the keystore and mnemonic packages, so that the ledger does not import their
// dependencies.
package crypto
