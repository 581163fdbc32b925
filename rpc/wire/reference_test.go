package wire

import (
	"strings"
	"testing"
)

func TestReferencesAreComparedInUnicodeNormalForm(t *testing.T) {
	for _, c := range []struct {
		a, b string
		same bool
	}{
		{"Caf\u00e9 7", "Cafe\u0301 7", true}, {"\u1112\u1161\u11ab", "\ud55c", true}, {"INV-1", "INV-1", true},
		{"Cafe 7", "Caf\u00e9 7", false}, {"INV-1", "inv-1", false}, {"a", "", false}, {"\ufb01", "fi", false},
	} {
		if SameReference(c.a, c.b) != c.same || SameReference(c.b, c.a) != c.same {
			t.Errorf("%+q and %+q: want the same: %v", c.a, c.b, c.same)
		}
	}
	for text, want := range map[string]bool{
		"": false, "7": true, strings.Repeat("x", 35): true, strings.Repeat("x", 36): false,
		strings.Repeat("e\u0301", 17): true, strings.Repeat("e\u0301", 18): false, // é has 2 bytes
		strings.Repeat("\u0958", 11): true, // fits the limit as written, but not after Unicode normalisation
	} {
		if PossibleReference(text) != want {
			t.Errorf("%+q: want %v", text, want)
		}
	}
}
