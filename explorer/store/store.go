// Package store is the explorer's database: its schema, its migrations, and support for SQLite (a
// file) and PostgreSQL (a URL). Both databases have the same tables, rows and queries. Only this
// package distinguishes between them, mostly in dialect.go.
//
// One Writer at a time changes the tables. Each transaction adds whole blocks and advances the cursor (the last
// indexed height), so every block is indexed atomically and exactly once. Readers see the last commit.
package store

import (
	"context"
	"database/sql"
	"errors"
	"fmt"
	"net/url"
	"os"
	"path/filepath"
	"strings"
	"sync"

	_ "modernc.org/sqlite" // the driver "sqlite"

	"github.com/tallystick/tallystick/ledger"
)

// readers is the number of read connections. Further queries wait.
const readers = 8

// ErrNewer means that the schema is newer than this release supports.
var ErrNewer = errors.New("the database was created by a newer release")

// ErrBusy means that another indexer holds the write lock.
var ErrBusy = errors.New("another indexer is writing to this database")

// Store is an open database. It is safe for concurrent use.
type Store struct {
	read  *sql.DB // several connections, read-only in SQLite
	write *sql.DB // one connection
	steps *sql.DB // one connection, which migrate uses and closes
	d     *dialect
	file  string // the SQLite file; empty for PostgreSQL
	name  string // for display; contains no password

	version int64 // of this release's schema

	mu       sync.Mutex
	height   ledger.Height // the cursor as known to this process; guarded by mu
	synced   ledger.Height // the blocks up to this height are durable; guarded by mu
	indexed  bool          // at least genesis is indexed; guarded by mu
	advanced chan struct{} // closed when the cursor moves; guarded by mu
}

// Open opens or creates a database, and migrates an older schema. `where` is a file path or a PostgreSQL URL
// (postgres://…). Errors: ErrBusy if a migration is needed while another process writes, ErrNewer,
// ErrSharedSession.
func Open(ctx context.Context, where string) (*Store, error) {
	return OpenWith(ctx, where, MigrationOptions{})
}

// OpenWith is like Open, with options for a migration.
func OpenWith(ctx context.Context, where string, o MigrationOptions) (*Store, error) {
	s := &Store{advanced: make(chan struct{})}
	err := s.connect(ctx, where)
	if err == nil {
		err = s.migrate(ctx, o)
	}
	if err == nil {
		s.height, s.indexed, err = Cursor(ctx, s)
	}
	if err != nil {
		return nil, errors.Join(fmt.Errorf("explorer database %s: %w", s.name, err), s.Close())
	}
	if s.d == &postgres && o.Logger != nil {
		s.warnAboutSetup(ctx, o.Logger)
	}
	return s, nil
}

// connect creates the connection pools.
func (s *Store) connect(ctx context.Context, where string) error {
	if strings.HasPrefix(where, "postgres://") || strings.HasPrefix(where, "postgresql://") {
		return s.openPostgres(ctx, where)
	}
	return s.openSQLite(where)
}

// openSQLite opens a file in WAL mode, so that readers and the writer do not block each other. A
// power failure can lose only the last transactions, whose blocks are then indexed again.
func (s *Store) openSQLite(path string) error {
	s.d, s.name = &sqlite, path
	file, err := filepath.Abs(path)
	if err != nil {
		return err
	}
	s.file = file
	if err := createPrivately(file); err != nil {
		return err
	}
	dsn := func(pragmas ...string) string {
		// A commit logs a whole page for each row with a random key, so a new database gets small pages. The size is
		// fixed once the file is in WAL mode. The driver sorts the values of _pragma, but applies _journal_mode after them.
		q := url.Values{
			"_pragma":       append([]string{"busy_timeout(10000)", "page_size(1024)", "synchronous(NORMAL)"}, pragmas...),
			"_journal_mode": {"WAL"},
		}
		return (&url.URL{Scheme: "file", Opaque: (&url.URL{Path: file}).EscapedPath(), RawQuery: q.Encode()}).String()
	}
	// The cache holds the pages that a large commit changes.
	if s.write, err = sql.Open("sqlite", dsn("cache_size(-48000)", "temp_store(MEMORY)")); err != nil {
		return err
	}
	s.write.SetMaxOpenConns(1)
	if s.read, err = sql.Open("sqlite", dsn("cache_size(-4000)", "query_only(1)")); err != nil {
		return err
	}
	s.read.SetMaxOpenConns(readers)
	s.read.SetMaxIdleConns(readers)
	// Creating an index sorts a whole table. Keep the temporary files next to the database, because
	// /tmp may be small.
	files := strings.ReplaceAll(filepath.Dir(file), "'", "''")
	s.steps, err = sql.Open("sqlite", dsn("temp_store(FILE)", "temp_store_directory('"+files+"')"))
	return err
}

// createPrivately creates a missing SQLite file that only its owner can read, because it will contain the whole ledger.
// SQLite gives its log the same permissions.
func createPrivately(file string) error {
	if _, err := os.Stat(file); err == nil {
		return nil // closing an existing file would release this process's locks on it
	}
	if err := os.MkdirAll(filepath.Dir(file), 0o700); err != nil {
		return fmt.Errorf("create directory: %w", err)
	}
	f, err := os.OpenFile(file, os.O_WRONLY|os.O_CREATE, 0o600)
	if err != nil {
		return err
	}
	return f.Close()
}

// Close closes the database.
func (s *Store) Close() error {
	var errs []error
	for _, db := range []*sql.DB{s.read, s.write} {
		if db != nil {
			errs = append(errs, db.Close())
		}
	}
	return errors.Join(errs...)
}

// Name identifies the database for display, without its password.
func (s *Store) Name() string { return s.name }

// Kind returns "sqlite" or "postgres".
func (s *Store) Kind() string { return s.d.name }

// Readers returns the number of queries that can run at once.
func (*Store) Readers() int { return readers }
