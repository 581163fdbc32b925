package store_test

import (
	"testing"

	"github.com/tallystick/tallystick/explorer/explorertest"
)

// A migration must run ANALYZE in the transaction that records the new schema version. Otherwise, a crash between the
// two steps would leave the new tables without planner statistics.
func TestMigrationRunsAnalyzeInsideItsTransaction(t *testing.T) {
	onPostgres(t, func(t *testing.T, d explorertest.Database) {
		ctx := t.Context()
		w, err := d.Open(t).Writer(ctx)
		must(t, err)
		explorertest.Downgrade(t, w, 7)
		must(t, w.Exec(ctx, "INSERT INTO balances (account, asset, total) VALUES ('a', 'b', 'c')"))
		must(t, w.Close())
		var tables int // xmin is the transaction that wrote a row
		must(t, d.Open(t).QueryRow(ctx, "SELECT count(DISTINCT starelid) FROM pg_statistic s JOIN goose_db_version v ON v.xmin = s.xmin"+
			" WHERE version_id = 8 AND starelid IN ('holdings'::regclass, 'ranks'::regclass)").Scan(&tables))
		if tables != 2 {
			t.Errorf("the migration's transaction analysed %d of its 2 tables", tables)
		}
	})
}
