package store

import (
	"fmt"
	"time"

	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/ledger/store/pebbledb"
)

// Commit makes the staged changes the state at height h, with block time t. h must be Height() + 1, or any
// positive height for the first commit. On success st cannot be used again, and the state survives power loss, unless
// DeferSyncs is in effect.
//
// Commit returns ErrStale if st was not staged on the latest height, and ErrClosed if st was already committed
// or discarded. After these errors, or a failure to build the batch, the store remains usable at its old
// height. After a failed write, the failing call and all later calls return ErrUnusable, because only reopening
// the store shows whether the write persisted.
func (s *Store) Commit(h ledger.Height, t ledger.UnixTime, st *Staged) error {
	s.commitMu.Lock()
	defer s.commitMu.Unlock()
	p := s.history.Load()
	if p.failed != nil {
		return p.failed
	}
	if err := s.reserveStaged(p, h, st); err != nil {
		return fmt.Errorf("store %s: commit height %d: %w", s.dir, h, err)
	}
	r := &record{height: h, root: st.root, committed: s.o.Now(), undoSum: st.plan.undoSum}
	r.keys.Store(&st.plan.keys)
	r.body.Store(st.plan.undo)
	next := head{height: h, time: t, root: st.root}
	if err := finishBatch(p, next, st.plan); err != nil {
		st.release()
		return fmt.Errorf("store %s: commit height %d: %w", s.dir, h, err)
	}
	if err := s.write(p, r, st); err != nil {
		st.release()
		return err
	}
	s.publish(p, next, r)
	return nil
}

// reserveStaged checks that the staged changes can be committed at height h, and reserves them for this commit.
func (s *Store) reserveStaged(p *history, h ledger.Height, st *Staged) error {
	if st == nil || st.store != s {
		return ErrStale
	}
	if latest := p.head.height; latest > 0 && h != latest+1 {
		return fmt.Errorf("the latest height is %d, so the next one is %d", latest, latest+1)
	} else if h == 0 {
		return fmt.Errorf("heights begin at 1")
	}
	if st.base != p.head.height {
		return ErrStale
	}
	if !st.take() {
		return fmt.Errorf("staged changes: %w", ErrClosed)
	}
	return nil
}

// finishBatch adds the undo, root and head records to the batch, and deletes expired history.
func finishBatch(p *history, next head, plan *plan) error {
	type op struct{ key, value []byte }
	ops := []op{
		{heightKey(diskUndo, next.height), plan.undo.raw},
		{heightKey(diskRoot, next.height), next.root[:]},
		{[]byte{diskHead}, next.encode()},
	}
	if len(p.records) == HistoryHeights {
		ops = append(ops,
			op{key: heightKey(diskUndo, p.oldest())},
			op{key: heightKey(diskRoot, p.oldest())})
	}
	for _, o := range ops {
		if err := setOrDelete(plan.batch, o.key, o.value); err != nil {
			return err
		}
	}
	return nil
}

// write is the commit point. One synced batch holds the table's changes, the undo record, the
// root, the head record and the deletion of expired history.
//
// A crash before or during the write leaves the old height, because pebble discards an incomplete
// batch in its log. CometBFT then replays the block, which commits the same changes again.
//
// A crash after the sync leaves the new height. Open checks its root against the table, and
// CometBFT learns the height from Info and does not replay the block. A crash between the write
// and the sync leaves either height, intact.
//
// Later steps only update memory: the tree, the live keys, the checksum and the published height. Open rebuilds
// them from disk.
//
// After a write error, the batch may or may not have persisted, so the store becomes unusable.
func (s *Store) write(p *history, r *record, st *Staged) error {
	// Readers must have the undo record before the table can change: see View.
	pending := p.with(r)
	s.history.Store(pending)
	if err := st.plan.batch.WriteSync(); err != nil {
		return s.fail(pending, fmt.Errorf("store %s: write height %d: %w: %w", s.dir, r.height, ErrUnusable, err))
	}
	if err := s.tree.Commit(st.tree, uint64(r.height)); err != nil {
		// This should not happen: only this store uses the tree, and st was staged on the tree's latest
		// version.
		return s.fail(pending, fmt.Errorf("store %s: height %d is written, but its Merkle tree could not be updated: %w: %w",
			s.dir, r.height, ErrUnusable, err))
	}
	for _, c := range st.plan.live {
		s.live.apply(c)
	}
	s.live.publish()
	s.tableSum += st.plan.sumChange
	return nil
}

// DeferSyncs makes commits return without waiting for the disk, until ResumeSyncs or Close. A crash then leaves the intact
// state of some height since the call. If source is not nil, that state is never ahead of the source's deferred writes.
func (s *Store) DeferSyncs(source *pebbledb.DB) {
	if db, can := s.db.(*pebbledb.DB); can {
		db.DeferSyncs(source)
	}
}

// ResumeSyncs ends DeferSyncs, and makes all commits durable.
func (s *Store) ResumeSyncs() error {
	if db, can := s.db.(*pebbledb.DB); can {
		return db.ResumeSyncs()
	}
	return nil
}

// fail marks the store as unusable, so that its methods return err from now on.
func (s *Store) fail(p *history, err error) error {
	s.history.Store(&history{head: p.head, records: p.records, failed: err})
	return err
}

// publish makes the written height visible to readers.
func (s *Store) publish(p *history, next head, r *record) {
	records := p.with(r).records
	if len(records) > HistoryHeights {
		records = records[len(records)-HistoryHeights:]
	}
	latest := &history{head: next, records: records}
	s.history.Store(latest)
	s.undos.add(r)
	s.undos.forget(latest.oldest() - 1)
	s.tree.Prune(s.provableFrom(latest, r.committed))
}

// provableFrom returns the lowest height for which proofs remain available after a commit.
func (s *Store) provableFrom(p *history, now time.Time) uint64 {
	from := len(p.records) - min(s.o.ProvableHeights, len(p.records))
	for from > 0 && now.Sub(p.records[from].committed) <= s.o.ProvablePeriod {
		from-- // the height below was still the latest at some time within ProvablePeriod
	}
	return uint64(p.records[from].height)
}
