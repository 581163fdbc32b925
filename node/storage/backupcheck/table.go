package backupcheck

import (
	"context"
	"fmt"
	"os"
	"path/filepath"

	"github.com/tallystick/tallystick/ledger/store/pebbledb"
)

// Table verifies the footer and every checksum of a Pebble table, without its database or any cache. It calls `pace`
// before each read, and stops if that fails.
func Table(path string, pace func(bytes int) error) error {
	if err := checkFooter(path); err != nil {
		return err
	}
	return pebbledb.VerifyTable(path, pace)
}

// checkTables verifies every table in a database's directory. Reading the keys would miss footers and Bloom filters.
func checkTables(ctx context.Context, dir string) error {
	entries, err := os.ReadDir(dir)
	if err != nil {
		return err
	}
	for _, e := range entries {
		if filepath.Ext(e.Name()) != ".sst" {
			continue
		}
		if err := Table(filepath.Join(dir, e.Name()), func(int) error { return ctx.Err() }); err != nil {
			return fmt.Errorf("table %s: %w", e.Name(), err)
		}
	}
	return nil
}
