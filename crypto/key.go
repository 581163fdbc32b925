package crypto

import (
	"bytes"
	"crypto/rand"
	"encoding/hex"
	"errors"
	"fmt"

	"github.com/btcsuite/btcd/btcec/v2"
	"github.com/btcsuite/btcd/btcec/v2/ecdsa"
)

// PrivateKeySize is the number of bytes in a private key.
const PrivateKeySize = 32

// ErrPrivateKey is returned for input that is not a private key: it is not 32 bytes
// long, or its value is zero or not below the curve order n. Errors about private keys
// never include the input.
var ErrPrivateKey = errors.New("not a private key")

// PrivateKey signs digests. It never reveals its secret through fmt or encoding/json;
// only Bytes returns it. The zero value is not usable. Obtain a key from GenerateKey,
// ParsePrivateKey or PrivateKeyFromBytes.
type PrivateKey struct {
	key     *btcec.PrivateKey
	address Address
}

// GenerateKey returns a new key from the system's random source. It fails only
// when that source does.
func GenerateKey() (*PrivateKey, error) {
	key, err := btcec.NewPrivateKey()
	if err != nil {
		return nil, fmt.Errorf("generate private key: %w", err)
	}
	return newPrivateKey(key, key.PubKey()), nil
}

// ParsePrivateKey parses exactly 64 hexadecimal digits of either case, with an optional
// 0x or 0X prefix. The error wraps ErrPrivateKey and never includes the text.
func ParsePrivateKey(text string) (*PrivateKey, error) {
	digits := text
	if len(text) > 1 && (text[:2] == "0x" || text[:2] == "0X") {
		digits = text[2:]
	}
	if len(digits) != 2*PrivateKeySize {
		return nil, fmt.Errorf("%w: %d characters, expected %d hexadecimal digits", ErrPrivateKey, len(digits), 2*PrivateKeySize)
	}
	b, err := hex.DecodeString(digits)
	if err != nil {
		return nil, fmt.Errorf("%w: %w", ErrPrivateKey, ErrHex)
	}
	return PrivateKeyFromBytes(b)
}

// PrivateKeyFromBytes returns the key for the 32-byte big-endian number k in b, which
// must satisfy 0 < k < n. The error wraps ErrPrivateKey. The key does not retain b.
func PrivateKeyFromBytes(b []byte) (*PrivateKey, error) {
	if len(b) != PrivateKeySize {
		return nil, fmt.Errorf("%w: %d bytes, expected %d", ErrPrivateKey, len(b), PrivateKeySize)
	}
	if bytes.Equal(b, zero32[:]) || bytes.Compare(b, curveOrder[:]) >= 0 {
		return nil, fmt.Errorf("%w: the value must be above 0 and below the curve order", ErrPrivateKey)
	}
	return newPrivateKey(btcec.PrivKeyFromBytes(b)), nil
}

// newPrivateKey takes the public key as an argument because deriving the public key is the most expensive step.
func newPrivateKey(key *btcec.PrivateKey, public *btcec.PublicKey) *PrivateKey {
	return &PrivateKey{key: key, address: addressOfPoint(public.SerializeUncompressed())}
}

// Address returns the address of the key.
func (k *PrivateKey) Address() Address { return k.address }

// Bytes returns a copy of the secret: 32 bytes, big-endian. Anyone who has it can sign
// for the address.
func (k *PrivateKey) Bytes() []byte { return k.key.Serialize() }

// PublicKey returns the uncompressed public key, 65 bytes 0x04 ‖ X ‖ Y.
func (k *PrivateKey) PublicKey() []byte { return k.key.PubKey().SerializeUncompressed() }

// Sign returns the signature of digest. The signature passes Check and recovers to the
// key's address. Signing is deterministic (RFC 6979 with SHA-256): the same key and
// digest always produce the same bytes.
func (k *PrivateKey) Sign(digest Hash) Signature {
	compact := ecdsa.SignCompact(k.key, digest[:], false)
	var s Signature
	copy(s[:], compact[1:])
	s[signatureV] = compact[0] - compactOffset
	if err := s.Check(); err != nil {
		// This error occurs only if the X coordinate of the nonce point is at least n. The probability of that
		// is 2^-127, so assume that the library is broken.
		panic("crypto: sign: " + err.Error())
	}
	return s
}

// SignRandomized is like Sign, but returns a different valid signature on every
// call. Two senders that share a key and sign the same digest can therefore tell
// their transactions apart.
//
// The randomness is additional input to RFC 6979 (section 3.6), so a faulty random
// source can repeat a signature but cannot reveal the key.
func (k *PrivateKey) SignRandomized(digest Hash) Signature {
	extra := make([]byte, 32)
	rand.Read(extra) // never fails
	return k.signWithExtra(digest, extra)
}

// signWithExtra computes ECDSA from btcec's primitives, because btcec's signing functions accept no additional
// input. If the `extra` argument is nil, the result equals that of Sign.
func (k *PrivateKey) signWithExtra(digest Hash, extra []byte) Signature {
	secret := k.key.Key.Bytes()
	defer clear(secret[:])
	nonce := btcec.NonceRFC6979(secret[:], digest[:], extra, nil, 0)
	defer nonce.Zero()

	var point btcec.JacobianPoint
	btcec.ScalarBaseMultNonConst(nonce, &point)
	point.ToAffine()
	var r, s, z btcec.ModNScalar
	r.SetBytes(point.X.Bytes())
	z.SetByteSlice(digest[:])
	s.Mul2(&r, &k.key.Key).Add(&z).Mul(nonce.InverseNonConst())

	// v is the parity of the nonce point's Y coordinate. Negating s corresponds to negating that point.
	var signature Signature
	if point.Y.IsOdd() != s.IsOverHalfOrder() {
		signature[signatureV] = 1
	}
	if s.IsOverHalfOrder() {
		s.Negate()
	}
	r.PutBytesUnchecked(signature[:signatureS])
	s.PutBytesUnchecked(signature[signatureS:signatureV])
	if err := signature.Check(); err != nil { // r or s is zero, with a probability of 2^-255
		panic("crypto: sign: " + err.Error())
	}
	return signature
}

// Format implements fmt.Formatter. For every format verb, it writes the key's address and never the secret.
func (k PrivateKey) Format(f fmt.State, _ rune) { fmt.Fprint(f, k.String()) }

// String returns "PrivateKey(address)", without the secret.
func (k PrivateKey) String() string { return "PrivateKey(" + k.address.String() + ")" }

// GoString returns the same as String.
func (k PrivateKey) GoString() string { return k.String() }

// MarshalText returns the same as String, so that encoders never inspect the key's
// fields.
func (k PrivateKey) MarshalText() ([]byte, error) { return []byte(k.String()), nil }
