package pebbledb

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"

	pebblev1 "github.com/cockroachdb/pebble"
	"github.com/cockroachdb/pebble/v2"
	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/cockroachdb/pebble/v2/vfs/errorfs"
	dbm "github.com/cosmos/cosmos-db"
)

// seeded returns a generator with the campaign's seed, or a fixed one.
func seeded(t *testing.T) *rand.Rand {
	seed, _ := strconv.ParseUint(os.Getenv("CAMPAIGN_SEED"), 10, 64)
	t.Logf("seed %d", seed)
	return rand.New(rand.NewPCG(seed, 0))
}

// cases returns the number of random cases, which a full campaign multiplies by about twenty.
func cases(quick int) int {
	percent, _ := strconv.Atoi(os.Getenv("CAMPAIGN_PERCENT"))
	return quick + quick*percent/5
}

// image has the contents of a database's files.
type image map[string][]byte

func imageOf(t *testing.T, disk vfs.FS, dir string) image {
	im, path := image{}, databasePath("x", dir)
	names, err := disk.List(path)
	noErrors(t, err)
	for _, name := range names {
		file, err := disk.Open(filepath.Join(path, name))
		if errors.Is(err, os.ErrNotExist) { // obsolete files are deleted in the background
			continue
		}
		noErrors(t, err)
		im[name], err = io.ReadAll(file)
		noErrors(t, err, file.Close())
	}
	delete(im, "LOCK")
	return im
}

// mount returns a file system in memory that has the image as the database "x" in dir.
func (im image) mount(t *testing.T, dir string) *vfs.MemFS {
	disk, path := vfs.NewCrashableMem(), databasePath("x", dir)
	noErrors(t, disk.MkdirAll(path, 0o700))
	for name, content := range im {
		file, err := disk.Create(filepath.Join(path, name), vfs.WriteCategoryUnspecified)
		noErrors(t, err)
		_, err = file.Write(bytes.Clone(content))
		noErrors(t, err, file.Sync(), file.Close())
	}
	for ; path != "/"; path = filepath.Dir(path) {
		noErrors(t, syncDir(disk, path))
	}
	noErrors(t, syncDir(disk, "/"))
	return disk
}

// named returns the sorted names of the non-empty files that contain the text.
func (im image) named(text string) []string {
	return slices.DeleteFunc(slices.Sorted(maps.Keys(im)), func(name string) bool { return !strings.Contains(name, text) || len(im[name]) == 0 })
}

func (im image) with(name string, content []byte) image {
	im = maps.Clone(im)
	im[name] = content
	return im
}

func (im image) flipped(name string, bit int) image {
	content := bytes.Clone(im[name])
	content[bit/8] ^= 1 << (bit % 8)
	return im.with(name, content)
}

// Tables with these sizes have two-level indexes, although they are small.
const (
	smallBlock      = 256
	smallIndexBlock = 64
)

// tuning returns the options of one kind of database.
type tuning func(bufferBytes int64) *pebble.Options

var tunings = map[string]tuning{
	"ledger":   options,
	"CometBFT": denseOptions,
	"index":    func(n int64) *pebble.Options { return cachedOptions(n, func(key []byte) int { return len(key) }) },
}

func (tune tuning) open(disk vfs.FS, dir string) (*DB, error) {
	o := tune(64 << 10)
	o.FS, o.DisableAutomaticCompactions = files{disk}, true
	o.Levels[0].BlockSize, o.Levels[0].IndexBlockSize = smallBlock, smallIndexBlock
	return open("x", dir, o)
}

// twin is the content that an undamaged database has.
type twin map[string]string

const twinKeys = 120

func twinKey(i int) []byte { return fmt.Appendf(nil, "k%04d", i) }

// fill overwrites and deletes keys in several overlapping tables, and leaves the last writes in the log.
func (w twin) fill(t *testing.T, random *rand.Rand, set func(k, v []byte) error, remove func([]byte) error, flush, compact func() error) {
	for round := range 4 {
		for range twinKeys {
			if key := twinKey(random.IntN(twinKeys)); random.IntN(5) == 0 {
				delete(w, string(key))
				noErrors(t, remove(key))
			} else {
				w[string(key)] = fmt.Sprint(random.Uint64())
				noErrors(t, set(key, []byte(w[string(key)])))
			}
		}
		if round < 3 {
			noErrors(t, flush())
		}
		if round == 0 {
			noErrors(t, compact())
		}
	}
}

