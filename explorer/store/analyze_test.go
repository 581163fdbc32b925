package store_test

import (
	"testing"

	"github.com/tallystick/tallystick/explorer/explorertest"
	"github.com/tallystick/tallystick/explorer/store"
)

func TestWriterRunsAnalyzeWhenATableDoublesInSize(t *testing.T) {
	onPostgres(t, func(t *testing.T, d explorertest.Database) {
		ctx, db := t.Context(), d.Open(t)
		w, err := db.Writer(ctx)
		must(t, err)
		defer w.Close()
		must(t, w.Exec(ctx, "ALTER TABLE subjects SET (autovacuum_enabled = off)"))
		var rows int64
		for _, step := range []struct{ rows, analysed int64 }{{100, 0}, {12_000, 12_000}, {22_000, 12_000}, {32_000, 32_000}} {
			must(t, w.Begin(ctx))
			for ; rows < step.rows; rows++ {
				w.Add(store.Subjects, make([]byte, 20), rows)
			}
			must(t, w.Commit(ctx, 1))
			var analysed int64
			must(t, db.QueryRow(ctx, "SELECT greatest(reltuples, 0)::bigint FROM pg_class WHERE oid = 'subjects'::regclass").Scan(&analysed))
			if analysed != step.analysed {
				t.Errorf("with %d rows, the statistics cover %d, want %d", rows, analysed, step.analysed)
			}
		}
	})
}
