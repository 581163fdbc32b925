package addressbook

import (
	"maps"
	"slices"
	"strings"
	"unicode"

	"golang.org/x/text/unicode/norm"

	"github.com/tallystick/tallystick/crypto"
)

// Search is like Lookup, but if nothing matches exactly, it returns the accounts whose names contain text, sorted by
// name. That comparison ignores accents. Search is for finding accounts, never for choosing a payee.
func (b *Book) Search(text string) []crypto.Address {
	found, part := b.Lookup(text), withoutAccents(foldName(text))
	if len(found) > 0 || b == nil || part == "" {
		return found
	}
	for _, name := range slices.Sorted(maps.Keys(b.byName)) {
		if strings.Contains(withoutAccents(name), part) {
			found = append(found, b.byName[name]...)
		}
	}
	return found
}

// Accounts returns every account in the book, sorted by name.
func (b *Book) Accounts() (accounts []crypto.Address) {
	if b == nil {
		return nil
	}
	for _, name := range slices.Sorted(maps.Keys(b.byName)) {
		accounts = append(accounts, b.byName[name]...)
	}
	return accounts
}

// plainLetters replaces the letters that Unicode does not decompose into a base letter and an accent.
var plainLetters = strings.NewReplacer("ß", "ss", "æ", "ae", "œ", "oe", "ø", "o", "ł", "l", "đ", "d", "ı", "i")

// withoutAccents converts a lower-case name such as "müller" to "muller".
func withoutAccents(name string) string {
	return plainLetters.Replace(strings.Map(func(r rune) rune {
		if unicode.Is(unicode.Mn, r) {
			return -1
		}
		return r
	}, norm.NFD.String(name)))
}
