package index

import (
	"errors"
	"testing"

	"github.com/tallystick/tallystick/explorer/explorertest"
	"github.com/tallystick/tallystick/explorer/store"
)

// The transaction hash table is partitioned into segments of SegmentSize rows. After a restart, the indexer fills the
// last segment before it starts a new one.
func TestIndexerFillsTheLastHashSegmentAfterARestart(t *testing.T) {
	chain := newFinished(t, 10, 3, 3)
	db := explorertest.SQLite(t).Open(t)
	run(t, db, until{chain, 0}, 0, Options{})
	w, err := db.Writer(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	err = w.Exec(t.Context(), "WITH RECURSIVE s (n) AS (SELECT 1 UNION ALL SELECT n + 1 FROM s WHERE n < ?)"+
		" INSERT INTO transaction_hashes SELECT 4, x'', n FROM s", store.SegmentSize-1)
	if err := errors.Join(err, w.Close()); err != nil {
		t.Fatal(err)
	}
	run(t, db, until{chain, 1}, 1, Options{})
	var segments string
	err = db.QueryRow(t.Context(),
		"SELECT group_concat(segment ORDER BY position) FROM transaction_hashes WHERE position > ?",
		int64(store.OwnAt(1))).Scan(&segments)
	if err != nil || segments != "4,5,5" {
		t.Errorf("the segments are %s, want 4,5,5: %v", segments, err)
	}
}

// The movements table is partitioned into numbered segments. Queries require that a later row never has a lower segment
// number. The test covers an oversized first segment, which a migration can leave, and a rollback into a full segment.
func TestSegmentNumbersStayOrderedAfterARollback(t *testing.T) {
	chain, d := newFinished(t, 10, 6, 3), explorertest.SQLite(t)
	db := d.Open(t)
	run(t, db, until{chain, 0}, 0, Options{})
	exec := func(query string, args ...any) {
		t.Helper()
		w, err := db.Writer(t.Context())
		if err != nil {
			t.Fatal(err)
		}
		if err := errors.Join(w.Exec(t.Context(), query, args...), w.Close()); err != nil {
			t.Fatal(err)
		}
	}
	reindex := func(want string) {
		t.Helper()
		if err := RollBack(t.Context(), db, 0); err != nil {
			t.Fatal(err)
		}
		run(t, db, until{chain, 1}, 1, Options{})
		run(t, db, until{chain, 2}, 2, Options{})
		var got string
		err := db.QueryRow(t.Context(), "SELECT group_concat(segment ORDER BY position, n) FROM movements WHERE position > 0").Scan(&got)
		if err != nil || got != want {
			t.Errorf("the segments are %s, want %s: %v", got, want, err)
		}
	}
	reindex("0,0,0,0,0,0")

	exec("DROP INDEX movements_asset") // speeds up the bulk insert below
	exec("DELETE FROM movements WHERE position = 0")
	exec("WITH RECURSIVE s (n) AS (SELECT 1 UNION ALL SELECT n + 1 FROM s WHERE n < ?)"+
		" INSERT INTO movements (position, n, type, asset, amount, reference) SELECT 0, n, 0, x'', x'', '' FROM s", store.SegmentSize+5)
	reindex("1,1,1,1,1,1")

	exec("DELETE FROM movements WHERE position = 0 AND n > ?", store.SegmentSize-4)
	reindex("0,0,0,0,1,1")
}
