package store_test

import (
	"errors"
	"testing"

	"github.com/tallystick/tallystick/explorer/explorertest"
	"github.com/tallystick/tallystick/explorer/store"
)

// Tables of an earlier version are not brought forward while their own program still
// writes them.
func TestTablesInUseStayAsTheyAre(t *testing.T) {
	explorertest.Each(t, func(t *testing.T, d explorertest.Database) {
		w, err := d.Open(t).Writer(t.Context())
		if err != nil {
			t.Fatal(err)
		}
		explorertest.Downgrade(t, w, 1)
		if s, err := store.Open(t.Context(), d.Where); !errors.Is(err, store.ErrBusy) {
			t.Errorf("they were opened: %v", err)
			if err == nil {
				s.Close()
			}
		}
		if err := w.Close(); err != nil {
			t.Fatal(err)
		}
		d.Open(t)
	})
}
