package smt

import (
	"bytes"
	"crypto/sha256"
	"hash/maphash"
	"sync"
)

// Get reports whether the head contains a key, and returns a copy of its value. The value is nil if the key is
// absent, or if the value is longer than MaxKeptValue.
func (t *Tree) Get(key []byte) (value []byte, found bool) {
	t.index.mu.RLock()
	ref, found := t.index.refs[t.index.tag(key)]
	if found && ref == collision {
		t.index.mu.RUnlock()
		value, leaf := t.search(key)
		return value, leaf != hash{}
	}
	defer t.index.mu.RUnlock()
	keys := t.keys.view()
	if !found || !bytes.Equal(keys.key(ref), key) {
		return nil, false
	}
	return append([]byte(nil), keys.value(ref)...), true
}

// LeafHash returns the hash of a key's leaf at the head, or zero if the key is absent.
func (t *Tree) LeafHash(key []byte) [32]byte {
	_, leaf := t.search(key)
	return leaf
}

// search follows a key's path from the head's root, and returns the results of Get and LeafHash.
func (t *Tree) search(key []byte) (value []byte, leaf hash) {
	path := sha256.Sum256(key)
	head := t.pinHead()
	defer t.unpin(head)
	nodes := t.nodes.view()
	keys := t.keys.view()
	h := head.root
	for depth := 0; h != empty && !h.isLeaf(); depth++ {
		h = handle(nodes.pair(h)[bit(&path, depth)])
	}
	if h == empty {
		return nil, hash{}
	}
	ref := nodes.keyRef(h)
	if !bytes.Equal(keys.key(ref), key) {
		return nil, hash{}
	}
	return append([]byte(nil), keys.value(ref)...), *nodes.hash(h)
}

// headIndex is a hash table of all the head's keys. In a large tree, a search misses the CPU cache at most levels,
// whereas a lookup here misses it about three times.
type headIndex struct {
	tag func(key []byte) uint64 // a hash with a random seed, so that clients cannot choose colliding keys

	// A commit updates refs before it frees any key, so holding mu also keeps the keys in refs valid.
	mu   sync.RWMutex
	refs map[uint64]keyRef // by tag
}

// collision permanently replaces the entry of a tag that two keys have shared. Get then searches the tree.
var collision = keyRef{}

func newHeadIndex() *headIndex {
	seed := maphash.MakeSeed()
	return &headIndex{tag: func(key []byte) uint64 { return maphash.Bytes(seed, key) }, refs: map[uint64]keyRef{}}
}

// update applies a version's changes atomically. A key with a new value is both removed and added.
func (x *headIndex) update(keys keyView, removed, added []keyRef) {
	x.mu.Lock()
	defer x.mu.Unlock()
	for _, ref := range removed {
		if tag := x.tag(keys.key(ref)); x.refs[tag] == ref {
			delete(x.refs, tag)
		}
	}
	for _, ref := range added {
		tag := x.tag(keys.key(ref))
		if _, taken := x.refs[tag]; taken {
			ref = collision
		}
		x.refs[tag] = ref
	}
}
