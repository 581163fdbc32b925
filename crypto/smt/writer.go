package smt

import (
	"bytes"
	"cmp"
	"crypto/sha256"
	"sort"
)

// writer creates the nodes of one stage. It writes only to nodes that it allocated,
// records which of the base version's nodes and keys become unreachable, and can roll
// everything back. It is not safe for concurrent use.
type writer struct {
	arena *nodeArena
	keys  *keyArena
	nodes nodeView
	raw   keyView

	block      []uint32   // unused numbers of the last block taken
	taken      [][]uint32 // every block taken, including unused numbers
	newKeys    []keyRef
	deadNodes  [][]uint32
	deadKeys   []keyRef
	added      int   // keys inserted minus keys deleted
	err        error // the first failure, which invalidates the result
	prefetched byte  // sink that stops the compiler from removing prefetch reads
}

func newWriter(arena *nodeArena, keys *keyArena) *writer {
	return &writer{arena: arena, keys: keys, nodes: arena.view(), raw: keys.view()}
}

// apply applies items to the subtree h at the given depth and returns the new subtree.
// All items must belong under h. Each changed inner node is hashed once.
func (w *writer) apply(h handle, items []item, depth int) handle {
	if len(items) <= prefetchItems {
		w.prefetch(h, items, depth)
		return w.applyFew(h, items, depth)
	}
	if h.isLeaf() {
		return w.graft(h, items, depth)
	}
	left, right := w.children(h)
	k := split(items, depth)
	newLeft := w.apply(left, items[:k], depth+1)
	newRight := w.apply(right, items[k:], depth+1)
	return w.join(h, newLeft, newRight)
}

// applyFew is like apply, for a few items whose nodes have been prefetched.
func (w *writer) applyFew(h handle, items []item, depth int) handle {
	switch {
	case len(items) == 0:
		return h
	case h == empty && len(items) == 1:
		return w.insert(&items[0])
	case h.isLeaf():
		return w.graft(h, items, depth)
	}
	left, right := w.children(h)
	k := split(items, depth)
	newLeft := w.applyFew(left, items[:k], depth+1)
	newRight := w.applyFew(right, items[k:], depth+1)
	return w.join(h, newLeft, newRight)
}

// applyWide is like apply, but uses up to the given number of goroutines.
func (w *writer) applyWide(h handle, items []item, depth, workers int) handle {
	if !inParallel(len(items), depth, workers) || h.isLeaf() {
		return w.apply(h, items, depth)
	}
	left, right := w.children(h)
	k := split(items, depth)
	other := newWriter(w.arena, w.keys)
	done := make(chan handle)
	go func() { done <- other.applyWide(right, items[k:], depth+1, workers/2) }()
	newLeft := w.applyWide(left, items[:k], depth+1, workers-workers/2)
	newRight := <-done
	w.absorb(other)
	return w.join(h, newLeft, newRight)
}

// graft applies items to a subtree that is one leaf.
func (w *writer) graft(leaf handle, items []item, depth int) handle {
	ref := w.nodes.keyRef(leaf)
	key := w.raw.key(ref)
	if len(items) == 1 && bytes.Equal(items[0].Key, key) {
		return w.replace(leaf, &items[0])
	}
	path := hash(sha256.Sum256(key))
	return w.graftAt(leaf, &path, items, depth)
}

// graftAt is like graft, but the caller supplies the leaf's path.
func (w *writer) graftAt(leaf handle, path *hash, items []item, depth int) handle {
	if len(items) == 0 {
		return leaf
	}
	if len(items) == 1 && items[0].path == *path {
		return w.replace(leaf, &items[0])
	}
	k := split(items, depth)
	if bit(path, depth) == 0 {
		left := w.graftAt(leaf, path, items[:k], depth+1)
		return w.join(empty, left, w.apply(empty, items[k:], depth+1))
	}
	left := w.apply(empty, items[:k], depth+1)
	return w.join(empty, left, w.graftAt(leaf, path, items[k:], depth+1))
}

// insert creates the leaf for a key that is not in the tree.
func (w *writer) insert(it *item) handle {
	if it.Value == nil {
		return empty
	}
	return w.leaf(it, leafHash(&it.path, it.Value))
}

// replace applies an item to its key's existing leaf and returns the new leaf, or empty
// for a deletion.
func (w *writer) replace(old handle, it *item) handle {
	next := empty
	if it.Value != nil {
		sum := leafHash(&it.path, it.Value)
		if sum == *w.nodes.hash(old) {
			return old
		}
		next = w.leaf(it, sum)
	}
	w.retire(old)
	w.deadKeys = append(w.deadKeys, w.nodes.keyRef(old))
	w.added--
	return next
}

