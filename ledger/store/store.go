package store

import (
	"cmp"
	"errors"
	"fmt"
	"hash/maphash"
	"sync"
	"sync/atomic"
	"time"

	dbm "github.com/cosmos/cosmos-db"

	"github.com/tallystick/tallystick/crypto/smt"
	"github.com/tallystick/tallystick/internal/dirlock"
	"github.com/tallystick/tallystick/ledger"
)

// The errors of this package, for errors.Is; each is returned wrapped with context, such as the store's
// directory or the height.
var (
	// ErrUnknownHeight: the height was never committed, or is too old to be retained.
	ErrUnknownHeight = errors.New("height is not available")
	// ErrNotProvable: the height can be read, but its Merkle tree is no longer in memory.
	ErrNotProvable = errors.New("height is no longer provable")
	// ErrStale: the changes were not staged on the latest height.
	ErrStale = errors.New("changes were not staged on the latest height")
	// ErrClosed: the store, or the staged changes, are closed.
	ErrClosed = errors.New("closed")
	// ErrLocked: another process has the store open.
	ErrLocked = dirlock.ErrLocked
	// ErrUnusable: a write failed and may or may not have persisted.
	ErrUnusable = errors.New("unusable after a failed write; reopen it to recover")
)

// HistoryHeights is the number of recent heights that can be read, including the latest.
const HistoryHeights = 128

// Defaults of Options.
const (
	DefaultCacheBytes      = 256 << 20
	DefaultProvableHeights = 16
	DefaultProvablePeriod  = 30 * time.Second
)

// Options are the settings of a store. A zero field selects the default.
type Options struct {
	// CacheBytes is the approximate memory limit for the cache of values that are too long for the tree.
	CacheBytes int64
	// BufferBytes is the database's memtable size.
	BufferBytes int64
	// Proofs are available for the latest ProvableHeights heights, and for any height that was current during
	// the ProvablePeriod before the last commit. At most HistoryHeights heights are provable. Each height costs
	// about 0.5 KiB of memory per changed key.
	ProvableHeights int
	ProvablePeriod  time.Duration
	// Now is the clock for ProvablePeriod. It defaults to time.Now.
	Now func() time.Time
	// Failed, if not nil, is called once with a *pebbledb.FailedError when the database finds
	// corruption, returns wrong data or fails in the background. It must not block or use the store.
	Failed func(error)

	openDB func(dir string) (dbm.DB, error) // nil is pebble; tests inject failures
}

func (o Options) withDefaults() Options {
	o.CacheBytes = cmp.Or(o.CacheBytes, DefaultCacheBytes)
	o.ProvableHeights = cmp.Or(o.ProvableHeights, DefaultProvableHeights)
	o.ProvablePeriod = cmp.Or(o.ProvablePeriod, DefaultProvablePeriod)
	if o.Now == nil {
		o.Now = time.Now
	}
	if failed := o.Failed; failed != nil { // both the database and the store report failures
		var once sync.Once
		o.Failed = func(err error) { once.Do(func() { failed(err) }) }
	}
	if o.openDB == nil {
		buffer := o.BufferBytes
		o.openDB = func(dir string) (dbm.DB, error) { return openPebble(dir, buffer) }
	}
	return o
}

// Store is the committed state. It is safe for concurrent use. Commits wait only for each other.
type Store struct {
	dir    string
	o      Options
	unlock func() error
	db     dbm.DB

	// inUse is read-locked around every use of db except in Commit, which holds commitMu. Close write-locks
	// inUse permanently. Readers use TryRLock, because a nested read (a Get inside a Scan) would otherwise
	// deadlock with Close.
	inUse sync.RWMutex

	seed  maphash.Seed // of Store.hash
	cache *cache
	tree  *smt.Tree
	live  *liveKeys
	undos undoMemory

	// tableSum is the sum of rowSum over the state that has the latest root. It is computed from the same rows and changes
	// as the tree. Unlike the root, it can be recomputed in key order, without scratch space. Guarded by commitMu.
	tableSum uint64

	history  atomic.Pointer[history] // replaced under commitMu, read freely
	commitMu sync.Mutex              // held through a commit and by Close
}

// Height returns the latest committed height; 0 before the first commit.
func (s *Store) Height() ledger.Height { return s.history.Load().head.height }

// Time returns the block time of Height; 0 before the first commit.
func (s *Store) Time() ledger.UnixTime { return s.history.Load().head.time }

// Root returns the root at Height; 32 zero bytes before the first commit.
func (s *Store) Root() [32]byte { return s.history.Load().head.root }

// Records returns the number of keys in the latest state.
func (s *Store) Records() int { return s.tree.Len() }

// RootAt returns the state root at any readable height (see Store.At), including heights committed before the
// store was opened.
func (s *Store) RootAt(h ledger.Height) ([32]byte, error) {
	p := s.history.Load()
	if err := s.check(p, h); err != nil {
		return [32]byte{}, err
	}
	if h == 0 {
		return [32]byte{}, nil
	}
	return p.record(h).root, nil
}

// check returns an error if height h is not readable. Height 0, the empty state, is readable
// until the first commit.
func (s *Store) check(p *history, h ledger.Height) error {
	if p.failed != nil {
		return p.failed
	}
	if p.head.height == 0 {
		if h == 0 {
			return nil
		}
		return fmt.Errorf("store %s: height %d: %w: nothing is committed yet", s.dir, h, ErrUnknownHeight)
	}
	if h < p.oldest() || h > p.head.height {
		return fmt.Errorf("store %s: height %d: %w: oldest is %d, newest is %d", s.dir, h, ErrUnknownHeight, p.oldest(), p.head.height)
	}
	return nil
}

// Close waits for commits and reads in progress, then releases the directory. Later calls to other
// methods return ErrClosed. Close is idempotent, and must not be called from a Scan callback.
func (s *Store) Close() error {
	s.commitMu.Lock()
	defer s.commitMu.Unlock()
	p := *s.history.Load()
	if p.closed {
		return nil
	}
	p.closed = true
	if p.failed == nil {
		p.failed = fmt.Errorf("store %s: %w", s.dir, ErrClosed)
	}
	s.history.Store(&p)
	s.inUse.Lock()
	err := errors.Join(s.db.Close(), s.unlock())
	if err != nil {
		return fmt.Errorf("close store %s: %w", s.dir, err)
	}
	return nil
}
