package store

import (
	"fmt"
	"iter"

	dbm "github.com/cosmos/cosmos-db"

	"github.com/tallystick/tallystick/ledger"
)

// Pinned is the state at the time Pin was called. Unlike a View, it never expires.
type Pinned struct {
	store  *Store
	head   head
	rows   dbm.Iterator
	unread uint64 // Store.tableSum, minus the rows that have been read
}

// Pin captures the latest state for one sequential read, while commits continue. It waits for a
// commit in progress. The caller must close the result, or Store.Close blocks.
func (s *Store) Pin() (*Pinned, error) {
	s.commitMu.Lock()
	defer s.commitMu.Unlock()
	p := s.history.Load()
	if p.failed != nil {
		return nil, p.failed
	}
	s.inUse.RLock()                                                      // cannot block: Close takes commitMu first
	rows, err := s.db.Iterator([]byte{diskTable}, []byte{diskTable + 1}) // an iterator reads a snapshot
	if err != nil {
		s.inUse.RUnlock()
		return nil, fmt.Errorf("store %s: pin height %d: %w", s.dir, p.head.height, err)
	}
	return &Pinned{s, p.head, rows, s.tableSum}, nil
}

// Height is the height of the pinned state.
func (p *Pinned) Height() ledger.Height { return p.head.height }

// Time is the block time of Height.
func (p *Pinned) Time() ledger.UnixTime { return p.head.time }

// Root is the root at Height.
func (p *Pinned) Root() [32]byte { return p.head.root }

// Rows yields the remaining keys and values in ascending order. Each key and value is valid only until the next
// iteration. Rows does not copy them, because garbage-collecting the copies would slow commits. Check Err
// afterwards.
func (p *Pinned) Rows() iter.Seq2[[]byte, []byte] {
	row := func() (key, value []byte) { return p.rows.Key(), p.rows.Value() }
	if direct, is := p.rows.(interface{ Row() (key, value []byte) }); is {
		row = direct.Row
	}
	return func(yield func(key, value []byte) bool) {
		for ; p.rows.Valid(); p.rows.Next() {
			key, value := row()
			if !yield(key[1:], value) {
				return
			}
			p.unread -= p.store.rowSum(p.store.hash(key[1:]), value)
		}
	}
}

// Err returns the error that ended Rows early, if any. After the last row, it also fails if the rows were not exactly
// the state that has Root, and reports that to Options.Failed.
func (p *Pinned) Err() error {
	if err := p.rows.Error(); err != nil {
		return fmt.Errorf("store %s: read height %d: %w", p.store.dir, p.head.height, err)
	}
	if !p.rows.Valid() && p.unread != 0 {
		return p.store.corrupt(fmt.Errorf("the table does not match the state root of height %d", p.head.height))
	}
	return nil
}

// Close releases the pinned state.
func (p *Pinned) Close() error {
	defer p.store.inUse.RUnlock()
	return p.rows.Close()
}
