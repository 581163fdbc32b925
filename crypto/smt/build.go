package smt

import (
	"bytes"
	"cmp"
	"crypto/sha256"
	"encoding/binary"
	"fmt"
	"iter"
	"runtime"
	"slices"
	"sort"
	"sync"
)

// entry pairs a leaf with the first bits of its path, by which leaves are sorted.
type entry struct {
	prefix uint64
	leaf   handle
}

// prefixBits is the number of leading bits of a leaf's path that an entry stores.
const prefixBits = 64

// Build constructs the tree for a complete table and gives it the specified version number. The stream yields
// every key and its value, in strictly ascending order of raw keys, and may reuse its slices. The stream must
// report its own failures, because Build cannot distinguish a truncated stream from a small table. Verify the
// result by comparing its root with a known root.
//
// Build temporarily needs 30 to 60 bytes per key in addition to the tree.
//
// It returns ErrKeyOrder, ErrKeyLength or ErrEmptyValue for an invalid stream, and
// ErrFull if the stream is too long.
func Build(number uint64, stream iter.Seq2[[]byte, []byte]) (*Tree, error) {
	t := New()
	w := newWriter(t.nodes, t.keys)
	entries, err := w.readLeaves(stream)
	if err != nil {
		return nil, fmt.Errorf("build version %d: %w", number, err)
	}
	var indexing sync.WaitGroup
	indexing.Go(func() { t.index.update(t.keys.view(), nil, w.newKeys) })
	slices.SortFunc(entries, w.compare)
	indexing.Wait()
	root := w.assembleWide(entries, 0, runtime.GOMAXPROCS(0))
	if w.err != nil {
		return nil, fmt.Errorf("build version %d: %w", number, w.err)
	}
	t.versions[0] = &version{number: number, root: root, hash: w.rootHash(root), count: w.added}
	w.keep()
	return t, nil
}

// readLeaves creates a leaf for each item of the stream, in stream order.
func (w *writer) readLeaves(stream iter.Seq2[[]byte, []byte]) ([]entry, error) {
	var entries []entry
	var last []byte
	var err error
	for key, value := range stream {
		if err = checkStreamed(last, key, value); err != nil {
			break
		}
		it := item{path: sha256.Sum256(key), Change: Change{Key: key, Value: value}}
		leaf := w.insert(&it)
		if err = w.err; err != nil {
			break
		}
		entries = append(entries, entry{binary.BigEndian.Uint64(it.path[:8]), leaf})
		last = append(last[:0], key...)
	}
	return entries, err
}

func checkStreamed(last, key, value []byte) error {
	if err := checkKey(key); err != nil {
		return err
	}
	if len(value) == 0 {
		return fmt.Errorf("key %x: %w", key, ErrEmptyValue)
	}
	if bytes.Compare(last, key) >= 0 {
		return fmt.Errorf("key %x after %x: %w", key, last, ErrKeyOrder)
	}
	return nil
}

// path returns the full path of a leaf.
func (w *writer) path(leaf handle) hash {
	return sha256.Sum256(w.keys.view().key(w.nodes.keyRef(leaf)))
}

func (w *writer) compare(a, b entry) int {
	if c := cmp.Compare(a.prefix, b.prefix); c != 0 {
		return c
	}
	left, right := w.path(a.leaf), w.path(b.leaf)
	return bytes.Compare(left[:], right[:])
}

// goesRight reports whether the entry's path turns right at the given depth.
func (w *writer) goesRight(e entry, depth int) bool {
	if depth < prefixBits {
		return e.prefix>>(prefixBits-1-depth)&1 == 1
	}
	path := w.path(e.leaf)
	return bit(&path, depth) == 1
}

// assemble joins sorted leaves into a subtree.
func (w *writer) assemble(entries []entry, depth int) handle {
	switch len(entries) {
	case 0:
		return empty
	case 1:
		return entries[0].leaf
	}
	k := w.splitEntries(entries, depth)
	left := w.assemble(entries[:k], depth+1)
	return w.join(empty, left, w.assemble(entries[k:], depth+1))
}

// assembleWide is like assemble, but uses up to the given number of goroutines.
func (w *writer) assembleWide(entries []entry, depth, workers int) handle {
	if !inParallel(len(entries), depth, workers) {
		return w.assemble(entries, depth)
	}
	k := w.splitEntries(entries, depth)
	other := newWriter(w.arena, w.keys)
	done := make(chan handle)
	go func() { done <- other.assembleWide(entries[k:], depth+1, workers/2) }()
	left := w.assembleWide(entries[:k], depth+1, workers-workers/2)
	right := <-done
	w.absorb(other)
	return w.join(empty, left, right)
}

func (w *writer) splitEntries(entries []entry, depth int) int {
	return sort.Search(len(entries), func(i int) bool { return w.goesRight(entries[i], depth) })
}
