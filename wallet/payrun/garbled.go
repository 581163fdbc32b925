package payrun

import (
	"strings"
	"unicode"
	"unicode/utf8"

	"golang.org/x/text/encoding/charmap"

	"github.com/tallystick/tallystick/ledger"
)

// A reference that is read as Windows-1252 by mistake changes only outside ASCII: Łódź-1 becomes £ódŸ-1, and Müller in UTF-8
// becomes MÃ¼ller. Either the row or the earlier payment can be the garbled one. Such a match is no proof, so
// the row stops the run and is never skipped.

// canBeGarbled reports whether a leg's reference has a character outside ASCII.
func canBeGarbled(leg ledger.Leg) bool {
	return utf8.RuneCountInString(leg.Reference) < len(leg.Reference)
}

// garbledKeys returns the keys under which to store a leg, and those under which the legs are stored that can differ from it
// by a wrong encoding. Windows-1252 must have every character of one of the two references, so Март differs from Июнь.
func garbledKeys(leg ledger.Leg) (own, equal []ledger.Leg) {
	const anyScript, westernOnly = '\uFFFD', '\uFFFC'
	if !canBeGarbled(leg) {
		return nil, nil
	}
	bytes, err := charmap.Windows1252.NewEncoder().String(leg.Reference)
	if err != nil {
		return []ledger.Leg{masked(leg, anyScript)}, []ledger.Leg{masked(leg, westernOnly)}
	}
	readings := []ledger.Leg{leg}
	if utf8.ValidString(bytes) { // which can be chance, as for ÓŁ in Windows-1250
		leg.Reference = bytes
		readings = append(readings, leg)
	}
	for _, leg := range readings {
		own, equal = append(own, masked(leg, anyScript), masked(leg, westernOnly)), append(equal, masked(leg, anyScript))
	}
	return own, equal
}

// masked replaces each character of a leg's reference that is not ASCII with a placeholder.
func masked(leg ledger.Leg, placeholder rune) ledger.Leg {
	leg.Reference = strings.Map(func(r rune) rune {
		if r > unicode.MaxASCII {
			return placeholder
		}
		return r
	}, leg.Reference)
	return leg
}
