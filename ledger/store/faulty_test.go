package store

import (
	"errors"
	"fmt"
	"sync"
	"sync/atomic"
	"testing"

	dbm "github.com/cosmos/cosmos-db"

	"github.com/tallystick/tallystick/crypto/smt"
	"github.com/tallystick/tallystick/ledger"
)

var errInjected = errors.New("injected failure")

// faultyDB wraps a database and injects failures into selected operations.
type faultyDB struct {
	dbm.DB
	mu      sync.Mutex
	counts  map[string]int // calls so far, by operation; guarded by mu
	failAt  map[string]int // the call number that fails, or 0 for none; guarded by mu
	persist bool           // whether a failed write is still persisted; guarded by mu
	before  func(op string, key []byte)
}

// opFails counts a call of op, and reports whether this call must fail.
func (f *faultyDB) opFails(op string) bool {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.counts[op]++
	return f.failAt[op] == f.counts[op]
}

// failNext makes the n-th future call of op fail.
func (f *faultyDB) failNext(op string, n int) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.counts[op], f.failAt[op] = 0, n
}

func (f *faultyDB) Get(key []byte) ([]byte, error) {
	if f.opFails("get") {
		return nil, errInjected
	}
	if f.before != nil {
		f.before("getting", key)
	}
	value, err := f.DB.Get(key)
	if f.before != nil {
		f.before("got", key)
	}
	return value, err
}

func (f *faultyDB) Iterator(start, end []byte) (dbm.Iterator, error) {
	if f.opFails("iterator") {
		return nil, errInjected
	}
	it, err := f.DB.Iterator(start, end)
	return &faultyIterator{Iterator: it, db: f}, err
}

func (f *faultyDB) NewBatch() dbm.Batch { return &faultyBatch{Batch: f.DB.NewBatch(), db: f} }

// faultyIterator is an iterator that stops with an injected error at the configured call of Next.
type faultyIterator struct {
	dbm.Iterator
	db  *faultyDB
	err error
}

func (it *faultyIterator) Valid() bool { return it.err == nil && it.Iterator.Valid() }
func (it *faultyIterator) Error() error {
	return errors.Join(it.err, it.Iterator.Error())
}
func (it *faultyIterator) Next() {
	if it.db.opFails("next") {
		it.err = errInjected
		return
	}
	it.Iterator.Next()
}

type faultyBatch struct {
	dbm.Batch
	db *faultyDB
}

func (b *faultyBatch) Set(key, value []byte) error {
	if b.db.opFails("batch") {
		return errInjected
	}
	return b.Batch.Set(key, value)
}

func (b *faultyBatch) Delete(key []byte) error {
	if b.db.opFails("batch") {
		return errInjected
	}
	return b.Batch.Delete(key)
}

func (b *faultyBatch) WriteSync() error {
	if b.db.before != nil {
		b.db.before("write", nil)
	}
	fails := b.db.opFails("write")
	if fails && !b.db.persist {
		return errInjected
	}
	if err := b.Batch.WriteSync(); err != nil {
		return err
	}
	if b.db.before != nil {
		b.db.before("written", nil)
	}
	if fails {
		return errInjected
	}
	return nil
}

// Write always fails, because the store must use WriteSync.
func (b *faultyBatch) Write() error { return errors.New("a write without sync") }

// openFaulty opens a store on pebble whose operations can be made to fail.
func openFaulty(tb testing.TB, dir string) (*Store, *faultyDB) {
	tb.Helper()
	f := &faultyDB{counts: map[string]int{}, failAt: map[string]int{}}
	s := mustOpen(tb, dir, Options{CacheBytes: 1, openDB: func(dir string) (dbm.DB, error) {
		var err error
		f.DB, err = openPebble(dir, 0)
		return f, err
	}})
	return s, f
}

// long pads a value until it is too large for the in-memory Merkle tree to store, so that it must be read from disk.
func long(value any) string { return fmt.Sprintf("%*v", smt.MaxKeptValue+1, value) }

