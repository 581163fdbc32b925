package index

import (
	"bytes"
	"context"
	"log/slog"
	"os"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/tallystick/tallystick/explorer"
	"github.com/tallystick/tallystick/explorer/explorertest"
	"github.com/tallystick/tallystick/explorer/store"
	"github.com/tallystick/tallystick/internal/awake"
	"github.com/tallystick/tallystick/ledger"
)

// TestMain makes the indexer update its ranking of asset holders in many small steps. This lets the tests interrupt an
// update partway, with a kill, restart or rollback.
func TestMain(m *testing.M) {
	rankLimits = store.RankLimits{Changes: 100, Batches: 3, Part: 8}
	os.Exit(m.Run())
}

func useDefaultRankLimits(t testing.TB) {
	small := rankLimits
	rankLimits = store.DefaultRankLimits
	t.Cleanup(func() { rankLimits = small })
}

func countRows(t *testing.T, db *store.Store, rows string) (n int) {
	t.Helper()
	if err := db.QueryRow(t.Context(), "SELECT count(*) FROM "+rows).Scan(&n); err != nil {
		t.Fatal(err)
	}
	return n
}

// If payer and payee already own the asset, indexing a transfer must not write to the tables subjects, holdings or
// ranks, because random writes are slow. Triggers make any such write fail.
func TestIndexingTransfersBetweenExistingHoldersWritesNoSubjectsHoldingsOrRanksRows(t *testing.T) {
	useDefaultRankLimits(t)
	synctest.Test(t, func(t *testing.T) {
		chain, db := newFinished(t, 50, 60, 20), explorertest.SQLite(t).Open(t)
		run(t, db, until{chain, 0}, 0, Options{})
		w, err := db.Writer(t.Context())
		if err != nil {
			t.Fatal(err)
		}
		for _, table := range []string{"subjects", "holdings", "ranks"} {
			for _, verb := range []string{"INSERT", "UPDATE", "DELETE"} {
				if err := w.Exec(t.Context(),
					"CREATE TRIGGER "+table+verb+" BEFORE "+verb+" ON "+table+
						" BEGIN SELECT raise(FAIL, 'changed'); END"); err != nil {
					t.Fatal(err)
				}
			}
		}
		w.Close()
		run(t, db, chain, ledger.Height(chain.blocks), Options{})
	})
}

func TestIndexerUpdatesTheHolderRankingWhenIdle(t *testing.T) {
	useDefaultRankLimits(t)
	rankLimits.Part = 8
	synctest.Test(t, func(t *testing.T) {
		chain, db := newFinished(t, 50, 60, 20), explorertest.SQLite(t).Open(t)
		run(t, db, chain, ledger.Height(chain.blocks), Options{})
		want := dump(t, db)
		if n := countRows(t, db, "ranks"); n != 0 {
			t.Fatalf("a busy index applied %d ranks", n)
		}
		ctx, cancel := context.WithTimeout(t.Context(), rankWhenIdleFor+time.Second)
		defer cancel()
		if err := New(db, chain, Options{Fatal: true, Reconcile: -1}).Run(ctx); err != nil {
			t.Fatal(err)
		}
		if n := countRows(t, db, "rank_changes"); n != 0 {
			t.Errorf("%d rows of changes remain", n)
		}
		same(t, dump(t, db), want)

		chain.blocks++
		ctx, cancel = context.WithTimeout(t.Context(), time.Minute)
		defer cancel()
		if err := New(db, lateBlock{chain}, Options{Fatal: true, Reconcile: -1}).Run(ctx); err != nil {
			t.Fatal(err)
		}
		if height, _ := db.Height(); int(height) != chain.blocks || countRows(t, db, "rank_changes") != 0 {
			t.Errorf("the ranking was not applied after a later block; the index is at %d", height)
		}
	})
}

// lateBlock is a block source that delays its last block long enough for the indexer to become idle.
type lateBlock struct{ *finished }

func (l lateBlock) Block(ctx context.Context, h ledger.Height) (*explorer.Block, error) {
	if int(h) == l.blocks {
		awake.Sleep(ctx, 2*rankWhenIdleFor)
	}
	return l.finished.Block(ctx, h)
}

// The index stores an account's first store.MainAssets assets differently from its later assets. For both kinds, a
// rollback or a schema migration must produce the same rows as indexing in one pass.
func TestHoldingsAreIdenticalAfterRollbackAndMigration(t *testing.T) {
	chain := explorertest.ManyAssets(t, 1, 24)
	want := single(t, chain)
	explorertest.Each(t, func(t *testing.T, d explorertest.Database) {
		db := d.Open(t)
		run(t, db, chain.Source(), chain.Top(), Options{})
		if countRows(t, db, "holdings WHERE extra = 1") == 0 || countRows(t, db, "holdings WHERE funded = 0") == 0 {
			t.Fatal("the chain has no extra assets or no emptied balances")
		}
		for _, height := range []ledger.Height{chain.Top() - 2, 9, 4} {
			if err := RollBack(t.Context(), db, height); err != nil {
				t.Fatal(err)
			}
			before := dump(t, db)
			w, err := db.Writer(t.Context())
			if err != nil {
				t.Fatal(err)
			}
			explorertest.Downgrade(t, w, 7)
			w.Close()
			db = d.Open(t)
			same(t, dump(t, db), before)
			run(t, db, chain.Source(), chain.Top(), Options{})
			same(t, dump(t, db), want)
		}
	})
}

// interrupter is a log writer that cancels a migration once the given number of steps has been logged.
type interrupter struct {
	steps  int
	cancel context.CancelFunc
}

func (i *interrupter) Write(line []byte) (int, error) {
	if bytes.Contains(line, []byte("step=")) {
		if i.steps--; i.steps == 0 {
			i.cancel()
		}
	}
	return len(line), nil
}

func TestRefusedOrInterruptedMigrationChangesNothing(t *testing.T) {
	chain := explorertest.ManyAssets(t, 4, 12)
	explorertest.Each(t, func(t *testing.T, d explorertest.Database) {
		db := d.Open(t)
		run(t, db, chain.Source(), chain.Top(), Options{})
		want := dump(t, db)
		for _, migration := range []struct {
			version   int64
			steps     int
			unchanged func() bool
		}{
			{8, 8, func() bool { return countRows(t, db, "balances") == len(want["holdings"]) }},
			{9, 4, func() bool {
				err := db.QueryRow(t.Context(), "SELECT max(segment) FROM movements").Scan(new(any))
				return err != nil && strings.Contains(err.Error(), "column")
			}},
		} {
			w, err := db.Writer(t.Context())
			if err != nil {
				t.Fatal(err)
			}
			explorertest.Downgrade(t, w, migration.version-1)
			w.Close()
			_, err = store.OpenWith(t.Context(), d.Where, store.MigrationOptions{SpareBytes: func() uint64 { return 1000 }})
			if err == nil || !strings.Contains(err.Error(), "free some space") {
				t.Fatalf("migration %d without disk space: %v", migration.version, err)
			}
			for step := 1; step <= migration.steps; step++ {
				ctx, cancel := context.WithCancel(t.Context())
				_, err := store.OpenWith(ctx, d.Where, store.MigrationOptions{Logger: slog.New(slog.NewTextHandler(&interrupter{step, cancel}, nil))})
				if err == nil || ctx.Err() == nil || !migration.unchanged() {
					t.Fatalf("step %d of migration %d was not interrupted, or left changes: %v", step, migration.version, err)
				}
			}
			db = d.Open(t)
			same(t, dump(t, db), want)
		}
	})
}
