package index

import (
	"testing"

	"github.com/tallystick/tallystick/explorer/explorertest"
	"github.com/tallystick/tallystick/ledger"
)

// An unhandled event type would stop the indexer. The test events have empty fields, so errors other than "unknown
// event" are ignored.
func TestIndexerHandlesEveryEventType(t *testing.T) {
	w, err := explorertest.SQLite(t).Open(t).Writer(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	defer w.Close()
	if err := w.Begin(t.Context()); err != nil {
		t.Fatal(err)
	}
	for _, kind := range append(ledger.EventTypes(), 200) {
		e := &ledger.Event{Type: kind}
		err := (&blockIndexer{state: newState(w), ctx: t.Context()}).apply(e)
		if unknown := err != nil && err.Error() == unknownEvent(e).Error(); unknown != (kind == 200) {
			t.Errorf("%s: %v", kind.Name(), err)
		}
	}
}