func TestOnlyLongValuesAreReadFromDiskAndOnlyOnce(t *testing.T) {
	s, f := openFaulty(t, t.TempDir())
	want := content{"long": long(1), "short": "1", "absent": ""}
	commitNext(t, s, []ledger.Change{set("long", want["long"]), set("short", want["short"])})
	var read []string
	f.before = func(op string, key []byte) {
		if op == "got" {
			read = append(read, string(key))
		}
	}
	for range 2 {
		for key, value := range want {
			if got, err := s.Latest().Get([]byte(key)); err != nil || string(got) != value {
				t.Errorf("%s: %q, %v", key, got, err)
			}
		}
	}
	if len(read) != 1 || read[0] != "tlong" {
		t.Errorf("read %q from disk", read)
	}
}

// fill commits HistoryHeights heights, so that the next commit also prunes the oldest one. It returns the expected
// state at each height.
func fill(tb testing.TB, s *Store) (contents []content) {
	tb.Helper()
	var now content
	for n := range HistoryHeights {
		changes := []ledger.Change{set("a", long(n)), set(fmt.Sprintf("m%03d", n), "x"), set("u", long("same"))}
		if n > 0 {
			changes = changes[:2]
		}
		now = now.with(changes)
		contents = append(contents, now)
		commitNext(tb, s, changes)
	}
	return contents
}

// lastChanges is a sample batch of writes and deletions, which tests commit on top of the history that fill creates.
var lastChanges = []ledger.Change{set("a", "last"), del("m000"), set("new", "1"), del("u")}

// A failed disk read must return an error, and never look like a missing key.
func TestFailedDiskReadsReturnErrorsAndCanBeRetried(t *testing.T) {
	dir := t.TempDir()
	s := mustOpen(t, dir, Options{})
	fill(t, s)
	mustClose(t, s)
	s, f := openFaulty(t, dir) // reopen with empty caches
	v, err := s.At(HistoryHeights - 5)
	if err != nil {
		t.Fatal(err)
	}
	all := func(_, _ []byte) bool { return true }
	for _, c := range []struct {
		name, op string
		n        int
		call     func() error
	}{
		{"table", "get", 1, func() error { _, err := v.Get([]byte("a")); return err }},
		{"undo record", "get", 2, func() error { _, err := v.Get([]byte("a")); return err }},
		{"undo record in a scan", "get", 2, func() error { return v.Scan(nil, nil, all) }},
		{"iterator", "iterator", 1, func() error { return v.Scan(nil, nil, all) }},
		{"row of a scan", "next", 3, func() error { return v.Scan(nil, nil, all) }},
		{"value of a proof", "get", 1, func() error { _, _, err := s.Prove(s.Height(), []byte("a")); return err }},
	} {
		s.cache = newCache(1)
		f.failNext(c.op, c.n)
		if err := c.call(); !errors.Is(err, errInjected) {
			t.Errorf("%s: %v", c.name, err)
		}
		f.failNext(c.op, 0)
		if err := c.call(); err != nil {
			t.Errorf("%s, read again: %v", c.name, err)
		}
		tinyMemory(s).undos.forget(s.Height())
	}
}

// Open fails if any of its reads fails, and releases the directory lock.
func TestOpenReportsReadFailuresAndReleasesTheDirectoryLock(t *testing.T) {
	dir := t.TempDir()
	s := mustOpen(t, dir, Options{})
	contents := fill(t, s)
	mustClose(t, s)
	for _, c := range []struct {
		name, op string
		n        int
	}{
		{"head", "get", 1},
		{"roots", "iterator", 1},
		{"a root", "next", 2},
		{"table", "iterator", 2},
		{"a row", "next", HistoryHeights + 3},
	} {
		f := &faultyDB{counts: map[string]int{}, failAt: map[string]int{c.op: c.n}}
		_, err := Open(dir, Options{openDB: func(dir string) (dbm.DB, error) {
			var err error
			f.DB, err = openPebble(dir, 0)
			return f, err
		}})
		if !errors.Is(err, errInjected) {
			t.Errorf("%s: %v", c.name, err)
		}
	}
	_, err := Open(dir, Options{openDB: func(string) (dbm.DB, error) { return nil, errInjected }})
	if !errors.Is(err, errInjected) {
		t.Errorf("database: %v", err)
	}
	compareAll(t, mustOpen(t, dir, Options{}), contents)
}

