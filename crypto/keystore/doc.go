// Package keystore reads and writes encrypted key files in the Web3 Secret Storage
// format, version 3, which all Ethereum wallets support.
//
// A key file is JSON. A key is derived from the raw bytes of the passphrase with scrypt or PBKDF2. Half of the
// derived key encrypts the private key with AES-128-CTR, and the other half authenticates the ciphertext with
// Keccak-256. The cryptography comes from go-ethereum. This package adds strict validation of the file before
// use, limits on the work that a malicious file can demand, a distinct error for each kind of failure, and
// atomic creation of files that only their owner can read.
//
// Files are always written with scrypt. The package also reads files that use PBKDF2,
// and the variants that other wallets produce: an empty salt, values without leading
// zeros, a 0x prefix, and passphrases in Unicode normalisation form NFKC. The MAC
// determines which interpretation is correct.
package keystore
