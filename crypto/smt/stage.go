package smt

import (
	"bytes"
	"crypto/sha256"
	"fmt"
	"runtime"
	"slices"
)

const (
	// parallelItems is the smallest batch that is split over two goroutines.
	parallelItems = 2048
	// parallelSubtreeItems is the smallest part of such a batch that is split again, if more workers exist.
	parallelSubtreeItems = 512
)

// inParallel reports whether the two halves of a subtree get separate goroutines. The halves divide the workers
// between them, so two workers split only the root.
func inParallel(items, depth, workers int) bool {
	if depth == 0 {
		return workers > 1 && items >= parallelItems
	}
	return workers > 1 && items >= parallelSubtreeItems
}

// Change sets a key to a value, or deletes the key if Value is nil. Setting a key to
// its current value or deleting an absent key has no effect.
type Change struct {
	Key   []byte // 1 to MaxKeyLength bytes
	Value []byte // nil, or at least one byte
}

// Staged is a computed, uncommitted next version of a Tree. It holds memory
// until it is committed or discarded, or until another stage on the same head
// is committed.
type Staged struct {
	tree  *Tree
	root  handle
	hash  hash
	count int

	writer *writer // nil once closed; guarded by Tree.mu
	closed error   // the error that Commit returns once closed; guarded by Tree.mu
}

// item is a change together with its key's path.
type item struct {
	path hash
	Change
}

// Stage computes the root that the head would have after the changes, without changing
// the head. The changes may be in any order, but each key may appear only once. Keys
// and values are read only during the call.
//
// Several stages may exist on one head, but only one can be committed. Large batches are hashed on up to
// GOMAXPROCS goroutines, which does not affect the result. Each change costs one hash per tree level at which
// its path is separate from the other changes' paths. There are about log2(Len) - log2(len(changes)) such
// levels.
//
// It returns ErrKeyLength, ErrEmptyValue or ErrDuplicateKey for invalid changes,
// ErrFull if the tree has no handles left, and ErrStale if another stage was committed
// during the call. After an error there is nothing to discard.
func (t *Tree) Stage(changes []Change) (*Staged, error) {
	return t.stage(changes, runtime.GOMAXPROCS(0))
}

func (t *Tree) stage(changes []Change, workers int) (*Staged, error) {
	items, err := sortChanges(changes)
	if err != nil {
		return nil, fmt.Errorf("stage: %w", err)
	}
	base := t.pinHead()
	defer t.unpin(base)
	w := newWriter(t.nodes, t.keys)
	root := w.applyWide(base.root, items, 0, workers)
	if w.err != nil {
		w.release()
		return nil, fmt.Errorf("stage: %w", w.err)
	}
	s := &Staged{tree: t, root: root, hash: w.rootHash(root), count: base.count + w.added, writer: w}
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.head() != base {
		w.release()
		return nil, fmt.Errorf("stage: %w", ErrStale)
	}
	t.open[s] = struct{}{}
	return s, nil
}

// Root returns the root that the head will have once s is committed. Root can still be called after s is
// committed or discarded.
func (s *Staged) Root() [32]byte { return s.hash }

// Discard abandons the stage and frees its memory. It does nothing if s is already
// committed or discarded.
func (s *Staged) Discard() {
	s.tree.mu.Lock()
	defer s.tree.mu.Unlock()
	if s.closed == nil {
		s.writer.release()
		s.close(ErrClosed)
	}
}

// close marks s as closed for the given reason. The caller must hold Tree.mu.
func (s *Staged) close(reason error) {
	s.closed, s.writer = reason, nil
	delete(s.tree.open, s)
}

// sortChanges checks the changes and returns them in path order.
func sortChanges(changes []Change) ([]item, error) {
	items := make([]item, len(changes))
	for i, c := range changes {
		if err := checkKey(c.Key); err != nil {
			return nil, err
		}
		if c.Value != nil && len(c.Value) == 0 {
			return nil, fmt.Errorf("key %x: %w", c.Key, ErrEmptyValue)
		}
		items[i] = item{sha256.Sum256(c.Key), c}
	}
	slices.SortFunc(items, func(a, b item) int { return bytes.Compare(a.path[:], b.path[:]) })
	for i := 1; i < len(items); i++ {
		if items[i].path == items[i-1].path {
			return nil, fmt.Errorf("key %x: %w", items[i].Key, ErrDuplicateKey)
		}
	}
	return items, nil
}

func checkKey(key []byte) error {
	if len(key) == 0 || len(key) > MaxKeyLength {
		return fmt.Errorf("key of %d bytes: %w", len(key), ErrKeyLength)
	}
	return nil
}
