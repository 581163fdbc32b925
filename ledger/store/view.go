package store

import (
	"fmt"
	"hash/maphash"

	"github.com/ethereum/go-ethereum/common/lru"

	"github.com/tallystick/tallystick/crypto/smt"
	"github.com/tallystick/tallystick/ledger"
)

// View is a ledger.Reader of the committed state at one height. Later commits do not affect it
// until its height expires from the history, after which its methods return ErrUnknownHeight.
// It needs no closing and is safe for concurrent use.
//
// # Consistency during commits
//
// A view at height h reads the table first and the undo records above h second.
// A commit publishes its undo record in memory before it writes to the table. Therefore:
//
//   - The table returns the key's value at some height g >= h. All undo records up to g
//     were published before that read, so the view sees them.
//   - If a height in h+1..g changed the key, the record of the lowest such height holds the
//     value at h.
//   - Otherwise the table's value is the value at h. A record above g may also contain the
//     key, but the lowest such record holds the same value.
//
// If the view read the undo records first, a commit between the two reads would expose a change without its
// undo record.
//
// Each key is reverted to h independently, so keys can be read at different times. An undo record is
// deleted only after the heights below it have expired, and the view checks for expiry last.
//
// A commit also publishes its undo record before it changes the tree. If the table and the tree disagree about a key that
// is in no undo record above h, no commit explains the difference, so the database is corrupt.
type View struct {
	store  *Store
	height ledger.Height
}

// Latest returns a view at the latest committed height. Before the first commit, it shows the empty state.
func (s *Store) Latest() *View { return &View{s, s.Height()} }

// At returns a view at one of the last HistoryHeights heights. For other heights it returns
// ErrUnknownHeight, with the available range in the message.
func (s *Store) At(h ledger.Height) (*View, error) {
	if err := s.check(s.history.Load(), h); err != nil {
		return nil, err
	}
	return &View{s, h}, nil
}

// Height returns the view's height; 0 is the empty state before the first
// commit.
func (v *View) Height() ledger.Height { return v.height }

// Get returns the value of a key, or nil if it is absent. The caller must not modify the value.
// Errors are ErrUnknownHeight, ErrClosed and disk failures, including a value that contradicts the tree.
//
// A read costs one lookup in memory. A value of over smt.MaxKeptValue bytes also costs a search of the tree and,
// unless it is cached, a disk read.
// A view n heights below the latest adds about n Bloom filter probes. A key that has changed since
// then also needs a binary search in an undo record, which may have to be read from disk.
func (v *View) Get(key []byte) ([]byte, error) {
	value, verified, err := v.store.tableGet(key)
	if err != nil {
		return nil, err
	}
	return v.resolve(key, value, verified)
}

// resolve returns a key's value at the view's height, given a value from the table and whether it matched the tree.
func (v *View) resolve(key, value []byte, verified bool) ([]byte, error) {
	s := v.store
	p := s.history.Load() // must follow the reads of the table and the tree: see View
	if p.failed != nil {
		return nil, p.failed
	}
	if n := len(p.records); n == 0 || v.height == 0 {
		return nil, nil
	} else if p.records[n-1].height != v.height {
		if old, changed, err := s.undone(p, v.height, key); changed || err != nil {
			return old, err
		}
	}
	if !verified {
		return nil, s.corrupt(fmt.Errorf("key %q does not match the state root of height %d", key, v.height))
	}
	return value, nil
}

// undone reports whether a height above h has changed a key and, if so, returns the key's value at h.
func (s *Store) undone(p *history, h ledger.Height, key []byte) (old []byte, changed bool, err error) {
	if h < p.oldest() {
		return nil, false, s.check(p, h)
	}
	hash := s.hash(key)
	for _, r := range p.above(h) {
		if keys := r.keys.Load(); keys != nil && !keys.maybe(hash) {
			continue
		}
		u, err := s.undoOf(r, h)
		if err != nil {
			return nil, false, err
		}
		if old, found := u.find(key); found {
			return old, true, nil
		}
	}
	return nil, false, nil
}

// errExpired returns the error for a view whose undo records are being deleted.
func (s *Store) errExpired(h ledger.Height) error {
	if err := s.check(s.history.Load(), h); err != nil {
		return err
	}
	return fmt.Errorf("store %s: height %d: %w: it has just expired", s.dir, h, ErrUnknownHeight)
}

// hash is the hash function of the Bloom filters and checksums, which exist only in memory.
func (s *Store) hash(data []byte) uint64 { return maphash.Bytes(s.seed, data) }

// cache holds recently read long values by the hash of their leaf, so an entry never becomes stale.
type cache = lru.SizeConstrainedCache[[32]byte, []byte]

// newCache reserves half of the limit for the overhead of the entries, which the cache does not count.
func newCache(limitBytes int64) *cache {
	return lru.NewSizeConstrainedCache[[32]byte, []byte](uint64(limitBytes / 2))
}

// tableGet returns a key's latest value. During a commit, it returns either the previous or the new value. `verified` is
// false if the value does not match the tree, because of a commit or because the database is corrupt.
func (s *Store) tableGet(key []byte) (value []byte, verified bool, err error) {
	if value, found := s.tree.Get(key); !found || value != nil {
		return value, true, nil
	}
	leaf := s.tree.LeafHash(key)
	if value, known := s.cache.Get(leaf); known {
		return value, true, nil
	}
	if !s.inUse.TryRLock() {
		return nil, false, s.history.Load().failed
	}
	value, err = s.db.Get(tableKey(key))
	s.inUse.RUnlock()
	if err != nil {
		return nil, false, fmt.Errorf("store %s: read key %q: %w", s.dir, key, err)
	}
	if value == nil || smt.LeafOf(key, value).Hash != leaf {
		return value, false, nil
	}
	s.cache.Add(leaf, value)
	return value, true, nil
}
