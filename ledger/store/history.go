package store

import (
	"fmt"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/tallystick/tallystick/ledger"
)

// history describes the latest height and the retained heights before it. A history value is immutable. Each
// commit publishes a new history before writing to disk, and another after the write.
type history struct {
	head head

	// records holds consecutive heights in ascending order. During a commit's write, the last
	// record is for the height above head.
	records []*record

	failed error // if not nil, every later call returns it
	closed bool
}

// record is the history entry of one height.
type record struct {
	height    ledger.Height
	root      [32]byte
	committed time.Time // zero for heights from before the store was opened
	undoSum   uint64    // Store.hash of the undo record; likewise zero

	// The `body` field is the undo record, or nil while that record is only on disk. The `keys` field is a
	// Bloom filter of the changed keys, or nil until `body` is first loaded.
	body atomic.Pointer[undo]
	keys atomic.Pointer[filter]

	loading sync.Mutex // held while the body is read from disk
}

// oldest returns the lowest readable height. The history must have at least one record.
func (p *history) oldest() ledger.Height { return p.records[0].height }

// record returns the record of a retained height.
func (p *history) record(h ledger.Height) *record { return p.records[h-p.oldest()] }

// above returns the records above a retained height, in ascending order.
func (p *history) above(h ledger.Height) []*record { return p.records[h+1-p.oldest():] }

// with returns a copy of p with r appended. The head is unchanged.
func (p *history) with(r *record) *history {
	return &history{head: p.head, records: append(slices.Clip(p.records), r)}
}

// undoMemory bounds the memory used by undo records. It keeps the most recently committed or
// loaded records; others are reread from disk when needed.
type undoMemory struct {
	mu    sync.Mutex
	limit int       // bytes
	used  int       // bytes; guarded by mu
	queue []*record // records whose body is in memory, oldest first; guarded by mu
}

// undoMemoryBytes is the limit of a store's undoMemory.
const undoMemoryBytes = 64 << 20

// add tracks a persisted record whose body was just set. The newest record is never evicted.
func (m *undoMemory) add(r *record) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.used += r.body.Load().sizeBytes()
	m.queue = append(m.queue, r)
	for m.used > m.limit && len(m.queue) > 1 {
		m.used -= m.queue[0].body.Swap(nil).sizeBytes()
		m.queue[0] = nil
		m.queue = m.queue[1:]
	}
}

// forget drops the records up to a height.
func (m *undoMemory) forget(h ledger.Height) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.queue = slices.DeleteFunc(m.queue, func(r *record) bool {
		if r.height > h {
			return false
		}
		m.used -= r.body.Swap(nil).sizeBytes()
		return true
	})
}

// undoOf returns r's undo record from memory or disk, for a view at height h. If a commit has deleted the record as
// expired, the error is that of errExpired.
func (s *Store) undoOf(r *record, h ledger.Height) (*undo, error) {
	if u := r.body.Load(); u != nil {
		return u, nil
	}
	r.loading.Lock()
	defer r.loading.Unlock()
	if u := r.body.Load(); u != nil {
		return u, nil
	}
	if !s.inUse.TryRLock() {
		return nil, s.history.Load().failed
	}
	raw, err := s.db.Get(heightKey(diskUndo, r.height))
	s.inUse.RUnlock()
	if err != nil {
		return nil, fmt.Errorf("store %s: read the undo record of height %d: %w", s.dir, r.height, err)
	}
	if raw == nil {
		return nil, s.missing(r, h)
	}
	u, err := decodeUndo(raw)
	if err != nil || r.undoSum != 0 && r.undoSum != s.hash(raw) {
		return nil, s.corrupt(fmt.Errorf("height %d: %w", r.height, errUndo))
	}
	if r.keys.Load() == nil {
		r.keys.Store(s.filterOf(u))
	}
	r.body.Store(u)
	s.undos.add(r)
	return u, nil
}

// missing returns an error reporting that an undo record is not on disk. If the record may have expired and been
// deleted by a commit, it reports the expiry of the view at height h instead.
func (s *Store) missing(r *record, h ledger.Height) error {
	p := s.history.Load()
	if len(p.records) > HistoryHeights && r.height == p.oldest() || r.height < p.oldest() {
		return s.errExpired(h)
	}
	return s.corrupt(fmt.Errorf("the undo record of height %d is missing", r.height))
}

// filterOf builds a Bloom filter of an undo record's keys.
func (s *Store) filterOf(u *undo) *filter {
	f := newFilter(len(u.at))
	for i := range u.at {
		key, _ := u.entry(i)
		f.add(s.hash(key))
	}
	return &f
}
