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

// Each release's explorer database has at least five captures of holds. Only the holds have the reference "order 7", but
// after migration a search for it must find the captures. The exact number of captures varies, because the fixture
// recorder repeats one capture until a competing copy fails.
func TestMigratedExplorerFindsCapturesByHoldReference(t *testing.T) {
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
