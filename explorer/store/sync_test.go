package store_test

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/tallystick/tallystick/explorer/explorertest"
	"github.com/tallystick/tallystick/explorer/explorertest/indextest"
	"github.com/tallystick/tallystick/explorer/store"
	"github.com/tallystick/tallystick/ledger"
)

// indexedWriter opens a database that has indexed genesis, and returns it with its writer.
func indexedWriter(t *testing.T, d explorertest.Database) (*store.Store, *store.Writer) {
	db := d.Open(t)
	indextest.Update(t, db, explorertest.New(t, 1))
	return db, writerOf(t, db)
}

func moveCursor(t *testing.T, w *store.Writer, height ledger.Height) {
	t.Helper()
	if err := w.Begin(t.Context()); err != nil {
		t.Fatal(err)
	}
	if err := w.Commit(t.Context(), height); err != nil {
		t.Fatal(err)
	}
}

func TestSyncCoversCommittedBlocksWithoutWaitingForTransactions(t *testing.T) {
	explorertest.Each(t, func(t *testing.T, d explorertest.Database) {
		db, w := indexedWriter(t, d)
		err := db.View(t.Context(), func(r store.Read) error {
			if _, _, err := store.Cursor(t.Context(), r); err != nil { // a checkpoint could not pass this snapshot
				return err
			}
			moveCursor(t, w, 100)
			if err := w.Begin(t.Context()); err != nil {
				return err
			}
			if err := w.Exec(t.Context(), "UPDATE progress SET height = 200 WHERE id = 1"); err != nil {
				return err
			}
			durable, err := db.SyncTo(t.Context(), 150)
			if durable != 100 {
				t.Errorf("the blocks up to %d are durable, want 100", durable)
			}
			return err
		})
		if err != nil {
			t.Error(err)
		}
	})
}

// The test moves the write-ahead log away, so that every attempt to sync it fails.
func TestSQLiteLogIsSyncedOnlyIfTheRequestedBlocksAreNotDurable(t *testing.T) {
	d := explorertest.SQLite(t)
	log, link := d.Where+"-wal", filepath.Join(t.TempDir(), "link.db")
	if err := os.WriteFile(d.Where, nil, 0o600); err != nil {
		t.Fatal(err)
	}
	if os.Symlink(d.Where, link) == nil { // not every platform permits links
		d.Where = link
	}
	db, w := indexedWriter(t, d)
	moveCursor(t, w, 100)
	if durable, err := db.SyncTo(t.Context(), 50); durable != 100 || err != nil {
		t.Fatalf("the blocks up to %d are durable: %v", durable, err)
	}
	if err := os.Rename(log, log+".aside"); err != nil {
		t.Skip("this platform cannot move an open file: ", err)
	}
	for _, step := range []struct{ cursor, requested, durable ledger.Height }{{200, 100, 100}, {200, 101, 100}, {20, 20, 20}, {200, 21, 20}} {
		moveCursor(t, w, step.cursor)
		if durable, err := db.SyncTo(t.Context(), step.requested); durable != step.durable || (err != nil) != (step.requested > durable) {
			t.Errorf("%+v: the blocks up to %d are durable: %v", step, durable, err)
		}
	}
}

func TestSyncFlushesThePostgresLog(t *testing.T) {
	onPostgres(t, func(t *testing.T, d explorertest.Database) {
		db, w := indexedWriter(t, d)
		for height := ledger.Height(100); height < 110; height++ { // the server also flushes in the background
			moveCursor(t, w, height)
			var committed string
			if err := db.QueryRow(t.Context(), "SELECT pg_current_wal_insert_lsn()::text").Scan(&committed); err != nil {
				t.Fatal(err)
			}
			if durable, err := db.SyncTo(t.Context(), height); durable != height || err != nil {
				t.Fatalf("the blocks up to %d are durable, want %d: %v", durable, height, err)
			}
			var flushed bool
			if err := db.QueryRow(t.Context(), "SELECT pg_current_wal_flush_lsn() >= ?::text::pg_lsn", committed).Scan(&flushed); err != nil || !flushed {
				t.Fatalf("the commit of block %d is not flushed: %v", height, err)
			}
		}
	})
}
