package ledger

import (
	"bytes"
	"fmt"
	"slices"
)

// Change is one difference between two committed states. A nil Value deletes the key;
// values are never empty. The caller owns the slices.
type Change struct {
	Key   []byte
	Value []byte
}

// table caches one kind of state record. Records are read on first use, kept decoded,
// and written back once per block.
//
// It is an interface only to keep compilation fast. Exported types refer to the state, and the compiler generates
// the methods of every generic struct that is reachable from them again in each package that imports them.
type table[K comparable, V any] interface {
	records
	// get returns the record's cell. The caller may read the cell's `value` and `present` fields, but must change
	// them only through the table's `set`, `edit` and `remove` methods.
	get(s *state, id K) *cell[K, V]
	set(c *cell[K, V], v V)
	// edit is like set, but returns a pointer through which to modify the value in place.
	edit(c *cell[K, V]) *V
	// remove deletes the record. Later reads return the zero value.
	remove(c *cell[K, V])
	// modified returns the modified cells, in order of first modification.
	modified() []*cell[K, V]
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
	return &cellTable[K, V]{kind: recordKind[K, V]{prefix, appendID, decode, write}}
}

// cellTable is the only implementation of table.
type cellTable[K comparable, V any] struct {
	kind  recordKind[K, V]
	cells map[K]*cell[K, V]
	dirty []*cell[K, V] // modified cells, in order of first modification
	saved []savedCell[K, V]
	key   []byte // scratch buffer for one key
	net   int64  // records added minus records deleted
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

func (t *cellTable[K, V]) get(s *state, id K) *cell[K, V] {
	if c := t.cells[id]; c != nil {
		return c
	}
	t.key = t.kind.appendKey(t.key[:0], id)
	c := &cell[K, V]{id: id}
	if raw := s.read(t.key); len(raw) > 0 {
		var err error
		if c.value, err = t.kind.decode(raw); err != nil {
			s.fail(fmt.Errorf("state key %q: %w", t.key, err))
		}
		c.committed, c.present = raw, true
	}
	if t.cells == nil {
		t.cells = map[K]*cell[K, V]{}
	}
	if len(t.cells) == 0 {
		s.used = append(s.used, t)
	}
	t.cells[id] = c
	return c
}

// maxReusedCells is the size up to which a table's memory is reused. Validating a transaction needs two or three cells.
const maxReusedCells = 16

// reset empties the table. It keeps the table's memory for reuse, unless the table has grown large.
func (t *cellTable[K, V]) reset() {
	if len(t.cells) > maxReusedCells || cap(t.saved) > maxReusedCells {
		*t = cellTable[K, V]{kind: t.kind}
		return
	}
	clear(t.cells)
	clear(t.dirty)
	clear(t.saved[:cap(t.saved)])
	t.dirty = t.dirty[:0]
	t.saved = t.saved[:0]
	t.net = 0
}

func (t *cellTable[K, V]) set(c *cell[K, V], v V) {
	*t.edit(c) = v
}

func (t *cellTable[K, V]) edit(c *cell[K, V]) *V {
	t.save(c)
	t.setPresent(c, true)
	return &c.value
}

func (t *cellTable[K, V]) remove(c *cell[K, V]) {
	var zero V
	t.save(c)
	c.value = zero
	t.setPresent(c, false)
}

func (t *cellTable[K, V]) setPresent(c *cell[K, V], present bool) {
	switch {
	case present && !c.present:
		t.net++
	case !present && c.present:
		t.net--
	}
	c.present = present
}

func (t *cellTable[K, V]) netRecords() int64 { return t.net }

func (t *cellTable[K, V]) modified() []*cell[K, V] { return t.dirty }

func (t *cellTable[K, V]) save(c *cell[K, V]) {
	t.saved = appendDoubling(t.saved, savedCell[K, V]{c, c.value, c.present})
	if !c.touched {
		c.touched = true
		t.dirty = append(t.dirty, c)
	}
}

func (t *cellTable[K, V]) keep() { t.saved = t.saved[:0] }

// mark returns a point to which table.undo can roll back. It is valid until the next call to table.keep.
func (t *cellTable[K, V]) mark() int { return len(t.saved) }

func (t *cellTable[K, V]) undo(mark int) {
	for _, s := range slices.Backward(t.saved[mark:]) {
		s.at.value = s.value
		t.setPresent(s.at, s.present)
	}
	t.saved = t.saved[:mark]
}

// changes appends the table's differences from committed state to `out`.
func (t *cellTable[K, V]) changes(out []Change) []Change {
	var w encoder
	for _, c := range t.dirty {
		var value []byte
		if c.present {
			w.out = w.out[:0]
			t.kind.write(&w, &c.value)
			value = bytes.Clone(w.out)
		}
		if !bytes.Equal(value, c.committed) {
			t.key = t.kind.appendKey(t.key[:0], c.id)
			out = append(out, Change{bytes.Clone(t.key), value})
		}
	}
	return out
}
