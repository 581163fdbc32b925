// Package store is the explorer's database: its schema, its migrations, and the two
// kinds of database that it runs on. SQLite is a file; PostgreSQL is asked for by a
// URL. Both have the same tables, the same rows and the same queries, and
// dialect.go is the only place that knows where they differ.
//
// One Writer at a time changes the tables, in transactions that each bring whole
// blocks and move the cursor: so a block is there once and whole, or not at all.
// Whoever reads sees the last commit.
package store

import (
	"context"
	"database/sql"
	"embed"
	"errors"
	"fmt"
	"io"
	"log"
	"net/url"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"sync"

	"github.com/pressly/goose/v3"
	_ "modernc.org/sqlite" // the driver "sqlite"

	"github.com/tallystick/tallystick/ledger"
)

// readers are how many connections read at once; the rest wait.
const readers = 8

// ErrNewer: a later program has made the tables.
var ErrNewer = errors.New("the database was made by a later version of this program")

// ErrBusy: another indexer writes to the database.
var ErrBusy = errors.New("another indexer writes to this database")

// Store is an open database. Its methods may be called from many goroutines.
type Store struct {
	read  *sql.DB // several connections, that cannot write in SQLite
	write *sql.DB // one connection
	steps *sql.DB // one, for migrate alone, which closes it
	d     *dialect
	file  string // of SQLite; empty for PostgreSQL
	name  string // to show: without a password

	mu       sync.Mutex
	height   ledger.Height // of the cursor, as far as this process knows; owned by mu
	empty    bool          // nothing is indexed, genesis neither; owned by mu
	advanced chan struct{} // closed at the next height; owned by mu
}

// Open opens or creates the database at where, which is a file path or a PostgreSQL URL
// (postgres://…), and migrates an older schema. Errors: ErrBusy if a migration is needed while
// another process writes, ErrNewer, ErrSharedSession.
func Open(ctx context.Context, where string) (*Store, error) {
	s := &Store{advanced: make(chan struct{})}
	var err error
	if strings.HasPrefix(where, "postgres://") || strings.HasPrefix(where, "postgresql://") {
		err = s.openPostgres(ctx, where)
	} else {
		err = s.openSQLite(where)
	}
	if err == nil {
		err = s.migrate(ctx)
	}
	if err == nil {
		err = s.refresh(ctx)
	}
	if err != nil {
		return nil, errors.Join(fmt.Errorf("explorer database %s: %w", s.name, err), s.Close())
	}
	return s, nil
}

// openSQLite opens a file. Writing is journalled ahead (WAL), so that readers and
// the writer do not wait for each other. A power loss may take the last
// transactions and nothing else: they are indexed again.
func (s *Store) openSQLite(path string) error {
	s.d, s.name = &sqlite, path
	file, err := filepath.Abs(path)
	if err != nil {
		return err
	}
	s.file = file
	if err := os.MkdirAll(filepath.Dir(file), 0o700); err != nil {
		return fmt.Errorf("make its directory: %w", err)
	}
	dsn := func(pragmas ...string) string {
		q := url.Values{"_pragma": append([]string{"busy_timeout(10000)", "journal_mode(WAL)", "synchronous(NORMAL)"}, pragmas...)}
		return (&url.URL{Scheme: "file", Opaque: (&url.URL{Path: file}).EscapedPath(), RawQuery: q.Encode()}).String()
	}
	if s.write, err = sql.Open("sqlite", dsn("cache_size(-24000)", "wal_autocheckpoint(4000)", "temp_store(MEMORY)")); err != nil {
		return err
	}
	s.write.SetMaxOpenConns(1)
	if s.read, err = sql.Open("sqlite", dsn("cache_size(-4000)", "query_only(1)")); err != nil {
		return err
	}
	s.read.SetMaxOpenConns(readers)
	s.read.SetMaxIdleConns(readers)
	// An index is made by sorting a whole table: in files beside the database, because /tmp may be small.
	files := strings.ReplaceAll(filepath.Dir(file), "'", "''")
	s.steps, err = sql.Open("sqlite", dsn("temp_store(FILE)", "temp_store_directory('"+files+"')"))
	return err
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

// Name says which database this is, without its password.
func (s *Store) Name() string { return s.name }

// Kind is "sqlite" or "postgres".
func (s *Store) Kind() string { return s.d.name }

//go:embed schema
var schemaFiles embed.FS

// migrations are the steps of the schema, numbered from 1: its texts, by their names, and
// what is made anew from what the tables have.
func (d *dialect) migrations() ([]*goose.Migration, error) {
	entries, err := schemaFiles.ReadDir("schema")
	if err != nil {
		return nil, err
	}
	steps := []*goose.Migration{goose.NewGoMigration(2, &goose.GoFunc{RunTx: d.refold}, nil)}
	for _, e := range entries {
		version, err := strconv.ParseInt(e.Name()[:4], 10, 64)
		if err != nil {
			return nil, fmt.Errorf("%s has no number: %w", e.Name(), err)
		}
		text, err := schemaFiles.ReadFile("schema/" + e.Name())
		if err != nil {
			return nil, err
		}
		up := func(ctx context.Context, tx *sql.Tx) error {
			_, err := tx.ExecContext(ctx, d.schema.Replace(string(text)))
			return err
		}
		steps = append(steps, goose.NewGoMigration(version, &goose.GoFunc{RunTx: up}, nil))
	}
	return steps, nil
}

// migrate brings the tables forward. Error: ErrBusy while another program writes them.
func (s *Store) migrate(ctx context.Context) (err error) {
	s.steps.SetMaxOpenConns(1)
	defer func() { err = errors.Join(err, s.steps.Close()) }()
	steps, err := s.d.migrations()
	if err != nil {
		return err
	}
	kind := goose.DialectSQLite3
	if s.d == &postgres {
		kind = goose.DialectPostgres
	}
	provider, err := goose.NewProvider(kind, s.steps, nil, goose.WithGoMigrations(steps...),
		goose.WithDisableGlobalRegistry(true), goose.WithLogger(log.New(io.Discard, "", 0)))
	if err != nil {
		return fmt.Errorf("migrations: %w", err)
	}
	version, err := provider.GetDBVersion(ctx)
	if err != nil {
		return err
	}
	if version > int64(len(steps)) {
		return fmt.Errorf("%w: its tables are version %d and this program knows %d: use the later program, or another database", ErrNewer, version, len(steps))
	}
	if version == int64(len(steps)) {
		return nil
	}
	if version > 0 {
		// What an earlier program still writes meanwhile would stay in its form for ever.
		w, busy := s.Writer(ctx)
		if busy != nil {
			return busy
		}
		defer func() { err = errors.Join(err, w.Close()) }()
	}
	if _, err := provider.Up(ctx); err != nil {
		return fmt.Errorf("bring the tables from version %d to %d: %w", version, len(steps), err)
	}
	return nil
}
