package store

import (
	"bytes"
	"errors"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"

	dbm "github.com/cosmos/cosmos-db"

	"github.com/tallystick/tallystick/crypto/smt"
	"github.com/tallystick/tallystick/ledger"
)

// Staged is an uncommitted next state: its root and everything that Commit will write. It holds
// about three times the changes' size in memory until it is committed or discarded.
type Staged struct {
	store *Store
	base  ledger.Height // the state it was staged on
	tree  *smt.Staged
	root  [32]byte
	plan  *plan

	taken atomic.Bool // committed or discarded
}

// plan holds the data that a commit will write. It is prepared while the Merkle tree is being hashed.
type plan struct {
	batch dbm.Batch // the changes of the table
	undo  *undo
	keys  filter
	live  []ledger.Change // those within livePrefixes

	undoSum   uint64 // Store.hash of the undo record
	sumChange uint64 // to add to Store.tableSum
}

// Stage computes the result of applying changes to the latest state, without modifying the store. The
// changes must be strictly ascending by key, and each key must have 1 to smt.MaxKeyLength bytes. A nil
// value deletes the key; other values must not be empty. The changes must not be modified until the stage
// is committed or discarded. An empty list leaves the root unchanged.
//
// Several stages may exist on one height, but only one can be committed. The caller must discard the others.
// The cost is that of smt.Tree.Stage, plus one read of each key's old value.
func (s *Store) Stage(changes []ledger.Change) (*Staged, error) {
	if !s.inUse.TryRLock() {
		return nil, s.history.Load().failed
	}
	defer s.inUse.RUnlock()
	p := s.history.Load()
	if p.failed != nil {
		return nil, p.failed
	}
	if err := checkOrder(changes); err != nil {
		return nil, fmt.Errorf("stage: %w", err)
	}
	st := &Staged{store: s, base: p.head.height}
	var planErr, treeErr error
	var wg sync.WaitGroup
	wg.Go(func() { st.plan, planErr = s.plan(&View{s, st.base}, changes) })
	st.tree, treeErr = s.tree.Stage(treeChanges(changes))
	wg.Wait()
	if errors.Is(treeErr, smt.ErrStale) {
		treeErr = ErrStale
	}
	if err := errors.Join(treeErr, planErr); err != nil {
		st.release()
		return nil, fmt.Errorf("store %s: stage on height %d: %w", s.dir, st.base, err)
	}
	st.root = st.tree.Root()
	return st, nil
}

// RootOf returns the root of a complete state. It needs much less memory than staging the state on an empty store.
func RootOf(state ledger.SortedState) [32]byte {
	leaves := make([]smt.Leaf, len(state))
	for i, record := range state {
		leaves[i] = smt.LeafOf(record.Key, record.Value)
	}
	return smt.SubtreeOf(leaves, 0).Hash
}

// Root returns the root that the state will have once st is committed.
func (st *Staged) Root() [32]byte { return st.root }

// Discard releases st. It does nothing if st was already committed or discarded.
func (st *Staged) Discard() {
	if st.take() {
		st.release()
	}
}

// take claims st, and returns false if st was already committed or discarded. If take returns true, the caller
// must commit or release st.
func (st *Staged) take() bool { return !st.taken.Swap(true) }

// release frees the staged tree and batch.
func (st *Staged) release() {
	if st.tree != nil {
		st.tree.Discard()
	}
	if st.plan != nil {
		_ = st.plan.batch.Close() // it was never written
		st.plan = nil
	}
}

func checkOrder(changes []ledger.Change) error {
	for i := 1; i < len(changes); i++ {
		if bytes.Compare(changes[i-1].Key, changes[i].Key) >= 0 {
			return fmt.Errorf("changes are not in ascending order: key %q after %q", changes[i].Key, changes[i-1].Key)
		}
	}
	return nil
}

// treeChanges converts ledger changes to smt.Change values.
func treeChanges(changes []ledger.Change) []smt.Change {
	out := make([]smt.Change, len(changes))
	for i, c := range changes {
		out[i] = smt.Change(c)
	}
	return out
}

// plan prepares the batch and undo record for committing changes on top of base.
func (s *Store) plan(base *View, changes []ledger.Change) (*plan, error) {
	p := &plan{batch: s.db.NewBatch(), keys: newFilter(len(changes))}
	keyBytes, valueBytes := 0, 0
	for _, c := range changes {
		keyBytes += 1 + len(c.Key)
		valueBytes += len(c.Value)
	}
	p.undo = newUndo(len(changes), keyBytes+valueBytes+8*len(changes))
	disk := slices.Grow([]byte(nil), keyBytes) // the batch may retain the slices passed to it
	for _, c := range changes {
		old, err := base.Get(c.Key)
		if err == nil {
			disk = append(append(disk, diskTable), c.Key...)
			err = setOrDelete(p.batch, disk[len(disk)-1-len(c.Key):], c.Value)
		}
		if err != nil {
			return p, err
		}
		p.undo.add(c.Key, old)
		hash := s.hash(c.Key)
		p.keys.add(hash)
		p.sumChange += s.rowSum(hash, c.Value) - s.rowSum(hash, old)
		if hasLivePrefix(c.Key) {
			p.live = append(p.live, c)
		}
	}
	if len(p.undo.raw) > maxUndoBytes {
		return p, fmt.Errorf("the undo record has %d bytes: the limit is %d", len(p.undo.raw), maxUndoBytes)
	}
	p.undoSum = s.hash(p.undo.raw)
	return p, nil
}

func setOrDelete(batch dbm.Batch, key, value []byte) error {
	if value == nil {
		return batch.Delete(key)
	}
	return batch.Set(key, value)
}
