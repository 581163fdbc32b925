package store

import (
	"context"
	"fmt"
	"strconv"
)

// Hashes, amounts and references arrive in random order, so a single index of them would rewrite a different page for
// every row. The tables Hashes and Movements are therefore divided into segments of consecutive rows, and those
// indexes start with the column segment. A commit changes only the newest segment, whose size does not depend on the
// length of the chain, and a lookup probes every segment.
//
// Segments are numbered from 0 and never decrease in chain order. Sorting by segment and position is therefore the
// same as sorting by position. Readers depend on nothing else, so the boundaries do not affect their results.

// SegmentSize is the number of rows after which the indexer starts another segment.
const SegmentSize = 1 << 17

func lastSegment(t *Table) string { return "(SELECT max(segment) FROM " + t.name + ")" }

// EverySegment returns a condition on a segmented table that is always true, but lets the database seek in each
// segment of an index. The database reads the segments in order only if the query sorts by segment first.
func (s *Store) EverySegment(t *Table) string { return fmt.Sprintf(s.d.everySegment, lastSegment(t)) }

// LeastKeys returns the query for the first `limit` keys that satisfy a condition, in an index of movements. `columns`
// lists the index's columns after segment, which are selected and give the order. The database reads at most `limit`
// such keys from each segment. SQLite does that without help, but PostgreSQL needs a subquery for each segment.
func (s *Store) LeastKeys(index, columns, condition string, limit int) string {
	first := " ORDER BY " + columns + " LIMIT " + strconv.Itoa(limit)
	if s.d != &postgres {
		return "SELECT " + columns + " FROM movements" + s.IndexedBy(index) + " WHERE " + s.EverySegment(Movements) + " AND " + condition + first
	}
	return "SELECT k.* FROM unnest(ARRAY(SELECT generate_series(0, " + lastSegment(Movements) + "))) s (number)" +
		" CROSS JOIN LATERAL (SELECT " + columns + " FROM movements WHERE segment = s.number AND " + condition + first + ") k" + first
}

// A Segmenter assigns the new rows of a table to segments. The zero value is for an empty table.
type Segmenter struct {
	segment int64 // the newest segment
	rows    int64 // the number of rows in it, up to SegmentSize
}

// Load continues after the table's existing rows. It reads at most SegmentSize of them.
func (s *Segmenter) Load(ctx context.Context, r Read, t *Table) error {
	query := "SELECT coalesce(" + lastSegment(t) + ", 0), count(*) FROM (SELECT 1 FROM " + t.name + " WHERE segment = " + lastSegment(t) + " LIMIT ?) newest"
	if err := r.QueryRow(ctx, query, SegmentSize).Scan(&s.segment, &s.rows); err != nil {
		return fmt.Errorf("read the newest segment of %s: %w", t.name, err)
	}
	return nil
}

// Next returns the segment of the next row. Rows must be added in chain order.
func (s *Segmenter) Next() int64 {
	if s.rows == SegmentSize {
		s.segment, s.rows = s.segment+1, 0
	}
	s.rows++
	return s.segment
}
