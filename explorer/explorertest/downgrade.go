package explorertest

import (
	"testing"

	"github.com/tallystick/tallystick/explorer/store"
)

// undo lists the statements that reverse each migration that cannot run twice.
var undo = map[int64][]string{
	4: {
		"DROP INDEX movements_hold_reference",
		"ALTER TABLE movements DROP COLUMN hold_reference_key",
		"ALTER TABLE movements DROP COLUMN hold_reference",
	},
	5: {"DROP TABLE validator_periods"},
	6: {"DROP TABLE allowances"},
	7: {"DROP TABLE transaction_hashes", "CREATE INDEX transactions_hash ON transactions (hash, position)"},
}

// Downgrade returns a database to an earlier schema version, so that opening it runs the later migrations again.
func Downgrade(t testing.TB, w *store.Writer, version int64) {
	t.Helper()
	for migration, statements := range undo {
		if migration <= version {
			continue
		}
		for _, statement := range statements {
			if err := w.Exec(t.Context(), statement); err != nil {
				t.Fatalf("%s: %v", statement, err)
			}
		}
	}
	if err := w.Exec(t.Context(), "DELETE FROM goose_db_version WHERE version_id > ?", version); err != nil {
		t.Fatal(err)
	}
}
