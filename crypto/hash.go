package crypto

import (
	"encoding/hex"
	"errors"
	"fmt"
	"strings"

	"github.com/ethereum/go-ethereum/crypto/keccak"
)

// HashSize is the number of bytes in a Hash.
const HashSize = 32

// maxQuoted is the maximum number of bytes of invalid input quoted in an error.
const maxQuoted = 80

// Errors for text that is not a valid hash, address or key. They are wrapped with a
// description of the input, so test for them with errors.Is.
var (
	ErrPrefix = errors.New(`the text does not start with "0x"`)
	ErrLength = errors.New("the text has the wrong length")
	ErrHex    = errors.New("the text contains a character that is not a hexadecimal digit")
)

// Hash is a Keccak-256 hash. Its text form is 0x and 64 lower-case hexadecimal
// digits.
type Hash [HashSize]byte

// String returns the text form of h.
func (h Hash) String() string { return "0x" + hex.EncodeToString(h[:]) }

// MarshalText returns the text form of h. It never fails.
func (h Hash) MarshalText() ([]byte, error) { return []byte(h.String()), nil }

// UnmarshalText parses text with ParseHash. On error, h is unchanged.
func (h *Hash) UnmarshalText(text []byte) error {
	parsed, err := ParseHash(string(text))
	if err != nil {
		return err
	}
	*h = parsed
	return nil
}

// ParseHash reads 0x and exactly 64 hexadecimal digits of either case. The
// error wraps ErrPrefix, ErrLength or ErrHex.
func ParseHash(s string) (Hash, error) {
	var h Hash
	if err := decodeHex(h[:], s); err != nil {
		return Hash{}, fmt.Errorf("hash %s: %w", Quote(s), err)
	}
	return h, nil
}

// Keccak256 returns the Keccak-256 hash of the concatenation of parts. This is the
// original Keccak that Ethereum uses, whose padding differs from standard SHA-3. It
// does not allocate, and costs one permutation per 136 bytes.
func Keccak256(parts ...[]byte) Hash {
	h := keccak.NewLegacyKeccak256() // has assembly for amd64, unlike x/crypto's
	for _, part := range parts {
		h.Write(part)
	}
	var sum Hash
	h.Sum(sum[:0])
	return sum
}

// decodeHex fills dst from 0x and exactly 2·len(dst) hexadecimal digits.
func decodeHex(dst []byte, s string) error {
	digits, found := strings.CutPrefix(s, "0x")
	if !found {
		return ErrPrefix
	}
	if len(digits) != 2*len(dst) {
		return fmt.Errorf("%w: %d digits, expected %d", ErrLength, len(digits), 2*len(dst))
	}
	if _, err := hex.Decode(dst, []byte(digits)); err != nil {
		return ErrHex
	}
	return nil
}

// Quote formats invalid input for an error message, quoted and truncated. If the input could be a private key,
// Quote returns a placeholder instead, because people paste keys into address fields and errors end up in logs.
// A key may be mistyped, so Quote also hides hexadecimal input that is slightly shorter than a key, or longer
// than one.
func Quote(s string) string {
	const fewest = 2*PrivateKeySize - 4
	digits := 0
	for _, c := range []byte(s) {
		if c >= '0' && c <= '9' || c >= 'a' && c <= 'f' || c >= 'A' && c <= 'F' {
			digits++
		}
	}
	if digits >= fewest {
		return "(not repeated: it has the length of a hash or a private key)"
	}
	if len(s) <= maxQuoted {
		return fmt.Sprintf("%q", s)
	}
	return fmt.Sprintf("%q… (%d bytes)", s[:maxQuoted], len(s))
}