// fillOld creates a database as releases up to 0.6.0 did.
func (w twin) fillOld(t *testing.T, random *rand.Rand, dir string, o *pebblev1.Options) {
	o.Logger, o.DisableAutomaticCompactions = fatalLogger{}, true
	o.Levels = []pebblev1.LevelOptions{{BlockSize: smallBlock, IndexBlockSize: smallIndexBlock}}
	p, err := pebblev1.Open(databasePath("x", dir), o)
	noErrors(t, err)
	w.fill(t, random, func(k, v []byte) error { return p.Set(k, v, pebblev1.NoSync) }, func(k []byte) error { return p.Delete(k, pebblev1.NoSync) },
		p.Flush, func() error { return p.Compact([]byte("a"), []byte("z"), false) })
	noErrors(t, p.Close())
}

func compactAll(t *testing.T, db *DB) error {
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel() // a failed database would never start the compaction
	return db.write(func() error { return engine(db).Compact(ctx, []byte("a"), []byte("z"), false) })
}

// compare uses every kind of read. It returns their errors, and fails the test if any result is wrong.
func (w twin) compare(t *testing.T, what string, db *DB) (failures error) {
	t.Helper()
	keys := slices.Sorted(maps.Keys(w))
	for _, iterate := range []func(start, end []byte) (dbm.Iterator, error){db.ReverseIterator, db.Iterator} {
		slices.Reverse(keys)
		it, err := iterate(nil, nil)
		noErrors(t, err)
		n := 0
		for ; it.Valid(); it.Next() {
			if n == len(keys) || string(it.Key()) != keys[n] || string(it.Value()) != w[keys[n]] {
				t.Fatalf("%s: row %d is wrong: %s = %.30q", what, n, it.Key(), it.Value())
			}
			n++
		}
		if it.Error() == nil && n != len(keys) {
			t.Fatalf("%s: %d of %d rows, and no error", what, n, len(keys))
		}
		failures = errors.Join(failures, it.Error(), it.Close())
	}
	return errors.Join(failures, w.compareLookups(t, what, db))
}

func (w twin) compareLookups(t *testing.T, what string, db *DB) (failures error) {
	t.Helper()
	for i := range twinKeys {
		key := twinKey(i)
		want, exists := w[string(key)]
		found, err1 := db.HasPrefixes([][]byte{key})
		value, err2 := db.Get(key)
		if err1 == nil && found[0] != exists || err2 == nil && string(value) != want {
			t.Fatalf("%s: %s is %q (%v), want %q", what, key, value, found, want)
		}
		if failures != nil && err2 != nil { // Pebble searches for the flipped bit at each read, which is slow
			break
		}
		failures = errors.Join(failures, err1, err2)
	}
	for _, step := range []int{1, 3} {
		key := func(i int) []byte { return twinKey(twinKeys - 1 - i*step) }
		hinted := func(i int) ([]byte, bool) { return key(i), i%5 > 0 } // a wrong hint must not change the result
		failures = errors.Join(failures, db.GetEach(twinKeys/step, hinted, func(i int, value []byte) bool {
			if want := w[string(key(i))]; string(value) != want {
				t.Fatalf("%s: GetEach gives %q for %s, want %q", what, value, key(i), want)
			}
			return true
		}))
	}
	return failures
}

// forEachDatabase runs a test on each kind of database, and on one that Pebble v1 wrote in format 1.
func forEachDatabase(t *testing.T, test func(t *testing.T, tune tuning, im image, want twin)) {
	for name, tune := range tunings {
		t.Run(name, func(t *testing.T) {
			dir, want := t.TempDir(), twin{}
			db, err := tune.open(vfs.Default, dir)
			noErrors(t, err)
			want.fill(t, seeded(t), db.Set, db.Delete, engine(db).Flush, func() error { return compactAll(t, db) })
			levels, err := engine(db).SSTables(pebble.WithProperties())
			noErrors(t, err, db.Close())
			for _, table := range slices.Concat(levels...) {
				if table.Properties.IndexPartitions < 2 {
					t.Fatal("a table has no two-level index")
				}
			}
			test(t, tune, imageOf(t, vfs.Default, dir), want)
		})
	}
	t.Run("format 1", func(t *testing.T) {
		dir, want := t.TempDir(), twin{}
		want.fillOld(t, seeded(t), dir, &pebblev1.Options{})
		test(t, options, imageOf(t, vfs.Default, dir), want)
	})
}

