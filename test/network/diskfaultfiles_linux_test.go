//go:build long

package network

import (
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/cockroachdb/pebble"
	"github.com/cockroachdb/pebble/record"
	"github.com/cockroachdb/pebble/sstable"
)

// This file arranges a database's files, and chooses bytes in them. It uses Pebble v1, which writes the formats of
// every release, and never lets it compact.

// stackedTables is the number of overlapping tables in level 0 that makes a node compact any of its databases.
const stackedTables = 8

// span is a range of bytes in a file of a database.
type span struct {
	file           string // the base name
	offset, length int
}

// databaseFiles describes an arranged database.
type databaseFiles struct {
	tables []span
	parts  map[string][]span // by the names in faultParts
}

// arrangeDatabase gives a young database, whose writes are still in its logs, the files of a busy one: tables with
// two-level indexes that are due for compaction, and two logs. It repeats the node's own batches in order, so each
// file ends where the node could have ended it.
func arrangeDatabase(t *testing.T, dir string, filler [][]byte) databaseFiles {
	shares := splitBatches(append(takeBatches(t, dir), filler...), stackedTables+2)
	writeShares(t, dir, shares[:stackedTables+1])
	// Opening a database flushes its log, so the second log comes from a copy.
	scratch := t.TempDir()
	succeed(t, os.CopyFS(scratch, os.DirFS(dir)))
	writeShares(t, scratch, shares[stackedTables+1:])
	newest := lastFiles(t, scratch, "*.log", 1)[0].file
	succeed(t, os.Rename(filepath.Join(scratch, newest), filepath.Join(dir, newest)))

	logs, manifest := lastFiles(t, dir, "*.log", 2), lastFiles(t, dir, "MANIFEST-*", 1)[0]
	tail := manifest.length / 5 // about two records
	files := databaseFiles{lastFiles(t, dir, "*.sst", stackedTables), map[string][]span{
		"olderlog": logs[:1], "newestlog": logs[1:],
		"manifest": {manifest}, "manifestend": {{manifest.file, manifest.length - tail, tail}},
	}}
	for _, table := range files.tables {
		layout := twoLevelLayout(t, filepath.Join(dir, table.file))
		add := func(part string, blocks ...sstable.BlockHandle) {
			for _, b := range blocks {
				files.parts[part] = append(files.parts[part], span{table.file, int(b.Offset), int(b.Length)})
			}
		}
		for _, b := range layout.Data {
			add("data", b.BlockHandle)
		}
		add("index", layout.Index...)
		add("meta", layout.TopIndex, layout.Properties, layout.MetaIndex)
		add("footer", layout.Footer)
	}
	return files
}

// takeBatches removes a database's logs, and returns their batches.
func takeBatches(t *testing.T, dir string) (batches [][]byte) {
	for _, log := range matchingFiles(t, dir, "*.log") {
		number, err := strconv.Atoi(strings.TrimSuffix(log.file, ".log"))
		succeed(t, err)
		file, err := os.Open(filepath.Join(dir, log.file))
		succeed(t, err)
		for records := record.NewReader(file, pebble.FileNum(number)); ; {
			r, err := records.Next()
			if errors.Is(err, io.EOF) {
				break
			}
			succeed(t, err)
			batch, err := io.ReadAll(r)
			succeed(t, err)
			batches = append(batches, batch)
		}
		succeed(t, file.Close(), os.Remove(file.Name()))
	}
	return batches
}

// fillerBatches returns writes to scattered keys that the node does not use.
func fillerBatches(t *testing.T, random *rand.Rand) (batches [][]byte) {
	for range 500 {
		var b pebble.Batch
		succeed(t, b.Set(fmt.Appendf(nil, "\xfffiller%x", random.Uint64()), make([]byte, 100), nil))
		batches = append(batches, b.Repr())
	}
	return batches
}

// splitBatches divides batches into consecutive shares of about equal length.
func splitBatches(batches [][]byte, count int) (shares [][][]byte) {
	for i := range count {
		shares = append(shares, batches[i*len(batches)/count:(i+1)*len(batches)/count])
	}
	return shares
}

// writeShares writes each share of batches to a table, except for the last, which stays in the log.
func writeShares(t *testing.T, dir string, shares [][][]byte) {
	db, err := pebble.Open(dir, &pebble.Options{
		DisableAutomaticCompactions: true,
		L0StopWritesThreshold:       1000,
		Cleaner:                     pebble.ArchiveCleaner{}, // a recycled log would end in bytes that nothing reads
		Levels:                      []pebble.LevelOptions{{BlockSize: 256, IndexBlockSize: 64}},
		Logger:                      pebbleTestLogger{t},
	})
	succeed(t, err)
	for i, share := range shares {
		if i > 0 {
			succeed(t, db.Flush())
		}
		for _, batch := range share {
			b := db.NewBatch()
			succeed(t, b.SetRepr(slices.Clone(batch)))
			succeed(t, b.Commit(pebble.NoSync))
		}
	}
	succeed(t, db.Close(), os.RemoveAll(filepath.Join(dir, "archive")))
}

type pebbleTestLogger struct{ *testing.T }

func (pebbleTestLogger) Infof(string, ...any) {}

// twoLevelLayout returns the blocks of a table, which must have a two-level index.
func twoLevelLayout(t *testing.T, path string) *sstable.Layout {
	data, err := os.ReadFile(path)
	succeed(t, err)
	table, err := sstable.NewMemReader(data, sstable.ReaderOptions{})
	succeed(t, err)
	layout, err := table.Layout()
	succeed(t, err, table.Close())
	if len(layout.Index) < 2 {
		t.Fatalf("%s has no two-level index", path)
	}
	return layout
}

// matchingFiles lists files in order of age, and skips those that a running node deletes meanwhile.
func matchingFiles(t *testing.T, dir, pattern string) (files []span) {
	paths, err := filepath.Glob(filepath.Join(dir, pattern))
	succeed(t, err)
	for _, path := range paths {
		if info, err := os.Stat(path); err == nil {
			files = append(files, span{info.Name(), 0, int(info.Size())})
		}
	}
	return files
}

// lastFiles returns the newest `count` of matchingFiles.
func lastFiles(t *testing.T, dir, pattern string, count int) []span {
	files := matchingFiles(t, dir, pattern)
	if len(files) < count {
		t.Fatalf("%s has the files %v, want %d that match %s", dir, files, count, pattern)
	}
	return files[len(files)-count:]
}

// flipInPlace flips a bit of a file that a node may have open.
func flipInPlace(t *testing.T, path string, offset, bit int) {
	file, err := os.OpenFile(path, os.O_RDWR, 0)
	succeed(t, err)
	var b [1]byte
	_, err = file.ReadAt(b[:], int64(offset))
	succeed(t, err)
	_, err = file.WriteAt([]byte{b[0] ^ 1<<bit}, int64(offset))
	succeed(t, err, file.Close())
}

// succeed ends the test if there is an error.
func succeed(t testing.TB, errs ...error) {
	t.Helper()
	if err := errors.Join(errs...); err != nil {
		t.Fatal(err)
	}
}
