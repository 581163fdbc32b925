package pebbledb

import (
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/cockroachdb/pebble/v2"
)

// corruptDatabase creates the database "x" with one table, flips a bit in that table's data,
// and returns the table's path. The table spans the keys "a" to "z".
func corruptDatabase(t *testing.T, dir string) string {
	t.Helper()
	db, err := Open("x", dir, 0)
	if err != nil {
		t.Fatal(err)
	}
	if err := errors.Join(db.Set([]byte("a"), []byte("first")), db.Set([]byte("z"), []byte("last")), engine(db).Flush(), db.Close()); err != nil {
		t.Fatal(err)
	}
	tables, err := filepath.Glob(filepath.Join(dir, "x.db", "*.sst"))
	if err != nil || len(tables) != 1 {
		t.Fatalf("tables: %v, %v", tables, err)
	}
	data, err := os.ReadFile(tables[0])
	if err != nil {
		t.Fatal(err)
	}
	data[4] ^= 1
	if err := os.WriteFile(tables[0], data, 0o600); err != nil {
		t.Fatal(err)
	}
	return tables[0]
}

func wantCorrupt(t *testing.T, what string, err error, table string) {
	t.Helper()
	failed, ok := errors.AsType[*FailedError](err)
	if !ok || !failed.Corrupt || failed.File != table || !strings.Contains(err.Error(), table) {
		t.Errorf("%s: got %v, want corruption of %s", what, err, table)
	}
}

func TestWritesReturnAnErrorAfterACompactionFails(t *testing.T) {
	dir := t.TempDir()
	table := corruptDatabase(t, dir)
	db, err := Open("x", dir, 64<<10)
	if err != nil {
		t.Fatal(err)
	}
	notified := make(chan error, 1)
	db.OnFailure(func(err error) { notified <- err })
	// Write until the failed compaction is reported. Pebble alone would block one of these writes indefinitely.
	for i := 0; err == nil; i++ {
		err = db.Set(fmt.Appendf(nil, "k%d", i%7), make([]byte, 8<<10))
	}
	wantCorrupt(t, "write", err, table)
	select {
	case err := <-notified:
		wantCorrupt(t, "notification", err, table)
	default:
		t.Error("the write failed before the notification")
	}
	wantCorrupt(t, "checkpoint", db.Checkpoint(filepath.Join(dir, "copy")), table)
	if err := db.Close(); err != nil {
		t.Errorf("Close repeats a reported failure: %v", err)
	}
}

func TestDatabaseFailureUnblocksAStalledWriteAndClose(t *testing.T) {
	db, err := OpenInMemory(1 << 20)
	if err != nil {
		t.Fatal(err)
	}
	release := make(chan struct{})
	defer close(release)
	cause := errors.New("disk failure")
	err = db.write(func() error {
		db.failure.set(cause)
		<-release
		return nil
	})
	if failed, ok := errors.AsType[*FailedError](err); !ok || failed.Corrupt || !errors.Is(err, cause) {
		t.Errorf("stalled write: %v", err)
	}
	if err := db.Close(); err != nil {
		t.Error(err)
	}
}

func TestFailedDatabaseCanBeReplacedAlthoughItClosesSlowly(t *testing.T) {
	dir := t.TempDir()
	db, err := Open("x", dir, 0)
	if err != nil {
		t.Fatal(err)
	}
	_ = db.write(func() error { // returns the failure
		db.failure.set(syscall.EIO)
		time.Sleep(2 * closeWithin)
		return nil
	})
	if err := errors.Join(db.CloseToReplace(), os.Rename(filepath.Join(dir, "x.db"), filepath.Join(dir, "aside"))); err != nil {
		t.Fatal(err)
	}
	if db, err = Open("x", dir, 0); err != nil {
		t.Fatal(err)
	}
	if err := db.Close(); err != nil {
		t.Error(err)
	}
}

func TestCloseReturnsACompactionErrorThatWasNotYetReported(t *testing.T) {
	dir := t.TempDir()
	table := corruptDatabase(t, dir)
	db, err := Open("x", dir, 0)
	if err != nil {
		t.Fatal(err)
	}
	if err := errors.Join(engine(db).Set([]byte("k"), nil, pebble.NoSync), engine(db).Flush()); err != nil {
		t.Fatal(err)
	}
	if err := engine(db).Compact(t.Context(), []byte("a"), []byte("z"), false); err == nil {
		t.Fatal("the corrupt table was compacted")
	}
	wantCorrupt(t, "Close", db.Close(), table)
}

func TestReadingACorruptSSTableReportsItsPathAndDisablesWrites(t *testing.T) {
	for name, read := range map[string]func(*DB) error{
		"Get": func(db *DB) error {
			_, err := db.Get([]byte("a"))
			return err
		},
		"Iterator": func(db *DB) error {
			it, err := db.Iterator(nil, nil)
			if err != nil {
				return err
			}
			defer it.Close()
			return it.Error()
		},
	} {
		dir := t.TempDir()
		table := corruptDatabase(t, dir)
		wantCorrupt(t, name+" in Inspect", Inspect("x", dir, read), table)
		db, err := Open("x", dir, 0)
		if err != nil {
			t.Fatal(err)
		}
		wantCorrupt(t, name, read(db), table)
		wantCorrupt(t, "write after "+name, db.SetSync([]byte("k"), []byte("v")), table)
		if err := db.Close(); err != nil {
			t.Error(err)
		}
	}
}

func TestReadErrorsDisableTheDatabaseUnlessTheyAreTemporary(t *testing.T) {
	for cause, fails := range map[error]bool{io.EOF: true, syscall.EIO: true, syscall.EMFILE: false} {
		f := watchForFailure("x", options(DefaultBufferBytes))
		if _, failed := errors.AsType[*FailedError](f.checkRead(cause)); failed != fails || f.failed() != fails {
			t.Errorf("%v: failed is %t", cause, failed)
		}
	}
}
