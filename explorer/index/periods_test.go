package index

import (
	"testing"

	"github.com/tallystick/tallystick/explorer/explorertest"
	"github.com/tallystick/tallystick/explorer/store"
	"github.com/tallystick/tallystick/ledger"
)

// outageChain returns a chain in which missed votes, validator outages, network halts and a key rotation overlap.
// Validator m1 counts as down after missing 5 blocks, and m2 after missing 58.
func outageChain(t *testing.T) *explorertest.Chain {
	chain := explorertest.New(t, 5)
	chain.Vote(3, 10)
	chain.Vote(4, 10, "m1", "m2")
	chain.Vote(2, 10, "m2")
	chain.Vote(2, 4, "m1", "m2")
	chain.Vote(1, 100, "m1", "m2")
	chain.Vote(5, 2, "m1", "m2")
	chain.RotateKey("m1", "new", 10, "m1", "m2")
	chain.Vote(6, 10, "new", "m2")
	chain.Vote(5, 40, "m2")
	chain.Vote(36, 1, "m2")
	chain.Vote(2, 1)
	return chain
}

// At each of the first 30 heights, the indexer restarts, indexes one extra block and rolls it back. The final rows must
// equal those of an uninterrupted run.
func TestOutageRowsAreCorrectAfterRestartsAndRollbacks(t *testing.T) {
	const eventful = 30
	chain := outageChain(t)
	want := single(t, chain)
	if rows := want[store.ValidatorPeriods.Name()]; len(rows) != 4+3+4 {
		t.Fatalf("want 4 terms, 3 outages and 4 halts, got %q", rows)
	}
	explorertest.Each(t, func(t *testing.T, d explorertest.Database) {
		db := d.Open(t)
		run(t, db, until{chain.Source(), 0}, 0, Options{})
		w, err := db.Writer(t.Context())
		if err != nil {
			t.Fatal(err)
		}
		defer w.Close()
		for height := ledger.Height(1); height <= eventful; height++ {
			resume(t, db, w, chain, height)
			before := dump(t, db)
			resume(t, db, w, chain, height+1)
			if err := rollBack(t.Context(), w, height); err != nil {
				t.Fatal(err)
			}
			same(t, dump(t, db), before)
		}
		resume(t, db, w, chain, chain.Top())
		same(t, dump(t, db), want)
	})
}

// resume loads the indexer's state and indexes the blocks up to `last`, without the pauses of Index.Run.
func resume(t *testing.T, db *store.Store, w *store.Writer, chain *explorertest.Chain, last ledger.Height) {
	t.Helper()
	ctx := t.Context()
	x := New(db, chain.Source(), Options{})
	s := newState(w)
	height, _ := db.Height()
	if err := s.load(ctx, height); err != nil {
		t.Fatal(err)
	}
	err := w.Begin(ctx)
	for height++; err == nil && height <= last; height++ {
		err = x.write(ctx, s, chain.At(height))
	}
	if err != nil {
		t.Fatal(err)
	}
	if err := s.commit(ctx, last); err != nil {
		t.Fatal(err)
	}
}

// The schema is migrated during a validator outage. The migration must compute the same outage rows as the indexer, and
// indexing must then resume correctly.
func TestMigrationBackfillsValidatorOutages(t *testing.T) {
	const height = 16
	chain := outageChain(t)
	want := single(t, chain)
	explorertest.Each(t, func(t *testing.T, d explorertest.Database) {
		db := d.Open(t)
		run(t, db, until{chain.Source(), height}, height, Options{})
		before := dump(t, db)
		w, err := db.Writer(t.Context())
		if err != nil {
			t.Fatal(err)
		}
		explorertest.Downgrade(t, w, 1)
		if err := w.Close(); err != nil {
			t.Fatal(err)
		}
		db = d.Open(t)
		same(t, dump(t, db), before)
		run(t, db, chain.Source(), chain.Top(), Options{})
		same(t, dump(t, db), want)
	})
}
