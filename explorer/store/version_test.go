package store_test

import (
	"errors"
	"log/slog"
	"strings"
	"testing"

	"github.com/tallystick/tallystick/explorer/explorertest"
	"github.com/tallystick/tallystick/explorer/store"
)

func TestDatabaseReadFailsIfTheSchemaChangesConcurrently(t *testing.T) {
	for advice, change := range map[string]string{
		"use the newer release": explorertest.LaterMigration,
		"restart the explorer":  "DELETE FROM goose_db_version WHERE version_id > 8",
	} {
		t.Run(advice, func(t *testing.T) {
			explorertest.Each(t, func(t *testing.T, d explorertest.Database) {
				db := d.Open(t)
				err := db.View(t.Context(), func(r store.Read) error {
					_, _, err := store.Cursor(t.Context(), r) // the first query establishes the read snapshot
					d.Exec(t, change)
					return err
				})
				if !errors.Is(err, store.ErrSchemaChanged) || !strings.Contains(err.Error(), advice) {
					t.Errorf("the read: %v", err)
				}
				for range 2 { // try twice, to check that a failed attempt releases the writer lock
					if _, err := db.Writer(t.Context()); !errors.Is(err, store.ErrSchemaChanged) {
						t.Fatalf("the writer: %v", err)
					}
				}
			})
		})
	}
}

// logLines is an io.Writer that sends each log line to a channel.
type logLines chan string

func (l logLines) Write(line []byte) (int, error) {
	l <- string(line)
	return len(line), nil
}

func TestBlockedMigrationLogsTheBlockingPostgresSession(t *testing.T) {
	onPostgres(t, func(t *testing.T, d explorertest.Database) {
		ctx := t.Context()
		w, err := d.Open(t).Writer(ctx)
		must(t, err)
		report := d.Open(t)
		explorertest.Downgrade(t, w, 8)
		must(t, w.Close())
		warnings, migrated := make(logLines, 100), make(chan error, 1)
		log := slog.New(slog.NewTextHandler(warnings, &slog.HandlerOptions{Level: slog.LevelWarn}))
		_ = report.View(ctx, func(r store.Read) error { // only holds a lock; the result of the read is irrelevant
			var pid string
			must(t, r.QueryRow(ctx, "SELECT pg_backend_pid(), count(*) FROM movements").Scan(&pid, new(int)))
			go func() {
				db, err := store.OpenWith(ctx, d.Where, store.MigrationOptions{Logger: log})
				if err == nil {
					err = db.Close()
				}
				migrated <- err
			}()
			select {
			case err := <-migrated:
				t.Fatalf("the migration did not wait: %v", err)
			case line := <-warnings:
				if !strings.Contains(line, "migration is waiting for a lock:") || !strings.Contains(line, pid) {
					t.Errorf("session %s blocks the migration, which logs %s", pid, line)
				}
			}
			return nil
		})
		must(t, <-migrated)
	})
}
