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
	"strconv"
	"strings"
	"time"

	"github.com/dustin/go-humanize"
	"github.com/pressly/goose/v3"
)

// MigrationOptions apply to the migration of an existing database, which can take minutes. The zero value is valid.
type MigrationOptions struct {
	Logger *slog.Logger // receives the progress, and warnings about PostgreSQL's setup; nil: none
	// SpareBytes, if not nil, returns the disk space that the migration may use. It does not start with too little.
	SpareBytes func() uint64
	// Check, if not nil, is called before a migration, and prevents it by returning an error. The store still has
	// its old schema, which Store.Network can read.
	Check func(*Store) error
}

//go:embed schema
var schemaFiles embed.FS

// migrations returns the schema migrations, numbered from 1: the SQL files, whose names start with their
// number, and the Go migration refold (number 2). Number 5 also runs fillPeriods. Each is one transaction, so a
// migration that is interrupted leaves the previous version, and starts again.
func (d *dialect) migrations(p *progress) ([]*goose.Migration, error) {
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
			err := p.run(ctx, tx, version, d.schema.Replace(string(text)))
			if err == nil && version == 5 {
				err = d.fillPeriods(ctx, tx)
			}
			if analyze := analyzeAfter[version]; err == nil && analyze != "" && d == &postgres {
				_, err = tx.ExecContext(ctx, analyze)
			}
			return err
		}
		steps = append(steps, goose.NewGoMigration(version, &goose.GoFunc{RunTx: up}, nil))
	}
	return steps, nil
}

// analyzeAfter gives PostgreSQL statistics for a migration's new tables and columns, without which a page of results
// could sort all rows. It skips empty tables, because the planner would then expect them to stay tiny.
var analyzeAfter = map[int64]string{
	8: "DO $$ BEGIN IF EXISTS (SELECT FROM holdings) THEN ANALYZE holdings, ranks; END IF; END $$",
	9: "DO $$ BEGIN IF EXISTS (SELECT FROM movements) THEN ANALYZE movements (segment); END IF; END $$",
}

// progress reports the steps of migrations.
type progress struct{ logger *slog.Logger }

// run executes a schema file in steps, which are separated by blank lines, and logs each.
func (p *progress) run(ctx context.Context, tx *sql.Tx, version int64, script string) error {
	steps, began := strings.Split(script, ";\n\n"), time.Now()
	for i, step := range steps {
		if _, err := tx.ExecContext(ctx, step); err != nil {
			return err
		}
		p.logger.Info("finished a step of the explorer's migration", "version", version, "step", i+1, "of", len(steps),
			"elapsed", time.Since(began).Round(time.Second))
	}
	return nil
}

// migrate upgrades the schema. It returns ErrBusy if another process is writing.
func (s *Store) migrate(ctx context.Context, o MigrationOptions) (err error) {
	s.steps.SetMaxOpenConns(1)
	defer func() { err = errors.Join(err, s.steps.Close()) }()
	report := &progress{slog.New(slog.DiscardHandler)} // creating a database is not reported
	steps, err := s.d.migrations(report)
	if err != nil {
		return err
	}
	s.version = int64(len(steps))
	stop, err := s.reportLockWaits(ctx, o.Logger)
	if err != nil {
		return err
	}
	defer stop()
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
	if version > s.version {
		return fmt.Errorf("%w: its schema version is %d, but this release supports up to %d; "+
			"use the newer release or another database", ErrNewer, version, len(steps))
	}
	if version == s.version {
		return nil
	}
	if version == 0 {
		if _, err := provider.Up(ctx); err != nil {
			return fmt.Errorf("create the tables: %w", err)
		}
		return nil
	}
	if o.Check != nil {
		if err := o.Check(s); err != nil {
			return err
		}
	}
	if err := s.checkSpace(ctx, version, o.SpareBytes); err != nil {
		return err
	}
	report.logger = cmp.Or(o.Logger, report.logger)
	return s.upgrade(ctx, provider, report.logger, version, len(steps))
}

// upgrade migrates an existing database.
func (s *Store) upgrade(ctx context.Context, provider *goose.Provider, logger *slog.Logger, from int64, to int) (err error) {
	// Take the write lock, so that an older release cannot add rows that the migration would miss.
	w, err := s.lock(ctx)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, w.Close()) }()
	logger.Info("migrating the explorer's database; the explorer does not respond until this finishes", "from", from, "to", to)
	if _, err := provider.Up(ctx); err != nil {
		return fmt.Errorf("migrate the schema from version %d to %d: %w", from, to, err)
	}
	logger.Info("migrated the explorer's database")
	return nil
}

// spaceNeeded has, by version, the query for the bytes of disk space that a migration needs for its tables, its log and
// its temporary files. The queries must work in every earlier schema.
var spaceNeeded = map[int64]string{
	8: "SELECT 400 * count(*) FROM balances",
	9: "SELECT 250 * coalesce(sum(movements), 0) FROM asset_counts", // enough if all have ASCII references of the greatest length
}

// checkSpace keeps the migrations after a version from filling a disk that a validator shares.
func (s *Store) checkSpace(ctx context.Context, version int64, spareBytes func() uint64) error {
	if spareBytes == nil {
		return nil
	}
	var needed uint64
	for migration, query := range spaceNeeded {
		if migration <= version {
			continue
		}
		var bytes uint64
		if err := s.QueryRow(ctx, query).Scan(&bytes); err != nil {
			return fmt.Errorf("estimate the disk space for migration %d: %w", migration, err)
		}
		needed += bytes
	}
	if spare := spareBytes(); needed > spare {
		return fmt.Errorf("its migration needs %s of disk space, but only %s is spare: free some space", humanize.IBytes(needed), humanize.IBytes(spare))
	}
	return nil
}
