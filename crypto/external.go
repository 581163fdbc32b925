package crypto

import (
	"bytes"
	"encoding/asn1"
	"errors"
	"fmt"
	"math/big"
)

// HSMs and key management services sign with secp256k1 but do not use Ethereum's
// formats. They return only (r, s), in DER or as 64 bytes, with s in either half of its
// range, and they export public keys in X.509 form. This file converts those values to
// a Signature and an Address.

// Errors for signatures from an HSM or key management service.
var (
	ErrSignatureDER = errors.New("signature: not an ASN.1 DER sequence of two numbers")
	ErrSigner       = errors.New("signature: not made by the expected key over this digest")
)

// maxDERSize is the maximum size of a DER signature: a sequence of two 33-byte
// integers, each with a two-byte header.
const maxDERSize = 2 + 2*(2+33)

// SignatureFromDER converts a DER-encoded ECDSA signature to a Signature. The input must be SEQUENCE { r
// INTEGER, s INTEGER } (RFC 3279) in strict DER, with no trailing bytes. High-level PKCS #11 libraries, AWS KMS
// and Google Cloud KMS return this format. SignatureFromDER decodes r and s and then behaves like
// CompleteSignature. Its error may also wrap ErrSignatureDER.
func SignatureFromDER(der []byte, digest Hash, signer Address) (Signature, error) {
	var pair struct{ R, S *big.Int }
	if len(der) > maxDERSize {
		return Signature{}, fmt.Errorf("%w: %d bytes, at most %d", ErrSignatureDER, len(der), maxDERSize)
	}
	if _, err := asn1.Unmarshal(der, &pair); err != nil {
		return Signature{}, fmt.Errorf("%w: %w", ErrSignatureDER, err)
	}
	// asn1.Unmarshal ignores data after the sequence, and after the two integers inside it. To detect such
	// data, re-encode the integers and compare the result with the input.
	if canonical, err := asn1.Marshal(pair); err != nil || !bytes.Equal(canonical, der) {
		return Signature{}, fmt.Errorf("%w: more than two numbers, or bytes after them", ErrSignatureDER)
	}
	switch {
	case pair.R.Sign() < 0 || pair.R.BitLen() > 256:
		return Signature{}, ErrSignatureR
	case pair.S.Sign() < 0 || pair.S.BitLen() > 256:
		return Signature{}, ErrSignatureS
	}
	var r, s [32]byte
	pair.R.FillBytes(r[:])
	pair.S.FillBytes(s[:])
	return CompleteSignature(r, s, digest, signer)
}

// CompleteSignature builds a Signature from big-endian r and s. It normalises s to the
// lower half of its range, as Check requires, and finds the v for which digest recovers
// to signer. The result therefore passes Check, and Recover returns signer for it.
//
// The error is ErrSignatureR or ErrSignatureS if a number is out of range, and wraps ErrSigner if the signature
// is by another key or over another digest. A call performs one or two public key recoveries.
func CompleteSignature(r, s [32]byte, digest Hash, signer Address) (Signature, error) {
	order, number := new(big.Int).SetBytes(curveOrder[:]), new(big.Int).SetBytes(s[:])
	if number.Sign() == 0 || number.Cmp(order) >= 0 {
		return Signature{}, ErrSignatureS
	}
	if number.Cmp(new(big.Int).SetBytes(halfOrder[:])) > 0 {
		number.Sub(order, number).FillBytes(s[:])
	}
	var signature Signature
	copy(signature[:], r[:])
	copy(signature[signatureS:], s[:])
	if err := signature.Check(); err != nil {
		return Signature{}, err
	}
	for v := range byte(2) {
		signature[signatureV] = v
		if address, err := Recover(digest, signature); err == nil && address == signer {
			return signature, nil
		}
	}
	return Signature{}, fmt.Errorf("%w: want the key of %s", ErrSigner, signer)
}

// Object identifiers of RFC 5480 and SEC 2.
var (
	ecPublicKey = asn1.ObjectIdentifier{1, 2, 840, 10045, 2, 1}
	curveOfKey  = asn1.ObjectIdentifier{1, 3, 132, 0, 10}
)

// AddressFromPKIX returns the address of an X.509 public key, as exported by key
// management services: a DER-encoded SubjectPublicKeyInfo for the secp256k1 curve. The
// caller must decode any PEM first. The error wraps ErrPublicKey.
func AddressFromPKIX(der []byte) (Address, error) {
	var info struct {
		Algorithm struct{ Algorithm, Curve asn1.ObjectIdentifier }
		Key       asn1.BitString
	}
	rest, err := asn1.Unmarshal(der, &info)
	switch {
	case err != nil:
		return Address{}, fmt.Errorf("%w: %w", ErrPublicKey, err)
	case len(rest) > 0:
		return Address{}, fmt.Errorf("%w: %d trailing bytes", ErrPublicKey, len(rest))
	case !info.Algorithm.Algorithm.Equal(ecPublicKey) || !info.Algorithm.Curve.Equal(curveOfKey):
		return Address{}, fmt.Errorf("%w: the key has algorithm %s, curve %s",
			ErrPublicKey, info.Algorithm.Algorithm, info.Algorithm.Curve)
	case info.Key.BitLength != 8*publicKeySize:
		return Address{}, fmt.Errorf("%w: %d bits, want the %d of an uncompressed point", ErrPublicKey, info.Key.BitLength, 8*publicKeySize)
	}
	return AddressFromPublicKey(info.Key.Bytes)
}
