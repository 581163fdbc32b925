package pebbledb

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"

	pebblev1 "github.com/cockroachdb/pebble"
	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/cockroachdb/pebble/v2/vfs/errorfs"
	vfsv1 "github.com/cockroachdb/pebble/vfs"
)

// Memtables start small and grow, so the first flush covers several logs. Pebble keeps the oldest of those for reuse,
// and deletes the others. The histories therefore leave every pattern of missing logs.
func TestDamagedManifestIsRefusedBeforeAnythingIsDeleted(t *testing.T) {
	random, dir, refused := seeded(t), t.TempDir(), 0
	histories := []string{"wf", "wfw", "wr", "wrw", "wrwf", "wrwfwf", "wfwfc", "wfwfwfcw", "gf", "gfw", "wrgfwf", "wbl", "wbb"}
	for range cases(5) {
		history := []byte("w")
		for range 8 {
			history = append(history, "wwwlffcbr"[random.IntN(9)])
		}
		histories = append(histories, string(history))
	}
	for _, history := range histories {
		im, want := replayHistory(t, dir, history)
		if checkDamaged(t, history, options, dir, im, want) {
			t.Fatalf("history %s: an intact database is refused", history)
		}
		name := slices.Max(im.named("MANIFEST"))
		for at := len(im[name]) - 1; at >= 0; at -= 1 + random.IntN(40) {
			zeroed := append(slices.Clone(im[name][:at]), make([]byte, len(im[name])-at)...)
			for _, damaged := range []image{im.flipped(name, 8*at+random.IntN(8)), im.with(name, zeroed)} {
				if checkDamaged(t, fmt.Sprintf("history %s, byte %d of %d", history, at, len(im[name])), options, dir, damaged, want) {
					refused++
				}
			}
		}
	}
	if refused == 0 {
		t.Error("no damage was harmful")
	}
}

// replayHistory takes one step for each letter: w is a write, l a write that needs a new log, g enough writes for five logs,
// f a flush, c a compaction, b a backup and r a restart.
func replayHistory(t *testing.T, dir, history string) (image, twin) {
	disk, want := image{}.mount(t, dir), twin{}
	start := func() *DB {
		o := options(DefaultBufferBytes)
		o.FS = files{disk}
		db, err := open("x", dir, o)
		noErrors(t, err)
		return db
	}
	db := start()
	for i, step := range history {
		switch step {
		case 'g':
			for range 4 << 6 {
				noErrors(t, db.Set(twinKey(i), make([]byte, 16<<10)))
			}
			fallthrough
		case 'w':
			want[string(twinKey(i))] = history
			noErrors(t, db.Set(twinKey(i), []byte(history)))
		case 'f':
			noErrors(t, engine(db).Flush())
		case 'b':
			noErrors(t, db.Checkpoint(filepath.Join(dir, fmt.Sprint("backup", i))))
		case 'l':
			noErrors(t, db.Set(twinKey(i), make([]byte, 2<<20)), db.Delete(twinKey(i)))
		case 'c':
			noErrors(t, compactAll(t, db))
		case 'r':
			noErrors(t, db.Close())
			db = start()
		}
	}
	noErrors(t, db.Close())
	return imageOf(t, disk, dir), want
}

// Pebble takes a record that carries the next log's number for the end of the log, without verifying its checksum.
func TestFlippedBitInAnOlderLogIsRefused(t *testing.T) {
	dir := t.TempDir()
	im, want := replayHistory(t, dir, "wwg")
	log := im.named(".log")[0]
	for _, later := range im.named(".log")[1:] { // so that no later write reveals a gap
		im[later] = nil
	}
	for at := range 80 {
		if !checkDamaged(t, fmt.Sprintf("byte %d", at), options, dir, im.flipped(log, 8*at), want) {
			t.Fatalf("byte %d: the database opens", at)
		}
	}
}

func TestTruncatedManifestOrOlderLogLosesNothingSilently(t *testing.T) {
	dir := t.TempDir()
	im, want := replayHistory(t, dir, "wfwfwfw")
	for size := range im[firstManifest] {
		checkDamaged(t, fmt.Sprintf("%d bytes", size), options, dir, im.with(firstManifest, im[firstManifest][:size]), want)
	}
	im, want = replayHistory(t, dir, "wwl")
	checkDamaged(t, "an empty log", options, dir, im.with(im.named(".log")[0], nil), want)
}

// tear returns the image with the manifest's bytes from `durable` onwards partly missing, zeroed or garbled.
func (im image) tear(random *rand.Rand, name string, durable int) image {
	content := slices.Clone(im[name])
	at := durable + random.IntN(len(content)-durable)
	switch random.IntN(3) {
	case 0:
		content = content[:at]
	case 1:
		clear(content[at:])
	default:
		content[at]++
	}
	return im.with(name, content)
}

