package crypto

import (
	"bytes"
	"encoding/hex"
	"errors"
	"fmt"
	"strings"

	"github.com/btcsuite/btcd/btcec/v2"
)

// AddressSize is the number of bytes in an Address.
const AddressSize = 20

// ErrChecksum is returned when the letter case of a mixed-case address does not match
// its EIP-55 checksum, which means that a character is wrong.
var ErrChecksum = errors.New("wrong EIP-55 checksum")

// ErrPublicKey is returned for bytes that are not an uncompressed curve point.
var ErrPublicKey = errors.New("not an uncompressed secp256k1 public key")

// Address identifies an account or an asset. It is the last 20 bytes of a Keccak-256 hash. The hash covers an
// account's uncompressed public key, or the data that identifies an asset. An address's text form is EIP-55: 0x
// and 40 hexadecimal digits, whose case is a checksum. The zero address identifies nothing.
type Address [AddressSize]byte

// String returns the EIP-55 text of a. It costs one hash.
func (a Address) String() string {
	const prefix = 2
	var text [prefix + 2*AddressSize]byte
	copy(text[:], "0x")
	digits := text[prefix:]
	hex.Encode(digits, a[:])
	sum := Keccak256(digits)
	for i, b := range a { // a digit is in upper case if the hash's digit at its position is at least 8
		digits[2*i] = hexDigits[sum[i]>>7][b>>4]
		digits[2*i+1] = hexDigits[sum[i]>>3&1][b&0x0f]
	}
	return string(text[:])
}

// hexDigits has the digits in lower and upper case. A lookup is much faster than a branch on the bits of a hash.
var hexDigits = [2]string{"0123456789abcdef", "0123456789ABCDEF"}

// MarshalText returns the EIP-55 text of a. It never fails.
func (a Address) MarshalText() ([]byte, error) { return []byte(a.String()), nil }

// UnmarshalText parses text with ParseAddress. On error, a is unchanged.
func (a *Address) UnmarshalText(text []byte) error {
	parsed, err := ParseAddress(string(text))
	if err != nil {
		return err
	}
	*a = parsed
	return nil
}

// IsZero reports whether a is the zero address.
func (a Address) IsZero() bool { return a == Address{} }

// Compare returns -1, 0 or 1 if a is less than, equal to or greater than b in byte
// order.
func (a Address) Compare(b Address) int { return bytes.Compare(a[:], b[:]) }

// ParseAddress parses 0x followed by exactly 40 hexadecimal digits. All-lowercase and
// all-uppercase addresses have no checksum and are accepted as they are. Mixed-case
// addresses must match EIP-55. The error wraps ErrPrefix, ErrLength, ErrHex or
// ErrChecksum.
func ParseAddress(s string) (Address, error) {
	var a Address
	if err := decodeHex(a[:], s); err != nil {
		return Address{}, fmt.Errorf("address %s: %w", Quote(s), err)
	}
	if mixedCase(s[len("0x"):]) && s != a.String() {
		return Address{}, fmt.Errorf("address %s: %w", Quote(s), ErrChecksum)
	}
	return a, nil
}

// mixedCase reports whether digits contains both lowercase and uppercase letters.
func mixedCase(digits string) bool {
	return strings.ContainsAny(digits, "abcdef") && strings.ContainsAny(digits, "ABCDEF")
}

// publicKeySize is the number of bytes in an uncompressed public key:
// 0x04 ‖ X(32) ‖ Y(32) (SEC 1, 2.3.3).
const publicKeySize = 65

// AddressFromPublicKey returns the address of an uncompressed public key,
// 65 bytes 0x04 ‖ X ‖ Y. The error is ErrPublicKey when the bytes have another
// form or the point is not on the curve.
func AddressFromPublicKey(uncompressed []byte) (Address, error) {
	if len(uncompressed) != publicKeySize || uncompressed[0] != 0x04 {
		return Address{}, ErrPublicKey
	}
	if _, err := btcec.ParsePubKey(uncompressed); err != nil {
		return Address{}, ErrPublicKey
	}
	return addressOfPoint(uncompressed), nil
}

// addressOfPoint returns the address of a point that is known to be on the
// curve, given as 65 bytes.
func addressOfPoint(uncompressed []byte) Address {
	sum := Keccak256(uncompressed[1:publicKeySize])
	return Address(sum[HashSize-AddressSize:])
}