// A reader stalls after its disk read, and fills the cache only after a commit. Later readers must not get the stale
// value.
func TestSlowReaderDoesNotCacheAStaleValue(t *testing.T) {
	dir := t.TempDir()
	s := mustOpen(t, dir, Options{})
	commitNext(t, s, []ledger.Change{set("a", long("old"))})
	mustClose(t, s)

	s, f := openFaulty(t, dir)
	s.cache = newCache(1 << 20) // an empty cache that is large enough for the value
	read, wake := make(chan struct{}), make(chan struct{})
	var asleep atomic.Bool
	f.before = func(op string, key []byte) {
		if op == "got" && string(key) == "ta" && asleep.CompareAndSwap(false, true) {
			close(read)
			<-wake
		}
	}
	v := s.Latest()
	var slow []byte
	var slowErr error
	var reader sync.WaitGroup
	reader.Go(func() { slow, slowErr = v.Get([]byte("a")) })
	<-read
	st, err := s.Stage([]ledger.Change{set("a", long("new"))})
	if err != nil {
		t.Fatal(err)
	}
	if err := s.Commit(2, 2, st); err != nil { // does not wait for the reader
		t.Fatal(err)
	}
	close(wake)
	reader.Wait()
	if slowErr != nil || string(slow) != long("old") {
		t.Errorf("the view of height 1 read %q, %v", slow, slowErr)
	}
	if got, err := s.Latest().Get([]byte("a")); err != nil || string(got) != long("new") {
		t.Errorf("the latest view read %q, %v", got, err)
	}
}

// The value cache is keyed by Merkle tree leaf. Here, a commit changes a key after a reader finds its leaf but before
// the reader reads the disk. The reader must not cache the new value under the old leaf. Otherwise, restoring the old
// value would make later reads return the wrong one.
func TestCommitDuringAReadDoesNotCorruptTheValueCache(t *testing.T) {
	s, f := openFaulty(t, t.TempDir())
	s.cache = newCache(1 << 20)
	commitNext(t, s, []ledger.Change{set("a", long("old"))})
	f.before = func(string, []byte) {
		f.before = nil
		commitNext(t, s, []ledger.Change{set("a", long("new"))})
	}
	if got, err := s.Latest().Get([]byte("a")); err != nil || string(got) != long("old") || s.Height() != 2 {
		t.Fatalf("the view of height 1 read %q, %v, with the store at height %d", got, err, s.Height())
	}
	commitNext(t, s, []ledger.Change{set("a", long("old"))})
	if got, err := s.Latest().Get([]byte("a")); err != nil || string(got) != long("old") {
		t.Errorf("the latest view read %q, %v", got, err)
	}
}

// While a commit is in progress, readers must see only the previous state. The test reads just before and just after
// the database write.
func TestReadersSeeThePreviousStateUntilACommitCompletes(t *testing.T) {
	s, f := openFaulty(t, t.TempDir())
	contents := fill(t, s)
	var moments []string
	f.before = func(op string, _ []byte) {
		if op == "write" || op == "written" {
			moments = append(moments, op)
			compareAll(t, s, contents)
		}
	}
	commitNext(t, s, lastChanges)
	if len(moments) != 2 {
		t.Fatalf("looked at %v", moments)
	}
	f.before = nil
	compareAll(t, s, append(contents, contents[len(contents)-1].with(lastChanges)))
}
