package index

import (
	"bytes"
	"cmp"
	"encoding/binary"
	"slices"

	dbm "github.com/cosmos/cosmos-db"
)

// sortedBatch buffers writes and applies them in key order. Pebble's memtable is a skip list that
// starts each search from the previous insertion. Most keys here start with a hash, so unsorted
// writes would each need a full search.
type sortedBatch struct {
	data   []byte // keys and values, one after the other
	writes []orderedWrite
}

type orderedWrite struct {
	prefix          uint64 // the key's first eight bytes
	key, value, end int    // offsets in data
}

// set adds a write, copying the key and value. The key must not be empty.
func (o *sortedBatch) set(key, value []byte) {
	w := orderedWrite{key: len(o.data)}
	o.data = append(o.data, key...)
	w.value = len(o.data)
	o.data = append(o.data, value...)
	w.end = len(o.data)
	var first [8]byte
	copy(first[:], key)
	w.prefix = binary.BigEndian.Uint64(first[:])
	o.writes = append(o.writes, w)
}

// sort orders the writes by key, and the writes of one key by age.
func (o *sortedBatch) sort() {
	slices.SortFunc(o.writes, func(a, b orderedWrite) int {
		if a.prefix != b.prefix {
			return cmp.Compare(a.prefix, b.prefix)
		}
		if c := bytes.Compare(o.data[a.key:a.value], o.data[b.key:b.value]); c != 0 {
			return c
		}
		return cmp.Compare(a.key, b.key) // preserve insertion order
	})
}

// The `into` method adds the buffered writes to a batch. The last write of a key wins.
func (o *sortedBatch) into(batch dbm.Batch) error {
	o.sort()
	for _, w := range o.writes {
		if err := batch.Set(o.data[w.key:w.value], o.data[w.value:w.end]); err != nil {
			return err
		}
	}
	return nil
}

// deleteFrom makes the batch delete every key that has a buffered write, in key order.
func (o *sortedBatch) deleteFrom(batch dbm.Batch) error {
	o.sort()
	for _, w := range o.writes {
		if err := batch.Delete(o.data[w.key:w.value]); err != nil {
			return err
		}
	}
	return nil
}

// maxReusedBytes limits the buffer that is reused for the next block.
const maxReusedBytes = 16 << 20

// reset discards the writes. It keeps the buffers unless they are very large.
func (o *sortedBatch) reset() {
	if len(o.data) > maxReusedBytes {
		*o = sortedBatch{}
	}
	o.data, o.writes = o.data[:0], o.writes[:0]
}
