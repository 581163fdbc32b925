package store_test

import (
	"errors"
	"log/slog"
	"strings"
	"testing"

	"github.com/tallystick/tallystick/explorer/explorertest"
	"github.com/tallystick/tallystick/explorer/store"
)

func TestSchemaIsNotMigratedWhileAWriterIsActive(t *testing.T) {
	explorertest.Each(t, func(t *testing.T, d explorertest.Database) {
		w, err := d.Open(t).Writer(t.Context())
		if err != nil {
			t.Fatal(err)
		}
		explorertest.Downgrade(t, w, 1)
		if s, err := store.Open(t.Context(), d.Where); !errors.Is(err, store.ErrBusy) {
			t.Errorf("they were opened: %v", err)
			if err == nil {
				s.Close()
			}
		}
		if err := w.Close(); err != nil {
			t.Fatal(err)
		}
		d.Open(t)
	})
}

func TestOpeningTheDatabaseLogsNothingUnlessTheSchemaIsMigrated(t *testing.T) {
	d := explorertest.SQLite(t)
	open := func() string {
		var log strings.Builder
		s, err := store.OpenWith(t.Context(), d.Where, store.MigrationOptions{Logger: slog.New(slog.NewTextHandler(&log, nil))})
		if err != nil {
			t.Fatal(err)
		}
		s.Close()
		return log.String()
	}
	if log := open() + open(); log != "" {
		t.Errorf("creating and reopening a database logged %s", log)
	}
	w, err := d.Open(t).Writer(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	explorertest.Downgrade(t, w, 6)
	if err := w.Close(); err != nil {
		t.Fatal(err)
	}
	if log := open(); !strings.Contains(log, "from=6") || !strings.Contains(log, "migrated") {
		t.Errorf("the migration logged %q", log)
	}
}
