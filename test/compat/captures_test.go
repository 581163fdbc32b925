//go:build long

package compat

import (
	"bytes"
	"path/filepath"
	"testing"

	"github.com/tallystick/tallystick/explorer/query"
	"github.com/tallystick/tallystick/explorer/store"
	"github.com/tallystick/tallystick/test/compat/homes"
	"github.com/tallystick/tallystick/test/compat/released"
)

// In each old release's data, at least five payments capture a hold that has the reference "order 7". After migration, a
// search for that reference must find those payments, although they do not carry it themselves. The exact number varies
// between fixtures.
func TestMigratedExplorerFindsPaymentsByTheReferenceOfTheirHold(t *testing.T) {
	forEach(t, released.All, func(t *testing.T, r released.Release) {
		dir := t.TempDir()
		was, err := homes.Unpack(r.Testdata(homes.File), dir)
		if err != nil {
			t.Fatal(err)
		}
		captures := 0
		for _, q := range was.Questions {
			if q.Method == "ledger_getReceipt" {
				captures += bytes.Count(q.Answer, []byte(`"holdCaptured"`))
			}
		}
		db, err := store.Open(t.Context(), filepath.Join(dir, homes.Stopped, "data", "explorer.db"))
		if err != nil {
			t.Fatal(err)
		}
		defer db.Close()
		list, err := query.New(db, nil).Payments(t.Context(), query.PaymentFilter{Reference: "Order 7"}, query.Page{})
		if err != nil || len(list.Items) != captures || captures < 5 {
			t.Fatalf("the reference finds %+v, %v; want %d captures, and at least 5", list, err, captures)
		}
		for _, m := range list.Items {
			if m.Type != "holdCaptured" || m.HoldReference != "order 7" {
				t.Errorf("%s is a %s with the hold reference %q", m.ID, m.Type, m.HoldReference)
			}
		}
	})
}
