package wire

import (
	"crypto/sha256"
	"encoding/binary"
	"iter"
	"strings"
	"unicode"

	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/ledger"
)

const (
	// MaxSieveBytes is the largest size of a Sieve.
	MaxSieveBytes = 256 << 10
	// sieveBytesPerKey lets about one other payment in 10,000 pass.
	sieveBytesPerKey = 3
)

// Sieve is a Bloom filter that lets ledger_listDebits omit payments that resemble none of the caller's. A payment passes
// if the sieve has its payee together with its amount, or together with the digits of its reference. The description
// of that method specifies the format. A sieve must not be empty.
//
// Only the digits 1 to 9 count, because they survive any change of case, accents, punctuation or leading zeros. The caller
// can therefore compare references loosely, and the node needs to know neither its rules nor its version of Unicode.
type Sieve Bytes

// NewSieve returns a sieve that is sized for a number of amounts and references.
func NewSieve(keys int) Sieve { return make(Sieve, min(max(keys, 8)*sieveBytesPerKey, MaxSieveBytes)) }

// AddAmount lets the payments of an amount to a payee pass.
func (s Sieve) AddAmount(payee crypto.Address, amount ledger.Amount) { s.add(amountKey(payee, amount)) }

// AddReference lets the payments to a payee pass if their references have the same digits as this one.
func (s Sieve) AddReference(payee crypto.Address, reference string) {
	s.add(referenceKey(payee, reference))
}

// Passes reports whether the leg may have an amount or a reference that was added for its payee.
func (s Sieve) Passes(leg ledger.Leg) bool {
	return s.has(amountKey(leg.To, leg.Amount)) || s.has(referenceKey(leg.To, leg.Reference)) ||
		strings.ContainsFunc(leg.Reference, mayHideDigit)
}

// mayHideDigit reports whether normalisation might turn a character into a digit, as it does with ² and ①.
func mayHideDigit(r rune) bool { return r > unicode.MaxASCII && !unicode.IsLetter(r) }

type sieveKey [sha256.Size]byte

// keyTextBytes holds the text of any key, which therefore needs no allocation.
const keyTextBytes = 64

func amountKey(payee crypto.Address, amount ledger.Amount) sieveKey {
	text := append(append(make([]byte, 0, keyTextBytes), payee[:]...), '=')
	return sha256.Sum256(append(text, amount.String()...))
}

func referenceKey(payee crypto.Address, reference string) sieveKey {
	text := append(append(make([]byte, 0, keyTextBytes), payee[:]...), '#')
	for _, c := range []byte(reference) {
		if '1' <= c && c <= '9' {
			text = append(text, c)
		}
	}
	return sha256.Sum256(text)
}

// bits returns the byte index and the mask of each of a key's bits.
func (s Sieve) bits(key sieveKey) iter.Seq2[uint32, byte] {
	return func(yield func(uint32, byte) bool) {
		for i := 0; i < len(key); i += 4 {
			if bit := binary.BigEndian.Uint32(key[i:]) % uint32(8*len(s)); !yield(bit/8, 1<<(bit%8)) {
				return
			}
		}
	}
}

func (s Sieve) add(key sieveKey) {
	for i, mask := range s.bits(key) {
		s[i] |= mask
	}
}

func (s Sieve) has(key sieveKey) bool {
	for i, mask := range s.bits(key) {
		if s[i]&mask == 0 {
			return false
		}
	}
	return true
}
