package smt

import (
	"sync"
	"sync/atomic"
)

// handle identifies a node by its number in the arena, with leafBit set for a leaf.
// Zero is the empty subtree.
type handle uint32

const (
	empty   handle = 0
	leafBit handle = 1 << 31

	chunkBits  = 12
	chunkNodes = 1 << chunkBits
	chunkMask  = chunkNodes - 1

	// blockNodes is the number of free nodes that a writer reserves from the arena in one allocation.
	blockNodes = 1024
	// maxNodes is the exclusive upper limit on node numbers.
	maxNodes = 1 << 31
)

func (h handle) isLeaf() bool { return h&leafBit != 0 }

// number returns the node's index in the arena.
func (h handle) number() uint32 { return uint32(h &^ leafBit) }

// chunk stores 40-byte nodes. A node is a hash and a pair of words: the child handles
// of an inner node, or the offset and length of a leaf's key. Hashes and pairs are in
// separate arrays so that no entry straddles a cache line.
type chunk struct {
	hashes [chunkNodes]hash
	pairs  [chunkNodes][2]uint32
}

// nodeView is a snapshot of the arena's chunk list. A view includes every node that was
// written before the view was taken. Nodes reachable from a retained version are never
// modified, so reading them needs no lock.
type nodeView []*chunk

func (v nodeView) hash(h handle) *hash {
	n := h.number()
	return &v[n>>chunkBits].hashes[n&chunkMask]
}

func (v nodeView) pair(h handle) *[2]uint32 {
	n := h.number()
	return &v[n>>chunkBits].pairs[n&chunkMask]
}

// children returns the child handles of an inner node. Both are empty for the empty
// subtree.
func (v nodeView) children(h handle) (left, right handle) {
	p := v.pair(h)
	return handle(p[0]), handle(p[1])
}

// nodeArena allocates and frees node numbers in blocks.
type nodeArena struct {
	chunks atomic.Pointer[nodeView] // replaced under mu; read without a lock

	mu    sync.Mutex
	limit uint32     // first number that may not be used; chunk-aligned
	next  uint32     // first number never allocated; guarded by mu
	free  [][]uint32 // freed numbers; guarded by mu
}

func newNodeArena(limit uint32) *nodeArena {
	a := &nodeArena{limit: limit}
	a.chunks.Store(&nodeView{})
	return a
}

// view returns a snapshot of the arena's current list of chunks.
func (a *nodeArena) view() nodeView { return *a.chunks.Load() }

// take returns a block of free node numbers, or ErrFull.
func (a *nodeArena) take() ([]uint32, error) {
	a.mu.Lock()
	defer a.mu.Unlock()
	if n := len(a.free); n > 0 {
		block := a.free[n-1]
		a.free[n-1] = nil
		a.free = a.free[:n-1]
		return block, nil
	}
	if a.next >= a.limit {
		return nil, ErrFull
	}
	if a.next&chunkMask == 0 {
		// Readers of the old view never look past its length, so appending in
		// place is safe.
		chunks := append(*a.chunks.Load(), new(chunk))
		a.chunks.Store(&chunks)
	}
	block := make([]uint32, 0, blockNodes)
	for i := range uint32(blockNodes) {
		if n := a.next + i; n != 0 { // number 0 is reserved for the empty subtree
			block = append(block, n)
		}
	}
	a.next += blockNodes
	return block, nil
}

// give frees blocks of node numbers that no retained version references.
func (a *nodeArena) give(blocks [][]uint32) {
	a.mu.Lock()
	defer a.mu.Unlock()
	for _, b := range blocks {
		if len(b) > 0 {
			a.free = append(a.free, b)
		}
	}
}
