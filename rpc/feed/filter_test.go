package feed

import (
	"testing"

	"github.com/tallystick/tallystick/ledger"
)

func TestReferenceFilterIgnoresUnicodeNormalForm(t *testing.T) {
	composed, decomposed := "Caf\u00e9 7", "Cafe\u0301 7"
	f := Filter{Reference: &composed}
	for reference, want := range map[string]bool{composed: true, decomposed: true, "Cafe 7": false, "": false} {
		if f.chooses(&ledger.Event{Type: ledger.EventTransfer, Reference: reference}, nil) != want {
			t.Errorf("%+q: want %v", reference, want)
		}
	}
}
