package pebbledb

import (
	"bytes"
	"cmp"
	"slices"

	"github.com/cockroachdb/pebble/v2"
	dbm "github.com/cosmos/cosmos-db"
)

// Iterator iterates over a snapshot of the keys in [start, end). A nil bound is unlimited.
func (d *DB) Iterator(start, end []byte) (dbm.Iterator, error) {
	return newIterator(d, start, end, (*pebble.Iterator).First, (*pebble.Iterator).Next)
}

// ReverseIterator is like Iterator, but returns keys in descending order.
func (d *DB) ReverseIterator(start, end []byte) (dbm.Iterator, error) {
	return newIterator(d, start, end, (*pebble.Iterator).Last, (*pebble.Iterator).Prev)
}

// HasPrefixes reports for each prefix, as defined for OpenCached, whether a key has it.
func (d *DB) HasPrefixes(prefixes [][]byte) ([]bool, error) {
	it, err := engine(d).NewIter(nil) // skips the last level's filters, which may not fit in the cache
	if err != nil {
		return nil, err
	}
	found, order := make([]bool, len(prefixes)), make([]int, len(prefixes))
	for i := range order {
		order[i] = i
	}
	// In ascending order, the iterator opens each table once.
	slices.SortFunc(order, func(a, b int) int { return bytes.Compare(prefixes[a], prefixes[b]) })
	for _, i := range order {
		found[i] = it.SeekPrefixGE(prefixes[i])
		if err = it.Error(); err != nil { // the next seek would clear it
			break
		}
	}
	if closeErr := it.Close(); err == nil {
		err = closeErr
	}
	return found, d.failure.checkRead(err)
}

// GetEach visits the values of n keys in the given order, until visit returns false. A value is nil if its key is absent,
// and is valid only during its visit. `adjacent` is a hint that a key directly precedes the last one. GetEach then steps
// back, which is several times as fast as Get. It avoids that otherwise, because a step loads records that may be large.
func (d *DB) GetEach(n int, key func(i int) (key []byte, adjacent bool), visit func(i int, value []byte) bool) error {
	it, err := engine(d).NewIter(nil)
	if err != nil {
		return err
	}
	for i := range n {
		wanted, adjacent := key(i)
		found := adjacent && it.Valid() && it.Prev() && bytes.Equal(it.Key(), wanted)
		if !found && it.Error() == nil { // a seek would clear the error
			found = it.SeekGE(wanted) && bytes.Equal(it.Key(), wanted)
		}
		var value []byte
		if found {
			value, err = it.ValueAndErr()
		}
		if err = cmp.Or(err, it.Error()); err != nil || !visit(i, value) {
			break
		}
	}
	return d.failure.checkRead(cmp.Or(err, it.Close()))
}

func newIterator(d *DB, start, end []byte, first, next func(*pebble.Iterator) bool) (dbm.Iterator, error) {
	if start != nil && len(start) == 0 || end != nil && len(end) == 0 {
		return nil, errKeyEmpty
	}
	it, err := engine(d).NewIter(&pebble.IterOptions{LowerBound: start, UpperBound: end})
	if err != nil {
		return nil, err
	}
	return &iterator{pebble: it, failure: d.failure, start: start, end: end, next: next, valid: first(it)}, nil
}

// iterator implements dbm.Iterator. Pebble enforces the bounds.
type iterator struct {
	pebble     *pebble.Iterator
	failure    *failure
	start, end []byte
	next       func(*pebble.Iterator) bool
	valid      bool
	err        error // from reading a value
}

func (i *iterator) Domain() (start, end []byte) { return i.start, i.end }

func (i *iterator) Valid() bool { return i.valid }

func (i *iterator) Next() {
	i.mustBeValid()
	i.valid = i.next(i.pebble)
}

// Row returns the current key and value without copying them. The results are valid until Next or Close.
func (i *iterator) Row() (key, value []byte) {
	i.mustBeValid()
	value, err := i.pebble.ValueAndErr()
	if err != nil {
		i.err = err
	}
	return i.pebble.Key(), value
}

// Key returns a copy of the current key.
func (i *iterator) Key() []byte {
	i.mustBeValid()
	return clone(i.pebble.Key())
}

// Value returns a copy of the value. If the read fails, the value is empty and Error reports why.
func (i *iterator) Value() []byte {
	_, value := i.Row()
	return clone(value)
}

func (i *iterator) Error() error { return i.failure.checkRead(cmp.Or(i.err, i.pebble.Error())) }

func (i *iterator) Close() error { return i.failure.checkRead(i.pebble.Close()) }

// mustBeValid panics on an invalid iterator, as dbm.Iterator requires.
func (i *iterator) mustBeValid() {
	if !i.valid {
		panic("iterator is invalid")
	}
}
