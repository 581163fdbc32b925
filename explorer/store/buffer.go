package store

import (
	"encoding/binary"
	"reflect"
)

// sortColumn lists the tables whose rows arrive in random key order, with the index of the column that scatters them.
var sortColumn = map[*Table]int{
	Subjects: 0, Holdings: 0, Versions: 1, Supplies: 0, Hashes: 1, NewAccounts: 0, Accounts: 0, Holders: 1,
	NewHolds: 0, Holds: 0, Allowances: 0, OpeningSubjects: 0, OpeningVersions: 1,
}

// Limits of one table's buffer. Writing scattered rows can change every page of a table, so it should happen only
// once per commit.
const (
	maxSequentialBytes = 256 << 10
	maxScatteredBytes  = 48 << 20
)

// A rowBuffer holds the unwritten rows of one table. They are encoded, which takes a third of the memory of []any.
type rowBuffer struct {
	table *Table
	data  []byte // for each value: a tag, and a varint that is the integer or the length of the bytes that follow
	// keys has four bytes of each row's sortColumn, followed by the row's offset in data. Sorting the keys groups the
	// rows that belong on the same page, and otherwise keeps the chain order. The order does not affect the result.
	keys []uint64
	full bool
}

const (
	tagNull byte = iota
	tagInteger
	tagString
	tagBytes
)

func (b *rowBuffer) add(row []any) {
	prefix, limit := [4]byte{}, maxSequentialBytes
	if column, ok := sortColumn[b.table]; ok {
		copy(prefix[:], row[column].([]byte))
		limit = maxScatteredBytes
	}
	b.keys = append(b.keys, uint64(binary.BigEndian.Uint32(prefix[:]))<<32|uint64(len(b.data)))
	for _, value := range row {
		b.data = appendValue(b.data, value)
	}
	b.full = len(b.data) >= limit
}

func appendValue(data []byte, value any) []byte {
	switch v := value.(type) {
	case int64:
		return binary.AppendVarint(append(data, tagInteger), v)
	case string:
		return append(binary.AppendVarint(append(data, tagString), int64(len(v))), v...)
	case []byte:
		if v != nil {
			return append(binary.AppendVarint(append(data, tagBytes), int64(len(v))), v...)
		}
	case nil:
	default:
		panic("store: unsupported column type " + reflect.TypeOf(value).String()) // fmt would move every value to the heap
	}
	return append(data, tagNull, 0)
}

// appendRow decodes the row with the given key, and appends its values.
func (b *rowBuffer) appendRow(values []any, key uint64) []any {
	data := b.data[uint32(key):]
	for range b.table.columns {
		tag := data[0]
		n, size := binary.Varint(data[1:])
		data = data[1+size:]
		switch tag {
		case tagNull:
			values = append(values, nil)
		case tagInteger:
			values = append(values, n)
		case tagString:
			values, data = append(values, string(data[:n])), data[n:]
		case tagBytes:
			values, data = append(values, data[:n]), data[n:]
		}
	}
	return values
}
