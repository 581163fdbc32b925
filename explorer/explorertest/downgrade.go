package explorertest

import (
	"testing"

	"github.com/tallystick/tallystick/explorer/store"
)

// Downgrade marks a database as having a schema version below 4, so that opening it runs the later migrations
// again. It drops the columns of migration 4 and the tables of migrations 5 and 6.
func Downgrade(t testing.TB, w *store.Writer, version int64) {
	t.Helper()
	for _, statement := range []string{
		"DROP INDEX movements_hold_reference",
		"ALTER TABLE movements DROP COLUMN hold_reference_key",
		"ALTER TABLE movements DROP COLUMN hold_reference",
		"DROP TABLE validator_periods",
		"DROP TABLE allowances",
	} {
		if err := w.Exec(t.Context(), statement); err != nil {
			t.Fatalf("%s: %v", statement, err)
		}
	}
	if err := w.Exec(t.Context(), "DELETE FROM goose_db_version WHERE version_id > ?", version); err != nil {
		t.Fatal(err)
	}
}
