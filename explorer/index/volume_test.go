//go:build long

package index

import (
	"testing"

	"github.com/tallystick/tallystick/explorer/explorertest"
	"github.com/tallystick/tallystick/ledger"
)

// Indexing in large batches must store the same rows as indexing one block at a time. Only large batches use COPY, a
// staging table, and flushes in the middle of a block.
func TestIndexingInBulkStoresTheSameRowsAsIndexingBlockByBlock(t *testing.T) {
	useDefaultRankLimits(t)
	rankLimits.Changes = 10_000
	chain := newFinished(t, 8_000, 6_000, 600)
	top := ledger.Height(chain.blocks)
	db := explorertest.SQLite(t).Open(t)
	for h := ledger.Height(0); h <= top; h++ {
		run(t, db, until{chain, h}, h, Options{})
	}
	want := dump(t, db)
	if len(want["entries"]) < 8_000+2*6_000 {
		t.Fatalf("%d entries", len(want["entries"]))
	}
	explorertest.Each(t, func(t *testing.T, d explorertest.Database) {
		db := d.Open(t)
		run(t, db, until{chain, top}, top, Options{})
		same(t, dump(t, db), want)
		from := top / 2
		run(t, db, until{chain, top}, top, Options{From: &from})
		same(t, dump(t, db), want)
	})
}
