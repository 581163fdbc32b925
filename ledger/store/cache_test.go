package store

import (
	"errors"
	"fmt"
	"sync"
	"testing"

	"github.com/tallystick/tallystick/ledger"
)

// The cache keeps its bound whatever is put, forgets the oldest, never has
// another key's value, and what it handed out stays as it was.
func TestCacheBound(t *testing.T) {
	const limit, keys = 64 * 4096, 20_000
	c := newCache(limit)
	handedOut := map[string][]byte{}
	value := func(n int) string { return fmt.Sprint("value ", n, "----------------------------") }
	for n := range keys {
		key := fmt.Appendf(nil, "key %d", n)
		hash := c.hash(key)
		c.put(hash, key, []byte(value(n)))
		got, known := c.get(hash, key)
		if !known || string(got) != value(n) {
			t.Fatalf("%s just put: %q, %v", key, got, known)
		}
		handedOut[string(key)] = got
		if size := c.shard(hash).sizeBytes(); size > limit/cacheShards+minSlabBytes {
			t.Fatalf("a shard takes %d bytes of %d", size, limit/cacheShards)
		}
	}
	known := 0
	for n := range keys {
		key := fmt.Sprint("key ", n)
		if got, ok := c.get(c.hash([]byte(key)), []byte(key)); ok {
			known++
			if string(got) != value(n) {
				t.Fatalf("%s: %q", key, got)
			}
		}
		if string(handedOut[key]) != value(n) {
			t.Fatalf("%s was handed out and is now %q", key, handedOut[key])
		}
	}
	if known == 0 || known == keys {
		t.Fatalf("%d of %d keys are still known", known, keys)
	}
}

// A value too large for a slab is not kept, nor is the one it replaces.
func TestCacheOfLargeValue(t *testing.T) {
	c := newCache(64 * 8192)
	key := []byte("k")
	hash := c.hash(key)
	c.put(hash, key, []byte("small"))
	c.put(hash, key, make([]byte, maxSlabBytes))
	if got, known := c.get(hash, key); known {
		t.Fatalf("still known as %d bytes", len(got))
	}
	c.put(hash, key, nil)
	if got, known := c.get(hash, key); !known || got != nil {
		t.Fatalf("absence: %q, %v", got, known)
	}
}

// Another key with the same hash is not mistaken for the one asked for.
func TestCacheTellsKeysOfOneHashApart(t *testing.T) {
	c := newCache(1 << 20)
	c.put(7, []byte("one"), []byte("1"))
	if got, known := c.get(7, []byte("two")); known {
		t.Fatalf("got %q", got)
	}
	c.put(7, []byte("two"), []byte("2"))
	if got, known := c.get(7, []byte("one")); known {
		t.Fatalf("got %q", got)
	}
}

// Readers of the latest height race with commits for a few keys and a cache of
// which most is always new: each value must be the one of the view's height.
func TestCacheIsNeverStale(t *testing.T) {
	commits := 200
	if testing.Short() {
		commits = 100
	}
	s := openTemp(t, Options{CacheBytes: 1})
	const keys = 40
	value := func(key int, h ledger.Height) string { // changes every key+1 heights
		return fmt.Sprint(uint64(h) / uint64(key+1))
	}
	key := func(k int) []byte { return fmt.Appendf(nil, "%02d", k) }
	commit := func(h ledger.Height) {
		var changes []ledger.Change
		for k := range keys {
			if h == 1 || value(k, h) != value(k, h-1) {
				changes = append(changes, ledger.Change{Key: key(k), Value: []byte(value(k, h))})
			}
		}
		commitNext(t, s, changes)
	}
	commit(1)
	stop := make(chan struct{})
	var readers sync.WaitGroup
	for r := range 4 {
		readers.Go(func() {
			for n := r; ; n++ {
				select {
				case <-stop:
					return
				default:
				}
				v := s.Latest()
				got, err := v.Get(key(n % keys))
				if errors.Is(err, ErrUnknownHeight) {
					continue // the reader stood still while its height left the history
				}
				if want := value(n%keys, v.Height()); err != nil || string(got) != want {
					t.Errorf("height %d, key %d: %q, %v; want %q", v.Height(), n%keys, got, err, want)
					return
				}
			}
		})
	}
	for h := range ledger.Height(commits) {
		commit(h + 2)
	}
	close(stop)
	readers.Wait()
}
