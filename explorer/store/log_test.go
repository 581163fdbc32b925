package store

import (
	"context"
	"database/sql"
	"os"
	"path/filepath"
	"testing"
)

func TestWALStaysSmallUnderOverlappingReads(t *testing.T) {
	t.Parallel()
	file := filepath.Join(t.TempDir(), "explorer.db")
	s, err := Open(t.Context(), file)
	if err != nil {
		t.Fatal(err)
	}
	defer s.Close()
	w, err := s.Writer(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	defer w.Close()
	const limit, written = 1 << 20, 16
	w.longLog, w.nextLog = limit, limit

	read := func() *sql.Tx {
		tx, err := s.read.BeginTx(context.Background(), nil)
		if err == nil {
			err = tx.QueryRow("SELECT count(*) FROM progress").Scan(new(int))
		}
		if err != nil {
			t.Error(err)
		}
		return tx
	}
	stop, stopped := make(chan struct{}), make(chan struct{})
	reading := read()
	go func() {
		defer close(stopped)
		for {
			next := read() // starts before the previous read ends
			reading.Rollback()
			reading = next
			select {
			case <-stop:
				reading.Rollback()
				return
			default:
			}
		}
	}()
	defer func() { close(stop); <-stopped }()

	if err := w.Exec(t.Context(), "CREATE TABLE filler (x)"); err != nil {
		t.Fatal(err)
	}
	for range written {
		if err := w.Begin(t.Context()); err != nil {
			t.Fatal(err)
		}
		if err := w.Exec(t.Context(), "INSERT INTO filler VALUES (randomblob(1048576))"); err != nil {
			t.Fatal(err)
		}
		if err := w.CommitAside(t.Context()); err != nil {
			t.Fatal(err)
		}
	}
	info, err := os.Stat(file + "-wal")
	if err != nil {
		t.Fatal(err)
	}
	if info.Size() > written*limit/2 {
		t.Errorf("the log has %d bytes after %d commits of %d", info.Size(), written, limit)
	}
}
