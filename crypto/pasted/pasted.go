// Package pasted parses addresses and hashes in the forms in which people paste them:
// surrounded by spaces, quotes or commas, inside an explorer link or a wallet's payment
// link, or with 0X instead of 0x.
//
//	0xf39Fd6e51aad88F6F4ce6aB8827279cffFb92266,
//	"0xf39Fd6e51aad88F6F4ce6aB8827279cffFb92266"
//	https://etherscan.io/address/0xf39Fd6e51aad88F6F4ce6aB8827279cffFb92266
//	ethereum:0xf39Fd6e51aad88F6F4ce6aB8827279cffFb92266@1
//
// It never changes or guesses a digit. All digits must be present, and a link that
// contains two different addresses is rejected. Abbreviations (0x1a5b…5bdc) are
// rejected too, because it is cheap to generate an address with a given prefix and
// suffix.
//
// Use this package for user input and query parameters. Signed data and files that
// require a canonical form must be parsed with package crypto.
package pasted

import (
	"cmp"
	"errors"
	"fmt"
	"strings"
	"unicode"

	"github.com/tallystick/tallystick/crypto"
)

// ErrShort is returned for an abbreviated address or hash.
var ErrShort = errors.New("the value is abbreviated, and look-alikes are easy to forge: copy the full value")

// Address parses the address in text. The error wraps ErrShort or one of the errors of crypto.ParseAddress. If
// a character is not a hexadecimal digit, the error identifies the first such character.
func Address(text string) (crypto.Address, error) {
	return read(text, "address", crypto.ParseAddress)
}

// Hash parses the hash in text. Errors are as for Address.
func Hash(text string) (crypto.Hash, error) {
	return read(text, "hash", crypto.ParseHash)
}

func read[T any](text, what string, parse func(string) (T, error)) (T, error) {
	found, _ := Find(text)
	v, err := parse(found)
	if err == nil {
		return v, nil
	}
	if why := explain(found); why != nil {
		err = fmt.Errorf("%s %s: %w", what, crypto.Quote(text), why)
	}
	return v, err
}

// The lengths of an address and a hash, with 0x.
const (
	addressLength = 2 + 2*crypto.AddressSize
	hashLength    = 2 + 2*crypto.HashSize
)

// Find returns the address or hash in text as 0x followed by its 40 or 64 digits, with their case preserved. If
// text contains no such value, or more than one, ok is false and the `found` result is the input without its
// surrounding whitespace and punctuation.
func Find(text string) (found string, ok bool) {
	text = strings.TrimFunc(text, around)
	if strings.Contains(text, ":") {
		text = cmp.Or(inLink(text), text)
	}
	if digits, upper := strings.CutPrefix(text, "0X"); upper {
		text = "0x" + digits
	}
	return text, complete(text)
}

// inLink returns the address or hash in a link, or "" if the link has none or several different ones.
func inLink(link string) (only string) {
	for word := range strings.FieldsFuncSeq(link, func(r rune) bool { return !unicode.IsLetter(r) && !unicode.IsDigit(r) }) {
		switch {
		case !complete(word) || strings.EqualFold(word, only):
		case only != "":
			return ""
		default:
			only = word
		}
	}
	return only
}

// complete reports whether text is 0x or 0X followed by the digits of a full address or
// hash.
func complete(text string) bool {
	return (len(text) == addressLength || len(text) == hashLength) &&
		(strings.HasPrefix(text, "0x") || strings.HasPrefix(text, "0X")) && strings.IndexFunc(text[2:], notHex) < 0
}

// around reports whether r can be trimmed from either end of an address. This is true of whitespace, invisible
// characters and punctuation. The ellipsis (…) is excluded, because it represents omitted digits.
func around(r rune) bool {
	return unicode.IsSpace(r) || unicode.In(r, unicode.Cc, unicode.Cf) || strings.ContainsRune("\"'`“”„‟‘’‚«»‹›<>()[]{},;.", r)
}

func notHex(r rune) bool {
	return (r < '0' || r > '9') && (r < 'a' || r > 'f') && (r < 'A' || r > 'F')
}

// explain returns an error for mistakes in text that are hard to see. It returns nil if
// the error from package crypto is sufficient.
func explain(text string) error {
	if strings.Contains(text, "…") || strings.Contains(text, "..") {
		return ErrShort
	}
	for i, r := range []rune(text) {
		const fullWidth = 0xfee0 // offset from a character to its full-width form
		switch {
		case i == 0 && r == '0', i == 1 && r == 'x':
		case r > 0xff00 && r < 0xff5f:
			return fmt.Errorf("%w: %q (%U) is a full-width character, type %q instead", crypto.ErrHex, r, r, r-fullWidth)
		case i < 2 && r <= unicode.MaxASCII:
			return nil // the 0x prefix is missing
		case notHex(r):
			return fmt.Errorf("%w: found %q (%U), character %d of the value", crypto.ErrHex, r, r, i+1)
		}
	}
	return nil
}
