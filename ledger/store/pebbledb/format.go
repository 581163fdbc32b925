package pebbledb

import (
	"fmt"
	"io/fs"
	"strings"

	"github.com/cockroachdb/pebble"
)

// format is the lowest format that Pebble v2 opens. Every release can read it.
const format = pebble.FormatFlushableIngest

// RaiseFormat migrates the database from Pebble's first format, in which it is created. Opening never migrates, so
// that the caller can first decide whether to accept the data. Each step is atomic, and the next call resumes after a
// crash. Pebble then rewrites the old tables in the background. Later checkpoints have no CURRENT file.
func (d *DB) RaiseFormat() error {
	if d.pebble.FormatMajorVersion() >= format {
		return nil
	}
	if err := d.write(func() error { return d.failure.checkRead(d.pebble.RatchetFormatMajorVersion(format)) }); err != nil {
		return fmt.Errorf("migrate database %s: %w", d.failure.dir, err)
	}
	return nil
}

// lostManifestName reports whether a database lacks a file through which Pebble finds its manifest: CURRENT in the first
// format, or either marker in later formats. Pebble would treat the database as new, and delete its tables.
func lostManifestName(entries []fs.DirEntry) bool {
	var current, raised, marked, tables bool
	for _, e := range entries {
		name := e.Name()
		current = current || name == "CURRENT"
		raised = raised || strings.HasPrefix(name, "marker.format-version.") && !strings.HasSuffix(name, ".001")
		marked = marked || strings.HasPrefix(name, "marker.manifest.")
		tables = tables || strings.HasSuffix(name, ".sst")
	}
	if raised {
		return !marked
	}
	return !current && (marked || tables)
}
