package ledger

import (
	"bytes"
	"cmp"
	"encoding/binary"
	"fmt"
	"slices"
)

// Change is one difference between two committed states. A nil Value deletes the key;
// values are never empty. The caller owns the slices, but several changes may share a
// backing array.
type Change struct {
	Key   []byte
	Value []byte
}

// recordKind defines the keys and encoding of a table's records.
type recordKind[K comparable, V any] struct {
	prefix   string                 // key prefix
	appendID func([]byte, K) []byte // appends the rest of the key, in the field order of K
	decode   func([]byte) (V, error)
	write    func(*encoder, *V)
}

func (k *recordKind[K, V]) appendKey(dst []byte, id K) []byte {
	return k.appendID(append(dst, k.prefix...), id)
}

func newTable[K comparable, V any](prefix string, appendID func([]byte, K) []byte, decode func([]byte) (V, error), write func(*encoder, *V)) table[K, V] {
	return table[K, V]{kind: &recordKind[K, V]{prefix, appendID, decode, write}}
}

// table caches one kind of state record. Records are read on first use, kept decoded,
// and written back once per block.
type table[K comparable, V any] struct {
	kind   *recordKind[K, V]
	expect int // expected number of records; the initial capacity of cells
	cells  map[K]*cell[K, V]
	batch  []cell[K, V]  // the newest cells; its spare capacity is zeroed
	dirty  []*cell[K, V] // modified cells, in order of first modification
	saved  []savedCell[K, V]
	key    []byte // scratch buffer for one key
}

// cell is one cached record, with its current and committed values. Either may be
// absent.
type cell[K comparable, V any] struct {
	id        K
	present   bool
	touched   bool
	value     V
	committed []byte // nil when absent before the block
}

type savedCell[K comparable, V any] struct {
	at      *cell[K, V]
	value   V
	present bool
}

// cellBatchSize is the batch size for allocating cells. Validating a transaction needs two or three cells.
const cellBatchSize = 16

// get returns the record's cell. The caller may read the cell's `value` and `present` fields, but must change
// them only through the table's `set`, `edit` and `remove` methods.
func (t *table[K, V]) get(s *state, id K) *cell[K, V] {
	if c := t.cells[id]; c != nil {
		return c
	}
	t.key = t.kind.appendKey(t.key[:0], id)
	raw := s.read(t.key)
	var value V
	if len(raw) > 0 {
		var err error
		if value, err = t.kind.decode(raw); err != nil {
			s.fail(fmt.Errorf("state key %q: %w", t.key, err))
		}
	}
	if len(t.batch) == cap(t.batch) {
		t.batch = make([]cell[K, V], 0, cellBatchSize)
	}
	t.batch = t.batch[:len(t.batch)+1]
	c := &t.batch[len(t.batch)-1]
	c.id, c.value = id, value
	if len(raw) > 0 {
		c.committed, c.present = raw, true
	}
	if t.cells == nil {
		t.cells = make(map[K]*cell[K, V], t.expect)
	}
	if len(t.cells) == 0 {
		s.used = append(s.used, t)
	}
	t.cells[id] = c
	return c
}

// reserve prepares an unused table for n records. It discards the small map of a reused table.
func (t *table[K, V]) reserve(n int) {
	if n > cellBatchSize && len(t.cells) == 0 {
		t.expect, t.cells = n, nil
	}
}

// reset empties the table. It keeps the table's memory for reuse, unless the table has grown large.
func (t *table[K, V]) reset() {
	if len(t.cells) > cellBatchSize || cap(t.saved) > cellBatchSize {
		*t = table[K, V]{kind: t.kind}
		return
	}
	clear(t.cells)
	clear(t.batch)
	clear(t.saved[:cap(t.saved)])
	t.batch, t.dirty, t.saved = t.batch[:0], t.dirty[:0], t.saved[:0]
}

func (t *table[K, V]) set(c *cell[K, V], v V) {
	t.save(c)
	c.value, c.present = v, true
}

// edit is like table.set, but returns a pointer through which to modify the value in place.
func (t *table[K, V]) edit(c *cell[K, V]) *V {
	t.save(c)
	c.present = true
	return &c.value
}

// remove deletes the record. Later reads return the zero value.
func (t *table[K, V]) remove(c *cell[K, V]) {
	var zero V
	t.save(c)
	c.value, c.present = zero, false
}

func (t *table[K, V]) save(c *cell[K, V]) {
	t.saved = append(t.saved, savedCell[K, V]{c, c.value, c.present})
	if !c.touched {
		c.touched = true
		t.dirty = append(t.dirty, c)
	}
}

func (t *table[K, V]) keep() { t.saved = t.saved[:0] }

// mark returns a point to which table.undo can roll back. It is valid until the next call to table.keep.
func (t *table[K, V]) mark() int { return len(t.saved) }

func (t *table[K, V]) undo(mark int) {
	for _, s := range slices.Backward(t.saved[mark:]) {
		s.at.value, s.at.present = s.value, s.present
	}
	t.saved = t.saved[:mark]
}

// touched returns the number of records that were modified, even if later rolled back.
func (t *table[K, V]) touched() int { return len(t.dirty) }

// changes appends the table's differences from committed state to `out`, sorted by key. Keys and values are
// packed into shared pages.
func (t *table[K, V]) changes(out []Change) []Change {
	page := min(changeBytes*len(t.dirty)+pageReserve, maxPageBytes)
	var w encoder
	for _, c := range t.ascending() {
		if cap(w.out)-len(w.out) < pageReserve {
			w.out = make([]byte, 0, page)
		}
		begin := len(w.out)
		w.out = t.kind.appendKey(w.out, c.id)
		split := len(w.out)
		if c.present {
			t.kind.write(&w, &c.value)
		}
		end := len(w.out)
		if bytes.Equal(w.out[split:], c.committed) {
			w.out = w.out[:begin]
			continue
		}
		change := Change{Key: w.out[begin:split:split]}
		if c.present {
			change.Value = w.out[split:end:end]
		}
		out = append(out, change)
	}
	return out
}

// Sizes of the pages that hold changes.
const (
	changeBytes  = 96      // estimated size of a change
	pageReserve  = 512     // a page with less free space is full; few changes are longer
	maxPageBytes = 8 << 10 // larger pages would let a few changes retain too much memory
)

// ascending returns the dirty cells in key order. Sorting is a large part of a block's
// cost, so it compares the first eight bytes after the prefix as an integer, and the
// full keys only on a tie.
func (t *table[K, V]) ascending() []*cell[K, V] {
	type ranked struct {
		head uint64
		cell *cell[K, V]
	}
	list := make([]ranked, len(t.dirty))
	for i, c := range t.dirty {
		var head [8]byte
		t.key = t.kind.appendKey(t.key[:0], c.id)
		copy(head[:], t.key[len(t.kind.prefix):])
		list[i] = ranked{binary.BigEndian.Uint64(head[:]), c}
	}
	var other []byte
	slices.SortFunc(list, func(a, b ranked) int {
		if a.head != b.head {
			return cmp.Compare(a.head, b.head)
		}
		t.key = t.kind.appendKey(t.key[:0], a.cell.id)
		other = t.kind.appendKey(other[:0], b.cell.id)
		return bytes.Compare(t.key, other)
	})
	for i, r := range list {
		t.dirty[i] = r.cell
	}
	return t.dirty
}
