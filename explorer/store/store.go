// Package store is the explorer's database: its schema, its migrations, and support for SQLite (a
// file) and PostgreSQL (a URL). Both databases have the same tables, rows and queries. Only this
// package distinguishes between them, mostly in dialect.go.
//
// One Writer at a time changes the tables. Each transaction adds whole blocks and advances the cursor (the last
// indexed height), so every block is indexed atomically and exactly once. Readers see the last commit.
package store

import (
	"cmp"
	"context"
	"database/sql"
	"embed"
	"errors"
	"fmt"
	"io"
	"log"
	"log/slog"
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

	mu       sync.Mutex
	height   ledger.Height // the cursor as known to this process; guarded by mu
	indexed  bool          // at least genesis is indexed; guarded by mu
	advanced chan struct{} // closed when the cursor moves; guarded by mu
}

// Open opens or creates a database, and migrates an older schema. `where` is a file path or a PostgreSQL URL
// (postgres://…). Errors: ErrBusy if a migration is needed while another process writes, ErrNewer,
// ErrSharedSession.
func Open(ctx context.Context, where string) (*Store, error) {
	return OpenWithLog(ctx, where, nil)
}

// OpenWithLog is like Open, and logs the start and end of a migration, which can take minutes. The logger may be nil.
func OpenWithLog(ctx context.Context, where string, logger *slog.Logger) (*Store, error) {
	s := &Store{advanced: make(chan struct{})}
	var err error
	if strings.HasPrefix(where, "postgres://") || strings.HasPrefix(where, "postgresql://") {
		err = s.openPostgres(ctx, where)
	} else {
		err = s.openSQLite(where)
	}
	if err == nil {
		err = s.migrate(ctx, cmp.Or(logger, slog.New(slog.DiscardHandler)))
	}
	if err == nil {
		s.height, s.indexed, err = Cursor(ctx, s)
	}
	if err != nil {
		return nil, errors.Join(fmt.Errorf("explorer database %s: %w", s.name, err), s.Close())
	}
	return s, nil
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
	if err := os.MkdirAll(filepath.Dir(file), 0o700); err != nil {
		return fmt.Errorf("create directory: %w", err)
	}
	dsn := func(pragmas ...string) string {
		q := url.Values{"_pragma": append([]string{"busy_timeout(10000)", "journal_mode(WAL)", "synchronous(NORMAL)"}, pragmas...)}
		return (&url.URL{Scheme: "file", Opaque: (&url.URL{Path: file}).EscapedPath(), RawQuery: q.Encode()}).String()
	}
	// The cache holds the pages that a large commit changes. A checkpoint covers several such commits, so it copies
	// the pages that they share only once.
	if s.write, err = sql.Open("sqlite", dsn("cache_size(-48000)", "wal_autocheckpoint(16000)", "temp_store(MEMORY)")); err != nil {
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

//go:embed schema
var schemaFiles embed.FS

// migrations returns the schema migrations, numbered from 1: the SQL files, whose names start with their
// number, and the Go migration refold (number 2). Number 5 also runs fillPeriods.
func (d *dialect) migrations() ([]*goose.Migration, error) {
	entries, err := schemaFiles.ReadDir("schema")
	if err != nil {
		return nil, err
	}
	steps := []*goose.Migration{goose.NewGoMigration(2, &goose.GoFunc{RunTx: d.refold}, nil)}
	for _, e := range entries {
		version, err := strconv.ParseInt(e.Name()[:4], 10, 64)
		if err != nil {
			return nil, fmt.Errorf("schema file %s has no version number: %w", e.Name(), err)
		}
		text, err := schemaFiles.ReadFile("schema/" + e.Name())
		if err != nil {
			return nil, err
		}
		up := func(ctx context.Context, tx *sql.Tx) error {
			_, err := tx.ExecContext(ctx, d.schema.Replace(string(text)))
			if err == nil && version == 5 {
				err = d.fillPeriods(ctx, tx)
			}
			return err
		}
		steps = append(steps, goose.NewGoMigration(version, &goose.GoFunc{RunTx: up}, nil))
	}
	return steps, nil
}

// migrate upgrades the schema. It returns ErrBusy if another process is writing.
func (s *Store) migrate(ctx context.Context, logger *slog.Logger) (err error) {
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
		return fmt.Errorf("%w: its schema version is %d, but this release supports up to %d; use the newer release or another database", ErrNewer, version, len(steps))
	}
	if version == int64(len(steps)) {
		return nil
	}
	if version > 0 {
		// Take the write lock, so that an older release cannot add rows that the migration would miss.
		w, busy := s.Writer(ctx)
		if busy != nil {
			return busy
		}
		defer func() { err = errors.Join(err, w.Close()) }()
		logger.Info("migrating the explorer's database; the explorer does not respond until this finishes", "from", version, "to", len(steps))
	}
	if _, err := provider.Up(ctx); err != nil {
		return fmt.Errorf("migrate the schema from version %d to %d: %w", version, len(steps), err)
	}
	if version > 0 {
		logger.Info("migrated the explorer's database")
	}
	return nil
}
