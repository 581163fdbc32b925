package native

import (
	"testing"

	"github.com/tallystick/tallystick/ledger"
)

func TestHistorySearchByReferenceIgnoresUnicodeNormalForm(t *testing.T) {
	event := ledger.Event{Type: ledger.EventTransfer, Reference: "Cafe\u0301 7"}
	for reference, want := range map[string]bool{"Caf\u00e9 7": true, "Cafe\u0301 7": true, "Cafe 7": false, "": false} {
		if q := (PlaceQuery{Reference: reference}); q.Concerns(&event) != want {
			t.Errorf("%+q: want %v", reference, want)
		}
	}
}
