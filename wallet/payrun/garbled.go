package payrun

import (
	"strings"
	"unicode"

	"golang.org/x/text/encoding/charmap"

	"github.com/tallystick/tallystick/ledger"
)

// matchGarbled marks the rows that repeat a payment whose reference was read as Windows-1252 by mistake, as Łódź-1 repeats
// £ódŸ-1. Such references differ only outside ASCII. That is no proof, so the row stops the run and is never skipped.
func matchGarbled(plan Plan, rows []int, candidates []*candidate, matches map[int]match) {
	index := map[ledger.Leg]*candidate{}
	for _, c := range candidates {
		if key := masked(c.Leg); key != c.Leg && canBeGarbled(c.Reference) {
			index[key] = c
		}
	}
	for _, i := range undecided(rows, matches) {
		row := plan.payment(i).Leg
		if c := index[masked(row)]; c != nil && c.Reference != row.Reference {
			matches[i] = match{candidate: c, evidence: sameAmount, reused: true}
		}
	}
}

// canBeGarbled reports whether Windows-1252 has every character of a reference.
func canBeGarbled(reference string) bool {
	return !strings.ContainsFunc(reference, func(r rune) bool {
		_, ok := charmap.Windows1252.EncodeRune(r)
		return !ok
	})
}

// masked replaces each character of a leg's reference that is not ASCII with the same placeholder.
func masked(leg ledger.Leg) ledger.Leg {
	leg.Reference = strings.Map(func(r rune) rune {
		if r > unicode.MaxASCII {
			return unicode.ReplacementChar
		}
		return r
	}, leg.Reference)
	return leg
}
