package store_test

import (
	"testing"

	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/explorer/explorertest"
	"github.com/tallystick/tallystick/explorer/store"
)

// Migration 7 partitions the transaction hashes into segments of SegmentSize rows, as the indexer does. A lookup must
// find a hash on both sides of a segment boundary.
func TestMigrationPartitionsTransactionHashesIntoSegments(t *testing.T) {
	const count = store.SegmentSize + 2
	hash := crypto.Hash{0, 0xff, 0x80, 0, 4, 29: 29, 30: 0, 31: 0xc3} // invalid UTF-8, in case SQL treats it as text
	d := explorertest.SQLite(t)
	w, err := d.Open(t).Writer(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	explorertest.Downgrade(t, w, 6)
	exec := func(query string, args ...any) {
		if err := w.Exec(t.Context(), query, args...); err != nil {
			t.Fatal(err)
		}
	}
	exec("DROP TABLE transactions") // the migration reads only two columns, and narrow rows are quicker to create
	exec("CREATE TABLE transactions (position INTEGER PRIMARY KEY, hash BYTEA)")
	exec("CREATE INDEX transactions_hash ON transactions (hash) WHERE position = 0")
	exec(
		"WITH RECURSIVE s (n) AS (SELECT 1 UNION ALL SELECT n + 1 FROM s "+
			"WHERE n < ?) INSERT INTO transactions SELECT 3 * n, ? FROM s",
		count, make([]byte, 32))
	exec("UPDATE transactions SET hash = ? WHERE position IN (?, ?)", hash[:], 3*store.SegmentSize, 3*(store.SegmentSize+1))
	if err := w.Close(); err != nil {
		t.Fatal(err)
	}

	db := d.Open(t)
	var inSecond int
	if err := db.QueryRow(t.Context(), "SELECT count(*) FROM transaction_hashes WHERE segment = 1").Scan(&inSecond); err != nil || inSecond != 2 {
		t.Errorf("the second segment has %d transactions, want 2: %v", inSecond, err)
	}
	var found, first int
	err = db.QueryRow(t.Context(), "SELECT count(*), min(position) FROM ("+db.HashPositions("short_hash = ?")+") p", store.ShortHash(hash)).Scan(&found, &first)
	if err != nil || found != 2 || first != 3*store.SegmentSize {
		t.Errorf("found %d positions from %d, want one on each side of the segment boundary: %v", found, first, err)
	}
}
