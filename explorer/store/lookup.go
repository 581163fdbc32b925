package store

import (
	"strconv"
	"strings"
)

// JoinMovement returns the SQL that joins each row d, which has the columns position and n, to its movement m. The
// join always looks up one movement per row. With an ordinary join of thousands of rows, PostgreSQL would scan the
// whole table instead, and either database could start from an index on the columns of m.
func (s *Store) JoinMovement() string {
	if s.d == &postgres {
		return "CROSS JOIN LATERAL (SELECT * FROM movements WHERE position = d.position AND n = d.n LIMIT 1) m"
	}
	return "CROSS JOIN movements m ON m.position = d.position AND m.n = d.n"
}

// Merge returns the union of queries whose indexes are all sorted as the orderBy clause says. If the caller appends
// that clause and a LIMIT of at most `limit` rows, the database merges the indexes and stops early. SQLite does that
// only for a plain compound query, and PostgreSQL only for subqueries that are sorted and limited.
func (s *Store) Merge(queries []string, orderBy string, limit int) string {
	if s.d != &postgres || len(queries) == 1 {
		return strings.Join(queries, " UNION ALL ")
	}
	end := orderBy + " LIMIT " + strconv.Itoa(limit) + ")"
	return "(" + strings.Join(queries, end+" UNION ALL (") + end
}

// IndexedBy returns the SQL that follows a table's name to make SQLite read it through an index. SQLite has no
// statistics here, so it can otherwise choose an index that matches fewer conditions.
func (s *Store) IndexedBy(index string) string {
	if s.d == &postgres {
		return ""
	}
	return " INDEXED BY " + index
}
