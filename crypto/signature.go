package crypto

import (
	"bytes"
	"encoding/hex"
	"errors"
	"fmt"
)

// SignatureSize is the number of bytes in a Signature.
const SignatureSize = 65

// Errors for invalid signatures. Signature.Check tests for the first three in this order, and only Recover
// returns the fourth. The messages do not depend on which library is compiled in.
var (
	ErrSignatureV = errors.New("signature: v is neither 0 nor 1")
	ErrSignatureR = errors.New("signature: r must be above 0 and below the curve order n")
	ErrSignatureS = errors.New("signature: s must be above 0 and at most n/2")
	ErrRecover    = errors.New("signature: no public key can be recovered for this digest")
)

// ErrSignatureLength is returned for input that is not SignatureSize bytes long.
var ErrSignatureLength = errors.New("signature: not 65 bytes")

// Byte offsets within a signature.
const (
	signatureS = 32
	signatureV = 64
)

var (
	// curveOrder is n, the order of secp256k1 (SEC 2, 2.4.1), big-endian.
	curveOrder = [32]byte{
		0xff, 0xff, 0xff, 0xff, 0xff, 0xff, 0xff, 0xff, 0xff, 0xff, 0xff, 0xff, 0xff, 0xff, 0xff, 0xfe,
		0xba, 0xae, 0xdc, 0xe6, 0xaf, 0x48, 0xa0, 0x3b, 0xbf, 0xd2, 0x5e, 0x8c, 0xd0, 0x36, 0x41, 0x41,
	}
	// halfOrder is n/2, rounded down, big-endian.
	halfOrder = [32]byte{
		0x7f, 0xff, 0xff, 0xff, 0xff, 0xff, 0xff, 0xff, 0xff, 0xff, 0xff, 0xff, 0xff, 0xff, 0xff, 0xff,
		0x5d, 0x57, 0x6e, 0x73, 0x57, 0xa4, 0x50, 0x1d, 0xdf, 0xe9, 0x2f, 0x46, 0x68, 0x1b, 0x20, 0xa0,
	}
	zero32 [32]byte
)

// Signature is an ECDSA signature with its recovery bit: r(32) ‖ s(32) ‖ v. The values
// r and s are big-endian, and v (0 or 1) is the parity of the Y coordinate of the
// signature's point. A Signature may contain arbitrary bytes until it has passed Check.
type Signature [SignatureSize]byte

// String returns 0x and the 130 lower-case hexadecimal digits of s.
func (s Signature) String() string { return "0x" + hex.EncodeToString(s[:]) }

// Check returns nil if v is 0 or 1, 0 < r < n and 0 < s ≤ n/2. Otherwise it returns the
// first of ErrSignatureV, ErrSignatureR and ErrSignatureS that applies.
//
// High values of s are rejected to prevent malleability: for every valid (r, s), (r,
// n-s) is also valid, so anyone could change a signed transaction's bytes. Values of v
// above 1 mean that r was reduced modulo n. They are rejected because it is infeasible
// for a signer to find such an r.
func (s Signature) Check() error {
	if s[signatureV] > 1 {
		return ErrSignatureV
	}
	r := s[:signatureS]
	if bytes.Equal(r, zero32[:]) || bytes.Compare(r, curveOrder[:]) >= 0 {
		return ErrSignatureR
	}
	half := s[signatureS:signatureV]
	if bytes.Equal(half, zero32[:]) || bytes.Compare(half, halfOrder[:]) > 0 {
		return ErrSignatureS
	}
	return nil
}

// ParseSignature parses the 65 bytes r ‖ s ‖ v. It also accepts a v of 27 or 28, as
// wallets produce, and converts it to 0 or 1. The error comes from Check or wraps
// ErrSignatureLength.
func ParseSignature(b []byte) (Signature, error) {
	if len(b) != SignatureSize {
		return Signature{}, fmt.Errorf("%w but %d", ErrSignatureLength, len(b))
	}
	s := Signature(b)
	if v := s[signatureV]; v == 27 || v == 28 {
		s[signatureV] = v - 27
	}
	if err := s.Check(); err != nil {
		return Signature{}, err
	}
	return s, nil
}
