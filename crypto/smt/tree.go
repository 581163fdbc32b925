package smt

import (
	"fmt"
	"slices"
	"sync"
)

// Tree is a sparse Merkle tree that retains its head and recent earlier versions. It is safe for concurrent
// use, and computing hashes or building a proof does not block other calls.
type Tree struct {
	nodes *nodeArena
	keys  *keyArena
	index *headIndex

	mu       sync.Mutex
	versions []*version           // ascending, ending with the head; guarded by mu
	keepFrom uint64               // lower versions are pruned; guarded by mu
	open     map[*Staged]struct{} // open stages on the head; guarded by mu
}

// version is one committed state of the tree.
type version struct {
	number uint64
	root   handle
	hash   hash
	count  int // number of keys

	pins int // active readers; guarded by Tree.mu

	// Nodes and keys that are reachable from this version but not from the next. These lists are set when the
	// next version is committed. Guarded by Tree.mu.
	deadNodes [][]uint32
	deadKeys  []keyRef
}

// New returns an empty tree. Its version is 0 and its root is 32 zero bytes.
func New() *Tree { return newTree(maxNodes, maxSlabs) }

func newTree(nodeLimit uint32, slabLimit int) *Tree {
	return &Tree{
		nodes:    newNodeArena(nodeLimit),
		keys:     newKeyArena(slabLimit),
		index:    newHeadIndex(),
		versions: []*version{{}},
		open:     make(map[*Staged]struct{}),
	}
}

// head returns the latest version. The caller must hold mu.
func (t *Tree) head() *version { return t.versions[len(t.versions)-1] }

// retained returns the versions that are not pruned. The caller must hold mu.
func (t *Tree) retained() []*version {
	for i, v := range t.versions {
		if v.number >= t.keepFrom {
			return t.versions[i:]
		}
	}
	return nil
}

// find returns a retained version, or nil. The caller must hold mu.
func (t *Tree) find(number uint64) *version {
	for _, v := range t.retained() {
		if v.number == number {
			return v
		}
	}
	return nil
}

// Root returns the head's root.
func (t *Tree) Root() [32]byte {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.head().hash
}

// Version returns the head's version.
func (t *Tree) Version() uint64 {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.head().number
}

// Len returns the number of keys at the head.
func (t *Tree) Len() int {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.head().count
}

// Versions lists the retained versions in ascending order. The last is the head.
func (t *Tree) Versions() []uint64 {
	t.mu.Lock()
	defer t.mu.Unlock()
	var list []uint64
	for _, v := range t.retained() {
		list = append(list, v.number)
	}
	return list
}

// RootAt returns the root of a version, and whether that version is retained.
func (t *Tree) RootAt(version uint64) ([32]byte, bool) {
	t.mu.Lock()
	defer t.mu.Unlock()
	v := t.find(version)
	if v == nil {
		return [32]byte{}, false
	}
	return v.hash, true
}

// Commit makes s the head, with the given version number. It closes s and every other
// stage on the old head. Other calls wait while it updates the hash table for Get.
//
// It returns ErrVersionOrder, and leaves s open, if the given number is not above the head's version number. It
// returns ErrClosed if s was already committed or discarded, and ErrStale if s was not staged on the current
// head of this tree.
func (t *Tree) Commit(s *Staged, number uint64) error {
	t.mu.Lock()
	defer t.mu.Unlock()
	if s == nil || s.tree != t {
		return fmt.Errorf("commit version %d: %w", number, ErrStale)
	}
	if s.closed != nil {
		return fmt.Errorf("commit version %d: %w", number, s.closed)
	}
	head := t.head()
	if number <= head.number {
		return fmt.Errorf("commit version %d after %d: %w", number, head.number, ErrVersionOrder)
	}
	head.deadNodes, head.deadKeys = s.writer.keep()
	t.index.update(t.keys.view(), head.deadKeys, s.writer.newKeys)
	t.versions = append(t.versions, &version{
		number: number, root: s.root, hash: s.hash, count: s.count,
	})
	s.close(ErrClosed)
	for other := range t.open {
		other.writer.release()
		other.close(ErrStale)
	}
	t.reclaim()
	return nil
}

// Prune drops the versions below keepFrom, but never the head. Pruning is permanent, so
// a later call with a smaller keepFrom has no effect. Later batches reuse the memory
// that only pruned versions referenced.
func (t *Tree) Prune(keepFrom uint64) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.keepFrom = max(t.keepFrom, min(keepFrom, t.head().number))
	t.reclaim()
}

// reclaim frees the nodes and keys that only the oldest versions reference, stopping at
// the first version that is retained or pinned. The caller must hold mu.
func (t *Tree) reclaim() {
	n := 0
	for _, v := range t.versions[:len(t.versions)-1] {
		if v.number >= t.keepFrom || v.pins > 0 {
			break
		}
		t.nodes.give(v.deadNodes)
		t.keys.give(v.deadKeys)
		n++
	}
	t.versions = slices.Delete(t.versions, 0, n)
}

// pin prevents a version's nodes from being reused until unpin is called. It returns
// ErrUnknownVersion if the version is not retained.
func (t *Tree) pin(number uint64) (*version, error) {
	t.mu.Lock()
	defer t.mu.Unlock()
	v := t.find(number)
	if v == nil {
		return nil, fmt.Errorf("version %d: %w", number, ErrUnknownVersion)
	}
	v.pins++
	return v, nil
}

// pinHead pins the head.
func (t *Tree) pinHead() *version {
	t.mu.Lock()
	defer t.mu.Unlock()
	v := t.head()
	v.pins++
	return v
}

func (t *Tree) unpin(v *version) {
	t.mu.Lock()
	defer t.mu.Unlock()
	v.pins--
	t.reclaim()
}
