package index

import (
	"fmt"
	"testing"

	"github.com/tallystick/tallystick/explorer/explorertest"
	"github.com/tallystick/tallystick/explorer/store"
	"github.com/tallystick/tallystick/ledger"
)

func TestAllowanceAndRecoveryRowsAreCorrectAfterRestartOrRollback(t *testing.T) {
	chain := explorertest.NewLatest(t, 6)
	chain.GrowAllowances(20)
	chain.StartRecovery()
	chain.GrowAllowances(20)
	want := single(t, chain)
	explorertest.Each(t, func(t *testing.T, d explorertest.Database) {
		db, rows := d.Open(t), map[ledger.Height]map[string][]string{}
		heights := []ledger.Height{0, 4, 20, 21, 33, chain.Top()}
		for _, h := range heights {
			run(t, db, until{chain.Source(), h}, h, Options{})
			rows[h] = dump(t, db)
		}
		same(t, rows[chain.Top()], want)
		for i := len(heights) - 2; i >= 0; i-- {
			if err := RollBack(t.Context(), db, heights[i]); err != nil {
				t.Fatal(err)
			}
			same(t, dump(t, db), rows[heights[i]])
		}
	})
}

// For schema versions 1 to 5, a migration fails partway and is retried. Allowances must then be indexed correctly.
func TestAllowancesAreIndexedAfterAMigration(t *testing.T) {
	chain := explorertest.NewLatest(t, 7)
	chain.Grow(3)
	chain.GrowAllowances(6)
	want := single(t, chain)
	if len(want["allowances"]) == 0 {
		t.Fatal("the chain has no allowances")
	}
	migrate := func(t *testing.T, version int64) {
		explorertest.Each(t, func(t *testing.T, d explorertest.Database) {
			db := d.Open(t)
			run(t, db, until{chain.Source(), 3}, 3, Options{})
			alter(t, db, func(w *store.Writer) error {
				explorertest.Downgrade(t, w, version)
				// Make the migration fail, by taking the name of an SQL index that it creates.
				return w.Exec(t.Context(), "CREATE INDEX allowances_spender ON counts (value)")
			})
			if s, err := store.Open(t.Context(), d.Where); err == nil {
				s.Close()
				t.Fatal("the migration did not fail")
			}
			d.Exec(t, "DROP INDEX allowances_spender")
			db = d.Open(t)
			run(t, db, chain.Source(), chain.Top(), Options{})
			same(t, dump(t, db), want)
		})
	}
	for version := int64(1); version <= 5; version++ {
		t.Run(fmt.Sprint("schema", version), func(t *testing.T) { migrate(t, version) })
	}
}

func alter(t *testing.T, db *store.Store, do func(*store.Writer) error) {
	t.Helper()
	w, err := db.Writer(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	defer w.Close()
	if err := do(w); err != nil {
		t.Fatal(err)
	}
}
