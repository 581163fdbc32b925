package query

import (
	"regexp"
	"slices"
	"strings"
	"unicode"

	"github.com/tallystick/tallystick/crypto"
)

// hexWord matches a possible hash or address: complete, a prefix, or shortened as pages and wallets
// display it (0x1a5b…5bdc or 0x1a5b...5bdc).
var hexWord = regexp.MustCompile(`(?i)\b(0x)?([0-9a-f]+)(?:(?:…|\.{2,3})([0-9a-f]*))?`)

// partialHex holds the leading and trailing hex digits of a hash or address, in lower case. The `ends` field is
// empty for a prefix or a complete value.
type partialHex struct{ begins, ends string }

// partialHex.whole reports whether n is a complete hash or address.
func (n partialHex) whole() bool {
	return n.ends == "" && (len(n.begins) == 2*crypto.HashSize || len(n.begins) == 2*crypto.AddressSize)
}

// hexIn finds up to maxMatches hashes and addresses in pasted text, such as a link or a list. A
// partial value without 0x counts only if it is the entire text.
func hexIn(text string) (list []partialHex) {
	const maxMatches = 20
	text = strings.TrimFunc(text, func(r rune) bool { return r != '…' && !unicode.IsLetter(r) && !unicode.IsDigit(r) })
	for _, at := range hexWord.FindAllStringSubmatchIndex(text, -1) {
		n := partialHex{begins: strings.ToLower(text[at[4]:at[5]])}
		if at[6] >= 0 {
			n.ends = strings.ToLower(text[at[6]:at[7]])
		}
		alone := at[0] == 0 && at[1] == len(text)
		switch rest := text[at[1]:]; {
		case rest != "" && strings.IndexFunc(rest, func(r rune) bool { return unicode.IsLetter(r) || unicode.IsDigit(r) }) == 0:
			// An ordinary word that starts with hex digits.
		case len(n.begins)+len(n.ends) < minPrefix || len(n.begins) > 2*crypto.HashSize || len(n.ends) > 2*crypto.HashSize:
		case at[2] < 0 && !alone && !n.whole():
		case !slices.Contains(list, n) && len(list) < maxMatches:
			list = append(list, n)
		}
	}
	return list
}

// HashIn returns the first complete hash in pasted text.
func HashIn(text string) (hash crypto.Hash, ok bool) {
	for _, n := range hexIn(text) {
		if hash, err := crypto.ParseHash("0x" + n.begins); err == nil {
			return hash, true
		}
	}
	return hash, false
}
