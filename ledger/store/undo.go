package store

import (
	"bytes"
	"encoding/binary"
	"errors"
	"sort"
)

// undo holds the old value of every key that a height changed.
//
// Its bytes are the entries, strictly ascending by key, each
//
//	uvarint(len(key)) ‖ key ‖ uvarint(n) ‖ old value
//
// where n is 0 when the key was absent, and else len(old value) + 1.
//
// An undo is immutable once built. Returned slices alias its bytes.
type undo struct {
	raw []byte
	at  []uint32 // where each entry starts
}

var errUndo = errors.New("undo record is damaged")

// maxUndoBytes bounds a record, so that its offsets fit in 32 bits.
const maxUndoBytes = 1 << 31

func newUndo(entries, bytesHint int) *undo {
	return &undo{raw: make([]byte, 0, bytesHint), at: make([]uint32, 0, entries)}
}

// add appends a key and its old value, which is nil if the key was absent. Keys must be added in ascending
// order.
func (u *undo) add(key, old []byte) {
	u.at = append(u.at, uint32(len(u.raw)))
	u.raw = binary.AppendUvarint(u.raw, uint64(len(key)))
	u.raw = append(u.raw, key...)
	if old == nil {
		u.raw = append(u.raw, 0)
		return
	}
	u.raw = binary.AppendUvarint(u.raw, uint64(len(old))+1)
	u.raw = append(u.raw, old...)
}

// decodeUndo validates an encoded undo record and takes ownership of the slice.
func decodeUndo(raw []byte) (*undo, error) {
	if len(raw) > maxUndoBytes {
		return nil, errUndo
	}
	u := &undo{raw: raw}
	var last []byte
	for at := 0; at < len(raw); {
		key, rest, ok := cutSized(raw[at:], 0)
		if !ok || len(key) == 0 || bytes.Compare(last, key) >= 0 {
			return nil, errUndo
		}
		if _, rest, ok = cutSized(rest, 1); !ok {
			return nil, errUndo
		}
		u.at = append(u.at, uint32(at))
		last, at = key, len(raw)-len(rest)
	}
	return u, nil
}

// cutSized reads a uvarint n from the start of raw, and returns the next n - bias bytes and the remainder.
// If bias is 1, n = 0 encodes nil content.
func cutSized(raw []byte, bias uint64) (content, rest []byte, ok bool) {
	n, width := binary.Uvarint(raw)
	if width <= 0 {
		return nil, nil, false
	}
	rest = raw[width:]
	if n < bias {
		return nil, rest, true
	}
	n -= bias
	if n > uint64(len(rest)) {
		return nil, nil, false
	}
	return rest[:n:n], rest[n:], true
}

// entry returns entry i: its key, and its old value or nil.
func (u *undo) entry(i int) (key, old []byte) {
	key, rest, _ := cutSized(u.raw[u.at[i]:], 0)
	old, _, _ = cutSized(rest, 1)
	return key, old
}

// search returns the index of the first entry whose key is at least the given key.
func (u *undo) search(key []byte) int {
	return sort.Search(len(u.at), func(i int) bool {
		k, _, _ := cutSized(u.raw[u.at[i]:], 0)
		return bytes.Compare(k, key) >= 0
	})
}

// find returns the old value of a key, and whether the key changed at this record's height.
func (u *undo) find(key []byte) (old []byte, found bool) {
	i := u.search(key)
	if i == len(u.at) {
		return nil, false
	}
	k, old := u.entry(i)
	return old, bytes.Equal(k, key)
}

// sizeBytes returns the memory used by u.
func (u *undo) sizeBytes() int { return cap(u.raw) + 4*cap(u.at) }

// filter is a Bloom filter of key hashes with about 1% false positives. It lets readers of
// earlier heights skip nearly all undo records.
type filter []uint64

const (
	filterBitsPerKey = 10
	filterProbes     = 4
)

func newFilter(keys int) filter { return make(filter, keys*filterBitsPerKey/64+1) }

// probe returns the word index and the bit that the Bloom filter's i-th probe tests for the hash.
func (f filter) probe(hash uint64, i uint32) (word uint64, bit uint64) {
	n := uint64(uint32(hash) + i*(uint32(hash>>32)|1))
	place := n * (uint64(len(f)) * 64) >> 32
	return place / 64, 1 << (place % 64)
}

func (f filter) add(hash uint64) {
	for i := range uint32(filterProbes) {
		word, bit := f.probe(hash, i)
		f[word] |= bit
	}
}

func (f filter) maybe(hash uint64) bool {
	for i := range uint32(filterProbes) {
		if word, bit := f.probe(hash, i); f[word]&bit == 0 {
			return false
		}
	}
	return true
}
