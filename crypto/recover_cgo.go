//go:build cgo && !gofuzz

package crypto

import "github.com/ethereum/go-ethereum/crypto/secp256k1"

// RecoveryLibrary names the library that Recover uses in this build.
const RecoveryLibrary = "libsecp256k1"

// recoverChecked recovers the signer with libsecp256k1. This file has the same build
// constraint as go-ethereum's wrapper. The signature must have passed Check.
func recoverChecked(digest Hash, sig Signature) (Address, error) {
	key, err := secp256k1.RecoverPubkey(digest[:], sig[:])
	if err != nil {
		return Address{}, ErrRecover
	}
	return addressOfPoint(key), nil
}
