package crypto

import (
	"github.com/btcsuite/btcd/btcec/v2/ecdsa"
)

// Recover returns the address of the key that signed digest. The error comes from
// sig.Check, or is ErrRecover if no key matches: r is not the X coordinate of a curve
// point, or the key would be the point at infinity. Results and errors are the same on
// every platform, with or without cgo. It takes tens of microseconds with cgo, and
// three to four times as long without.
//
// Any r that is on the curve recovers to some address, so success proves nothing until
// the caller compares the address with the expected one.
func Recover(digest Hash, sig Signature) (Address, error) {
	if err := sig.Check(); err != nil {
		return Address{}, err
	}
	return recoverChecked(digest, sig)
}

// compactOffset is added to the recovery bit of an uncompressed key in Bitcoin's
// compact signature format, which btcec uses.
const compactOffset = 27

// recoverBtcec recovers the signer with btcec, in pure Go. It is included in every
// build so that tests can compare it with libsecp256k1. The signature must have passed
// Check.
func recoverBtcec(digest Hash, sig Signature) (Address, error) {
	var compact [SignatureSize]byte
	compact[0] = compactOffset + sig[signatureV]
	copy(compact[1:], sig[:signatureV])
	key, _, err := ecdsa.RecoverCompact(compact[:], digest[:])
	if err != nil {
		return Address{}, ErrRecover
	}
	return addressOfPoint(key.SerializeUncompressed()), nil
}
