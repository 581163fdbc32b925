package query

import (
	"slices"

	"github.com/tallystick/tallystick/explorer/store"
)

// maxRewind bounds the rows that a page inspects to undo the changes made after its
// pinned block.
const maxRewind = 100_000

// countUpTo counts the rows of "table WHERE condition", and stops at limit.
func (q *reading) countUpTo(limit int, rows string, args ...any) (n int) {
	q.row("a count", "SELECT count(*) FROM (SELECT 1 FROM "+rows+" LIMIT ?) c", append(args, limit), &n)
	return n
}

// pinnedRecords returns each item's record as of the pinned block; the zero record if it
// had none.
func pinnedRecords[R, T any](q *reading, kind store.RecordKind, items []T, keyOf func(T) []byte) []R {
	records, keys, index := make([]R, len(items)), make([]any, len(items)), map[string]int{}
	for i, item := range items {
		key := keyOf(item)
		keys[i], index[string(key)] = key, i
	}
	for part := range slices.Chunk(keys, atOnce) {
		q.each("past records", func(scan store.Scanner) error {
			var key []byte
			var record R
			err := scan(&key, store.Record(&record))
			records[index[string(key)]] = record
			return err
		}, "SELECT v.key, v.record FROM (SELECT kind, key, max(height) AS height FROM versions WHERE kind = ? AND height <= ? AND key IN ("+store.Marks(len(part))+") GROUP BY kind, key) p"+
			" JOIN versions v ON v.kind = p.kind AND v.key = p.key AND v.height = p.height", append([]any{int64(kind), int64(q.pinned.Height)}, part...)...)
	}
	return records
}
