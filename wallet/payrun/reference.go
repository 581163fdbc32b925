package payrun

import (
	"strings"
	"unicode"
	"unicode/utf8"

	"github.com/tallystick/tallystick/internal/csvfile"
	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/rpc/wire"
)

// Two references are equal if they have the same words. They are also equal if they have the same compact form, unless
// both are grouped.

// words returns the letters and numbers of a reference, without case, accents, and the zeros that spreadsheets and people
// add to numbers or remove from them.
func words(reference string) string {
	isLetter := func(r rune) bool { return unicode.IsLetter(r) || unicode.IsMark(r) }
	isSeparator := func(r rune) bool { return !isLetter(r) && !unicode.IsNumber(r) }
	list := make([]string, 0, 8)
	for rest := withoutZeroFraction(reference); ; {
		text := strings.TrimLeftFunc(rest, isSeparator)
		if text == "" {
			return strings.Join(list, " ")
		}
		if rest = strings.TrimLeftFunc(text, unicode.IsNumber); len(rest) == len(text) {
			rest = strings.TrimLeftFunc(text, isLetter)
		}
		list = append(list, compact(text[:len(text)-len(rest)]))
	}
}

// withoutZeroFraction returns 123 for a reference such as 123.00 or 123,0, and other references unchanged.
func withoutZeroFraction(reference string) string {
	fraction := strings.TrimLeftFunc(reference, unicode.IsNumber)
	if mark := strings.TrimRight(fraction, "0"); mark == "." || mark == "," {
		return strings.TrimSuffix(reference, fraction)
	}
	return reference
}

// inASCII spells the Latin letters that Unicode does not decompose, as exports to ASCII do.
var inASCII = strings.NewReplacer("ł", "l", "ø", "o", "đ", "d", "ħ", "h", "ı", "i", "ß", "ss", "æ", "ae", "œ", "oe")

func compact(reference string) string {
	text := csvfile.Fold(reference)
	if utf8.RuneCountInString(text) < len(text) {
		text = inASCII.Replace(text)
	}
	return strings.TrimLeft(text, "0")
}

// isGrouped reports whether the separators between a reference's digits may have a meaning, as in 1-12 and 11-2. Those in a
// long number do not.
func isGrouped(reference string) bool {
	const longNumber = 10
	groups := 0
	digits := 0
	inGroup := false
	for _, r := range reference {
		isDigit := unicode.IsNumber(r)
		if isDigit {
			digits++
		}
		if isDigit && !inGroup {
			groups++
		}
		inGroup = isDigit
	}
	return groups > 1 && digits < longNumber
}

// A referenceKey is a leg whose reference is in one of the forms in which references are compared.
type referenceKey struct {
	leg  ledger.Leg
	form referenceForm
}

type referenceForm int

const (
	asWords referenceForm = iota
	asGrouped
	asUngrouped
)

// referenceKeys returns the keys under which to store a leg, and those under which legs with an equal reference are stored.
func referenceKeys(leg ledger.Leg) (own, equal []referenceKey) {
	keyOf := func(text string, form referenceForm) referenceKey {
		return referenceKey{payment{Leg: leg}.withReference(text), form}
	}
	short := compact(leg.Reference)
	spelled := keyOf(words(leg.Reference), asWords)
	grouped := keyOf(short, asGrouped)
	ungrouped := keyOf(short, asUngrouped)
	if isGrouped(leg.Reference) {
		return []referenceKey{spelled, grouped}, []referenceKey{spelled, ungrouped}
	}
	return []referenceKey{spelled, ungrouped}, []referenceKey{spelled, ungrouped, grouped}
}

// normal returns a leg with the Unicode form in which references are compared.
func normal(leg ledger.Leg) ledger.Leg {
	leg.Reference = wire.NormalReference(leg.Reference)
	return leg
}
