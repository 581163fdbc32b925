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

// lostManifestMarker reports whether a database's format needs a marker to name the manifest, and that file is missing.
// Pebble would treat the database as new, and delete its tables.
func lostManifestMarker(entries []fs.DirEntry) (lost bool) {
	for _, e := range entries {
		if strings.HasPrefix(e.Name(), "marker.manifest.") {
			return false
		}
		lost = lost || strings.HasPrefix(e.Name(), "marker.format-version.") && !strings.HasSuffix(e.Name(), ".001")
	}
	return lost
}
