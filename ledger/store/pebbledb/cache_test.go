package pebbledb

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"
)

func TestBlockCacheStillWorksWhenMemtablesAreFull(t *testing.T) {
	for name, open := range map[string]func(string, string, int64) (*DB, error){"Open": Open, "OpenCached": openFiltered, "OpenDense": OpenDense} {
		t.Run(name, func(t *testing.T) { checkCache(t, open) })
	}
}

func checkCache(t *testing.T, open func(name, dir string, bufferBytes int64) (*DB, error)) {
	const bufferBytes = 8 << 20
	db, err := open("test", t.TempDir(), bufferBytes)
	if err != nil {
		t.Fatal(err)
	}
	defer db.Close()
	key := []byte("key")
	filler := make([]byte, 64<<10)
	for range 2 * bufferBytes / len(filler) { // memtables start small, and double each time that one is full
		if err := db.Set([]byte("filler"), filler); err != nil {
			t.Fatal(err)
		}
	}
	if err := errors.Join(db.Set(key, []byte("value")), engine(db).Flush()); err != nil {
		t.Fatal(err)
	}
	// Compact first, so that the table cannot be replaced between the reads.
	if err := engine(db).Compact(t.Context(), key, []byte("z"), false); err != nil {
		t.Fatal(err)
	}
	before := engine(db).Metrics().BlockCache.Hits
	for range 10 {
		if value, err := db.Get(key); err != nil || string(value) != "value" {
			t.Fatalf("Get = %q, %v", value, err)
		}
	}
	if hits := engine(db).Metrics().BlockCache.Hits - before; hits < 9 {
		t.Errorf("ten reads of one key had %d cache hits", hits)
	}
}

// openFiltered opens a database with Bloom filters on the first four bytes of each key.
func openFiltered(name, dir string, bufferBytes int64) (*DB, error) {
	return OpenCached(name, dir, bufferBytes, func(key []byte) int { return min(len(key), 4) })
}

// After an upgrade or downgrade, one database can contain SSTables both with and without Bloom filters.
func TestPrefixLookupsAreCorrectWithAndWithoutBloomFilters(t *testing.T) {
	dir, random := t.TempDir(), rand.New(rand.NewPCG(1, 1))
	prefixes, want := make([][]byte, 5000), make([]bool, 5000)
	for i, n := range random.Perm(len(prefixes)) {
		prefixes[i] = fmt.Appendf(nil, "%04d", n)
	}
	key := func(i int) []byte { return fmt.Appendf(nil, "%s/suffix", prefixes[i]) }
	for round := range 6 {
		filtered, open := round%2 == 1, Open
		if filtered {
			open = openFiltered
		}
		db, err := open("test", dir, 0)
		if err != nil {
			t.Fatal(err)
		}
		for n := range 1000 {
			i := random.IntN(len(prefixes))
			if want[i] = n%3 > 0; want[i] {
				err = errors.Join(err, db.Set(key(i), []byte{}))
			} else {
				err = errors.Join(err, db.Delete(key(i)))
			}
			if n == 500 {
				err = errors.Join(err, engine(db).Flush())
			}
		}
		for i := range prefixes {
			if has, err := db.Has(key(i)); err != nil || has != want[i] {
				t.Fatalf("round %d: Has(%s) = %v, %v", round, key(i), has, err)
			}
		}
		if filtered {
			before := engine(db).Metrics().Filter.Hits
			if got, err := db.HasPrefixes(prefixes); err != nil || !slices.Equal(got, want) {
				t.Errorf("round %d: HasPrefixes gives wrong answers: %v", round, err)
			}
			if engine(db).Metrics().Filter.Hits == before {
				t.Errorf("round %d: no filter was used", round)
			}
		}
		if err := errors.Join(err, db.Close()); err != nil {
			t.Fatal(err)
		}
	}
}