func TestNoFailedReadGivesAWrongResultOrLosesKeys(t *testing.T) {
	forEachDatabase(t, func(t *testing.T, tune tuning, im image, want twin) {
		dir := t.TempDir()
		step := int64(1)
		if cases(1) == 1 { // outside a campaign, test a sample
			step = 5
		}
		read := func(db *DB, what string) error { return want.compare(t, what, db) }
		for name, use := range map[string]func(*DB, string) error{
			"scan":       read,
			"compaction": func(db *DB, what string) error { return errors.Join(compactAll(t, db), read(db, what)) },
			"lookup":     func(db *DB, what string) error { return want.compareLookups(t, what, db) },
		} {
			for failing := int64(1); ; failing += step {
				var reads atomic.Int64
				disk, what := im.mount(t, dir), fmt.Sprintf("%s, read %d", name, failing)
				db, err := tune.open(errorfs.Wrap(disk, errorfs.InjectorFunc(func(op errorfs.Op) error {
					if op.Kind.ReadOrWrite() == errorfs.OpIsRead && reads.Add(1) == failing {
						return syscall.EIO
					}
					return nil
				})), dir)
				if err == nil {
					err = errors.Join(use(db, what), db.Close())
				}
				if failed, ok := errors.AsType[*FailedError](err); err != nil && (!errors.Is(err, syscall.EIO) || ok && failed.Corrupt) {
					t.Fatalf("%s: the error does not name the cause: %v", what, err)
				}
				db, err = tune.open(imageOf(t, disk, dir).mount(t, dir), dir)
				noErrors(t, err)
				noErrors(t, read(db, what+", reopened"), db.Close())
				if reads.Load() < failing {
					t.Logf("%s: %d reads", name, reads.Load())
					break
				}
			}
		}
	})
}

// checkDamaged opens and compacts a damaged database. It reports whether opening failed.
func checkDamaged(t *testing.T, what string, tune tuning, dir string, im image, want twin) (refused bool) {
	t.Helper()
	disk := im.mount(t, dir)
	db, err := tune.open(disk, dir)
	if refused = err != nil; refused {
		after := imageOf(t, disk, dir)
		for name, content := range im {
			if name != currentFile && !bytes.Equal(content, after[name]) {
				t.Fatalf("%s: a refused opening changed %s", what, name)
			}
		}
	} else {
		err = errors.Join(compactAll(t, db), want.compare(t, what, db), db.Close())
	}
	if failed, ok := errors.AsType[*FailedError](err); err != nil && (!ok || !failed.Corrupt) {
		t.Fatalf("%s: the error is not reported as corruption: %v", what, err)
	}
	return refused
}

func TestNoFlippedBitGivesAWrongResult(t *testing.T) {
	forEachDatabase(t, func(t *testing.T, tune tuning, im image, want twin) {
		dir, random := t.TempDir(), seeded(t)
		flip := func(name string, bit int) {
			checkDamaged(t, fmt.Sprintf("bit %d of %d of %s", bit, 8*len(im[name]), name), tune, dir, im.flipped(name, bit), want)
		}
		for _, name := range im.named("") {
			bits := 8 * len(im[name])
			for i := 0; i < cases(10) && name != slices.Max(im.named(".log")); i++ {
				flip(name, random.IntN(bits))
			}
		}
		table := im.named(".sst")[0]
		for bit := range 8 { // the footer has no checksum: its checksum type, block handles and version
			for _, fromEnd := range []int{53, 52, 51, 50, 49, 48, 47, versionFromEnd} {
				flip(table, 8*(len(im[table])-fromEnd)+bit)
			}
		}
	})
}
