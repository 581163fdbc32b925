package query

import (
	"slices"

	"github.com/tallystick/tallystick/explorer/store"
)

// maxRewind limits how many rows a query reads to reconstruct the state at the block that a list is pinned to.
const maxRewind = 100_000

// countUpTo counts the rows of "table WHERE condition", and stops at limit.
func (q *reading) countUpTo(limit int, rows string, args ...any) (n int) {
	q.row("count", "SELECT count(*) FROM (SELECT 1 FROM "+rows+" LIMIT ?) c", append(args, limit), &n)
	return n
}

// recordsAt returns each item's record as of the block at a height, or the zero record if none existed then.
func recordsAt[R, T any](q *reading, height uint64, kind store.RecordKind, items []T, keyOf func(T) []byte) []R {
	records := make([]R, len(items))
	keys := make([]any, len(items))
	index := map[string]int{}
	for i, item := range items {
		key := keyOf(item)
		keys[i], index[string(key)] = key, i
	}
	for part := range slices.Chunk(keys, batchSize) {
		var key []byte
		var record R
		query := q.db.SelectForEach(
			"v.column1, (SELECT record FROM versions WHERE kind = ? AND key = v.column1 AND height <= ? "+
				"ORDER BY height DESC LIMIT 1)",
			len(part))
		for range q.rows("past records", query, append([]any{int64(kind), int64(height)}, part...), &key, store.Record(&record)) {
			records[index[string(key)]] = record
		}
	}
	return records
}
