package store

import (
	"bytes"
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"reflect"
	"slices"
	"strings"
	"sync"
	"testing"

	dbm "github.com/cosmos/cosmos-db"

	"github.com/tallystick/tallystick/crypto/smt"
	"github.com/tallystick/tallystick/ledger"
)

// tester is what *testing.T, *testing.B and *rapid.T have in common.
type tester interface {
	Helper()
	Fatal(args ...any)
	Fatalf(format string, args ...any)
}

// openTemp opens a store in a new directory and closes it when the test ends.
func openTemp(tb testing.TB, o Options) *Store {
	tb.Helper()
	return mustOpen(tb, tb.TempDir(), o)
}

// mustOpen opens a store and closes it when the test ends.
func mustOpen(tb testing.TB, dir string, o Options) *Store {
	tb.Helper()
	s, err := Open(dir, o)
	if err != nil {
		tb.Fatal(err)
	}
	tb.Cleanup(func() { s.Close() })
	return s
}

// mustClose closes a store before the test ends.
func mustClose(tb testing.TB, s *Store) {
	tb.Helper()
	if err := s.Close(); err != nil {
		tb.Fatal(err)
	}
}

// commitNext stages changes and commits them as the next height.
func commitNext(tb tester, s *Store, changes []ledger.Change) {
	tb.Helper()
	st, err := s.Stage(changes)
	if err != nil {
		tb.Fatal(err)
	}
	h := s.Height() + 1
	if err := s.Commit(h, timeOf(h), st); err != nil {
		tb.Fatal(err)
	}
}

// timeOf is the block time that the tests give a height.
func timeOf(h ledger.Height) ledger.UnixTime { return 1_700_000_000 + ledger.UnixTime(h) }

// set and del build changes for test tables.
func set(key, value string) ledger.Change {
	return ledger.Change{Key: []byte(key), Value: []byte(value)}
}
func del(key string) ledger.Change { return ledger.Change{Key: []byte(key)} }

// content is the expected state at one height. It is never modified.
type content map[string]string

// with returns a copy of the expected state with the changes applied.
func (c content) with(changes []ledger.Change) content {
	out := maps.Clone(c)
	if out == nil {
		out = content{}
	}
	for _, ch := range changes {
		if ch.Value == nil {
			delete(out, string(ch.Key))
		} else {
			out[string(ch.Key)] = string(ch.Value)
		}
	}
	return out
}

// roots caches the Merkle root of each content map, keyed by the map's address. An entry keeps its map alive, so that
// the address is not reused.
var roots sync.Map

type rooted struct {
	content
	root [32]byte
}

// root returns the root of a tree built from the content. It is cached, because many tests compare the whole history
// repeatedly.
func (c content) root(tb tester) [32]byte {
	tb.Helper()
	id := reflect.ValueOf(c).Pointer()
	if known, ok := roots.Load(id); ok {
		return known.(rooted).root
	}
	tree, err := smt.Build(1, func(yield func(k, v []byte) bool) {
		for _, k := range slices.Sorted(maps.Keys(c)) {
			if !yield([]byte(k), []byte(c[k])) {
				return
			}
		}
	})
	if err != nil {
		tb.Fatal(err)
	}
	roots.Store(id, rooted{c, tree.Root()})
	return tree.Root()
}

// universe lists the keys of the random tests. Some are prefixes of others, and some contain the bytes 0x00 and
// 0xff.
var universe = []string{
	"a", "a\x00", "a/1", "a/2", "a/2/x", "a/3", "a\xff", "a\xff\xff", "b", "b/1",
	"b/2", "\x00", "\x00\x00", "\xff", "\xff\xff", "\xff\xff\x01", "m", "m/\x00", "t", "u",
}

// randomChanges returns up to six random changes, sorted by key. They include insertions, updates, deletions and
// no-ops.
func randomChanges(intn func(n int) int) []ledger.Change {
	byKey := map[string]ledger.Change{}
	for range intn(7) {
		key := universe[intn(len(universe))]
		if intn(3) == 0 {
			byKey[key] = del(key)
		} else if intn(2) == 0 {
			byKey[key] = set(key, long(intn(50)))
		} else {
			byKey[key] = set(key, fmt.Sprint("value ", intn(50)))
		}
	}
	var out []ledger.Change
	for _, k := range slices.Sorted(maps.Keys(byKey)) {
		out = append(out, byKey[k])
	}
	return out
}

// compare reads a whole view with Get and Scan, and returns an error if it differs from want.
func compare(v *View, want content) error {
	for _, key := range universe {
		got, err := v.Get([]byte(key))
		if err != nil {
			return err
		}
		value, present := want[key]
		if (got != nil) != present || string(got) != value {
			return fmt.Errorf("height %d: key %q: got %q, want %q (%v)", v.Height(), key, got, value, present)
		}
	}
	return compareScan(v, want, "", nil)
}

// compareScan scans a view with the given prefix and start key, and returns an error if the result differs from want.
func compareScan(v *View, want content, prefix string, after []byte) error {
	var got, expected []string
	err := v.Scan([]byte(prefix), after, func(k, value []byte) bool {
		got = append(got, fmt.Sprintf("%q=%q", k, value))
		return true
	})
	if err != nil {
		return err
	}
	for _, k := range slices.Sorted(maps.Keys(want)) {
		if strings.HasPrefix(k, prefix) && (after == nil || bytes.Compare([]byte(k), after) > 0) {
			expected = append(expected, fmt.Sprintf("%q=%q", k, want[k]))
		}
	}
	if !slices.Equal(got, expected) {
		return fmt.Errorf("height %d: scan of %q after %q: got %v, want %v", v.Height(), prefix, after, got, expected)
	}
	return nil
}

// compareAll checks the content and root of every retained height, and that no other height is available.
// contents[i] is the state at height i+1.
func compareAll(tb tester, s *Store, contents []content) {
	tb.Helper()
	newest := len(contents)
	oldest := max(1, newest-HistoryHeights+1)
	if s.Height() != ledger.Height(newest) || s.Time() != timeOf(s.Height()) {
		tb.Fatalf("store is at height %d, time %d; want height %d", s.Height(), s.Time(), newest)
	}
	for h := oldest; h <= newest; h++ {
		v, err := s.At(ledger.Height(h))
		if err == nil {
			err = compare(v, contents[h-1])
		}
		if err != nil {
			tb.Fatal(err)
		}
		if root, err := s.RootAt(v.Height()); err != nil || root != contents[h-1].root(tb) {
			tb.Fatalf("height %d: root %x, %v", h, root, err)
		}
	}
	for _, h := range []int{oldest - 1, newest + 1} {
		want := fmt.Sprintf("oldest is %d, newest is %d", oldest, newest)
		if _, err := s.At(ledger.Height(h)); !errors.Is(err, ErrUnknownHeight) || !strings.Contains(err.Error(), want) {
			tb.Fatalf("height %d: got %v, want ErrUnknownHeight with %q", h, err, want)
		}
	}
}

// newRand returns a random number generator, and logs its seed so that a failure can be reproduced.
func newRand(tb testing.TB) *rand.Rand {
	seed := rand.Uint64()
	tb.Logf("seed %d", seed)
	return rand.New(rand.NewPCG(seed, 0))
}

// onMemory returns options for an in-memory database that survives Close, for tests that do not depend on the disk.
func onMemory() Options {
	db := dbm.NewMemDB()
	return Options{openDB: func(string) (dbm.DB, error) { return db, nil }}
}

// tinyMemory shrinks the store's cache of undo records, so that reads of earlier heights go to disk.
func tinyMemory(s *Store) *Store {
	s.undos.limit = 1
	return s
}
