package store

import (
	"bytes"
	"fmt"
)

// Scan calls `visit` for each key that starts with the prefix and is greater than `after`, in ascending order,
// until `visit` returns false. Values are those at the view's height. If `after` is nil, Scan starts at the
// first key; an empty prefix matches every key. The callback may retain its arguments but must not modify them.
// It may use the store but must not close it.
//
// Scan does not block commits. It reads the disk sequentially and bypasses the cache, except within
// livePrefixes. For an earlier height, it loads all undo records above that height and compares each key
// against each record.
//
// Each row is checked against the tree before it is visited. Outside livePrefixes, Scan cannot detect a row that the
// database has lost, because the tree is not ordered by key.
func (v *View) Scan(prefix, after []byte, visit func(key, value []byte) bool) error {
	s := v.store
	if !s.inUse.TryRLock() {
		return s.history.Load().failed
	}
	defer s.inUse.RUnlock()
	start, end := tableRange(prefix, after)
	if v.height == 0 || bytes.Compare(start, end) >= 0 {
		return s.history.Load().failed
	}
	table, err := v.iterator(prefix, start, end)
	if err != nil {
		return fmt.Errorf("store %s: scan: %w", s.dir, err)
	}
	defer table.Close()
	m := merge{table: table, end: end[1:]}
	m.readTable()
	if err := m.addUndos(v, start[1:]); err != nil { // must follow the creation of the iterator: see View
		return err
	}
	onDisk := !hasLivePrefix(prefix)
	for m.next() && table.Error() == nil { // after an error, the undo records would continue without the table's rows
		if onDisk && m.fromTable && !s.inTree(m.key, m.value) {
			if m.value, err = v.resolve(m.key, m.value, false); err != nil {
				return err
			}
		}
		if m.value != nil && !visit(m.key, m.value) {
			break
		}
	}
	if err := table.Error(); err != nil {
		return fmt.Errorf("store %s: scan: %w", s.dir, err)
	}
	return nil
}

// tableIterator reads a snapshot of the table, in ascending order of database key.
type tableIterator interface {
	Valid() bool
	Next()
	Key() []byte
	Value() []byte
	Error() error
	Close() error
}

// iterator opens a range of database keys, whose state keys all have the given prefix.
func (v *View) iterator(prefix, start, end []byte) (tableIterator, error) {
	if hasLivePrefix(prefix) {
		return v.store.live.iterator(v, start, end), nil
	}
	return v.store.db.Iterator(start, end)
}

// merge iterates over the table and undo records in key order. If several sources have a key, the
// undo record with the lowest height wins, and the table has the lowest priority.
type merge struct {
	table tableIterator
	row   []byte   // the table's current key; nil at its end
	undos []cursor // ascending by height
	end   []byte   // exclusive upper bound; empty if there is none

	key, value []byte // the current entry; value is nil if the key is absent
	fromTable  bool   // the current entry is in none of the undo records
}

// cursor is a position in an undo record.
type cursor struct {
	undo *undo
	i    int
}

// addUndos adds a cursor for each undo record above the view's height. Each cursor begins at the first key that
// is at least `start`.
func (m *merge) addUndos(v *View, start []byte) error {
	s := v.store
	p := s.history.Load()
	if err := s.check(p, v.height); err != nil {
		return err
	}
	for _, r := range p.above(v.height) {
		u, err := s.undoOf(r, v.height)
		if err != nil {
			return err
		}
		m.undos = append(m.undos, cursor{u, u.search(start)})
	}
	return nil
}

// next moves to the next key, and reports whether there is one.
func (m *merge) next() bool {
	m.key, m.value = nil, nil
	lowest := -1 // the source of key; len(undos) is the table
	for i := range m.undos {
		if key := m.undos[i].key(m.end); key != nil && (m.key == nil || bytes.Compare(key, m.key) < 0) {
			m.key, lowest = key, i
		}
	}
	if m.row != nil && (m.key == nil || bytes.Compare(m.row, m.key) < 0) {
		m.key, lowest = m.row, len(m.undos)
	}
	if lowest < 0 {
		return false
	}
	if m.fromTable = lowest == len(m.undos); m.fromTable {
		m.value = m.table.Value()
	} else {
		_, m.value = m.undos[lowest].undo.entry(m.undos[lowest].i)
	}
	m.skip()
	return true
}

// skip advances every source that is positioned at the current key.
func (m *merge) skip() {
	for i := range m.undos {
		if bytes.Equal(m.undos[i].key(m.end), m.key) {
			m.undos[i].i++
		}
	}
	if bytes.Equal(m.row, m.key) {
		m.table.Next()
		m.readTable()
	}
}

// readTable sets m.row to the table iterator's current key.
func (m *merge) readTable() {
	m.row = nil
	if m.table.Valid() {
		m.row = m.table.Key()[1:]
	}
}

// key returns the key at a cursor, or nil if the cursor has reached the end of the range.
func (c *cursor) key(end []byte) []byte {
	if c.i >= len(c.undo.at) {
		return nil
	}
	key, _ := c.undo.entry(c.i)
	if len(end) > 0 && bytes.Compare(key, end) >= 0 {
		return nil
	}
	return key
}
