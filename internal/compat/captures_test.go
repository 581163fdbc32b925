package compat

import (
	"path/filepath"
	"testing"

	"github.com/tallystick/tallystick/explorer/query"
	"github.com/tallystick/tallystick/explorer/store"
	"github.com/tallystick/tallystick/internal/compat/homes"
	"github.com/tallystick/tallystick/internal/compat/released"
)

// Each release indexed five captures of holds with the reference "order 7". None of them had that reference itself.
func TestMigratedCapturesHaveTheirHoldsReference(t *testing.T) {
	forEach(t, released.All, func(t *testing.T, r released.Release) {
		dir := t.TempDir()
		if _, err := homes.Unpack(r.Testdata(homes.File), dir); err != nil {
			t.Fatal(err)
		}
		db, err := store.Open(t.Context(), filepath.Join(dir, homes.Stopped, "data", "explorer.db"))
		if err != nil {
			t.Fatal(err)
		}
		defer db.Close()
		list, err := query.New(db, nil).Payments(t.Context(), query.PaymentFilter{Reference: "Order 7"}, query.Page{})
		if err != nil || len(list.Items) != 5 {
			t.Fatalf("the reference finds %+v, %v; want 5 captures", list, err)
		}
		for _, m := range list.Items {
			if m.Type != "holdCaptured" || m.HoldReference != "order 7" {
				t.Errorf("%s is a %s with the hold reference %q", m.ID, m.Type, m.HoldReference)
			}
		}
	})
}
