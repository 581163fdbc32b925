package backupcheck

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"

	"github.com/cockroachdb/pebble/sstable"

	"github.com/tallystick/tallystick/ledger/store/pebbledb"
)

// Table verifies the footer and every checksum of a Pebble table, without its database or any cache. It calls `pace`
// before each read, and stops if that fails.
func Table(path string, pace func(bytes int) error) (err error) {
	defer pebbledb.Recover(&err, "its structure is corrupt")
	if err := checkFooter(path); err != nil {
		return err
	}
	file, err := os.Open(path)
	if err != nil {
		return err
	}
	defer file.Close() // unless the reader has closed it
	readable, err := sstable.NewSimpleReadable(pacedFile{file, pace})
	if err != nil {
		return err
	}
	filters := map[string]sstable.FilterPolicy{pebbledb.Filter.Name(): pebbledb.Filter} // Pebble skips unknown filters
	table, err := sstable.NewReader(readable, sstable.ReaderOptions{Filters: filters})
	if err != nil {
		return err
	}
	return errors.Join(table.ValidateBlockChecksums(), table.Close())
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

type pacedFile struct {
	*os.File
	pace func(bytes int) error
}

func (f pacedFile) ReadAt(p []byte, offset int64) (int, error) {
	if err := f.pace(len(p)); err != nil {
		return 0, err
	}
	return f.File.ReadAt(p, offset)
}
