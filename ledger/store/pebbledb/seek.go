package pebbledb

import (
	"cmp"

	"github.com/cockroachdb/pebble/v2"
)

// SeekLast turns the iterator into a reverse iterator over [start, end) of the same snapshot. That is much cheaper than
// opening another iterator, above all if successive ranges descend. An earlier error remains, and keeps the iterator invalid.
func (i *iterator) SeekLast(start, end []byte) {
	i.err = cmp.Or(i.err, i.pebble.Error()) // the seek would clear it
	i.start, i.end, i.next = start, end, (*pebble.Iterator).Prev
	i.pebble.SetBounds(start, end)
	i.valid = i.err == nil && i.pebble.Last()
}