// betweenCuts holds a lock during the operations of a MemFS that can deadlock with a concurrent CrashClone.
type betweenCuts struct {
	vfs.FS
	mu *sync.Mutex
}

func (b betweenCuts) Link(old, name string) error {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.FS.Link(old, name)
}

func (b betweenCuts) ReuseForWrite(old, name string, category vfs.DiskWriteCategory) (vfs.File, error) {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.FS.ReuseForWrite(old, name, category)
}

// The power fails at random operations, and during every write to a manifest, while Pebble flushes and compacts in the
// background. Each life continues from a cut of the previous one.
func TestPowerLossIsNeverTakenForDamage(t *testing.T) {
	type cut struct {
		im     image
		synced int
	}
	random, dir := seeded(t), t.TempDir()
	last, total, torn := cut{im: image{}}, 0, 0
	for life := range cases(12) {
		if life%6 == 0 {
			last = cut{im: image{}}
		}
		var mu sync.Mutex // guards random, cuts and synced
		var cuts []cut
		disk, synced := last.im.mount(t, dir), last.synced
		o := options(32 << 10)
		o.L0CompactionThreshold, o.MaxManifestFileSize = 2, []int64{1 << 20, 400}[random.IntN(2)]
		o.FS = files{errorfs.Wrap(betweenCuts{disk, &mu}, errorfs.InjectorFunc(func(op errorfs.Op) error {
			if !strings.HasPrefix(op.Path, databasePath("x", dir)) {
				return nil
			}
			mu.Lock()
			defer mu.Unlock()
			crash := func(percent int) image {
				return imageOf(t, disk.CrashClone(vfs.CrashCloneCfg{UnsyncedDataPercent: percent, RNG: random}), dir)
			}
			if name := filepath.Base(op.Path); op.Kind == errorfs.OpFileSync && strings.HasPrefix(name, "MANIFEST") {
				durable := crash(0)
				cuts = append(cuts, cut{durable.with(name, crash(100)[name]).tear(random, name, len(durable[name])), synced})
				torn++
			} else if random.IntN(20) == 0 {
				cuts = append(cuts, cut{crash(50), synced})
			}
			return nil
		}))}
		db, err := open("x", dir, o)
		noErrors(t, err)
		for i := last.synced; i < last.synced+30; i++ { // some values are too large for a memtable
			noErrors(t, db.Set([]byte("filler"), make([]byte, 20<<(i%11))), db.SetSync(twinKey(i), []byte{}))
			for n := 0; n < 2 && i%10 == 0; n++ { // a checkpoint logs an empty record
				noErrors(t, db.Checkpoint(filepath.Join(dir, fmt.Sprint("backup", i, n))))
			}
			mu.Lock()
			synced++
			mu.Unlock()
		}
		noErrors(t, db.Close())
		for _, c := range cuts {
			db, err := tuning(options).open(c.im.mount(t, dir), dir)
			noErrors(t, err)
			for i := range c.synced {
				if has, err := db.Has(twinKey(i)); !has {
					t.Fatalf("key %d of %d is lost: %v", i, c.synced, err)
				}
			}
			noErrors(t, db.Close())
		}
		last, total = cuts[random.IntN(len(cuts))], total+len(cuts)
	}
	t.Logf("%d power cuts, of which %d tore a manifest", total, torn)
}

// watchedManifests is a file system for Pebble v1 that reports each write to a manifest.
type watchedManifests struct {
	vfsv1.FS
	written func(name string, bytes int)
}

func (w watchedManifests) Create(path string) (vfsv1.File, error) {
	file, err := w.FS.Create(path)
	if name := filepath.Base(path); err == nil && strings.HasPrefix(name, "MANIFEST") {
		file = watchedFile{file, func(bytes int) { w.written(name, bytes) }}
	}
	return file, err
}

type watchedFile struct {
	vfsv1.File
	written func(bytes int)
}

func (f watchedFile) Write(p []byte) (int, error) {
	defer f.written(len(p))
	return f.File.Write(p)
}

func TestManifestThatWasTornUnderAnEarlierReleaseIsAccepted(t *testing.T) {
	random, dir, want := seeded(t), t.TempDir(), twin{}
	var images []image
	var contents []twin
	disk := watchedManifests{vfsv1.Default, func(name string, bytes int) {
		im := imageOf(t, vfs.Default, dir)
		for i := 0; i < cases(3) && bytes > 0; i++ {
			images, contents = append(images, im.tear(random, name, len(im[name])-bytes)), append(contents, maps.Clone(want))
		}
	}}
	for _, version := range []pebblev1.FormatMajorVersion{1, 1, 13, 13} {
		want.fillOld(t, random, dir, &pebblev1.Options{FS: disk, FormatMajorVersion: version})
	}
	for i, im := range images {
		db, err := tuning(options).open(im.mount(t, dir), dir)
		noErrors(t, err)
		noErrors(t, contents[i].compare(t, "torn manifest", db), db.Close())
	}
}