// join returns the parent of two children. The parent replaces the `old` argument, which is an inner node or
// empty. If one child is a leaf and the other is empty, join returns that leaf instead.
func (w *writer) join(old, left, right handle) handle {
	if old != empty {
		if l, r := w.nodes.children(old); l == left && r == right {
			return old
		}
		w.retire(old)
	}
	switch {
	case left == empty && (right == empty || right.isLeaf()):
		return right
	case right == empty && left.isLeaf():
		return left
	}
	return w.inner(left, right)
}

func (w *writer) inner(left, right handle) handle {
	n := w.alloc()
	if n == 0 {
		return empty
	}
	h := handle(n)
	*w.nodes.hash(h) = innerHash(w.nodes.hash(left), w.nodes.hash(right))
	*w.nodes.pair(h) = [2]uint32{uint32(left), uint32(right)}
	return h
}

func (w *writer) leaf(it *item, sum hash) handle {
	n := w.alloc()
	if n == 0 {
		return empty
	}
	ref, err := w.keys.put(it.Key, it.Value)
	if err != nil {
		w.err = err
		return empty
	}
	w.newKeys = append(w.newKeys, ref)
	w.added++
	h := handle(n) | leafBit
	*w.nodes.hash(h) = sum
	*w.nodes.pair(h) = [2]uint32{ref.cell, ref.lengths}
	return h
}

// alloc returns a free node number. If there is none, it sets w.err and returns 0.
func (w *writer) alloc() uint32 {
	if len(w.block) == 0 {
		if w.err != nil {
			return 0
		}
		block, err := w.arena.take()
		if err != nil {
			w.err = err
			return 0
		}
		w.block = block
		w.taken = append(w.taken, block)
		w.nodes = w.arena.view()
	}
	if len(w.block)%prefetchItems == 0 {
		w.prefetchFree()
	}
	n := w.block[0]
	w.block = w.block[1:]
	return n
}

// retire records that a node of the base version is unreachable from the new version.
func (w *writer) retire(h handle) {
	last := len(w.deadNodes) - 1
	if last < 0 || len(w.deadNodes[last]) == blockNodes {
		w.deadNodes = append(w.deadNodes, nil)
		last++
	}
	w.deadNodes[last] = append(w.deadNodes[last], h.number())
}

// absorb merges in the work of another writer on the same stage.
func (w *writer) absorb(other *writer) {
	w.arena.give([][]uint32{other.unused()})
	w.taken = append(other.taken, w.taken...) // w's current block must stay last
	w.newKeys = append(w.newKeys, other.newKeys...)
	w.deadNodes = append(w.deadNodes, other.deadNodes...)
	w.deadKeys = append(w.deadKeys, other.deadKeys...)
	w.added += other.added
	w.err = cmp.Or(w.err, other.err)
	w.nodes = w.arena.view()
}

// unused removes and returns the node numbers that remain in the writer's most recently allocated block.
func (w *writer) unused() []uint32 {
	rest := w.block
	if last := len(w.taken) - 1; last >= 0 {
		w.taken[last] = w.taken[last][:len(w.taken[last])-len(rest)]
	}
	w.block = nil
	return rest
}

// keep finishes a committed stage. It returns the nodes and keys that are reachable
// from the base version but not from the new one.
func (w *writer) keep() (deadNodes [][]uint32, deadKeys []keyRef) {
	w.arena.give([][]uint32{w.unused()})
	return w.deadNodes, w.deadKeys
}

// release frees everything that an abandoned stage allocated.
func (w *writer) release() {
	w.arena.give(w.taken)
	w.keys.give(w.newKeys)
}

// children returns an inner node's children. Both are empty for the empty subtree.
func (w *writer) children(h handle) (left, right handle) {
	if h == empty {
		return empty, empty
	}
	return w.nodes.children(h)
}

// rootHash returns the hash of the tree rooted at h. The tree may be empty.
func (w *writer) rootHash(h handle) hash {
	if h == empty {
		return hash{}
	}
	return *w.nodes.hash(h)
}

// split returns how many of the items go left at the given depth.
func split(items []item, depth int) int {
	return sort.Search(len(items), func(i int) bool { return bit(&items[i].path, depth) == 1 })
}
