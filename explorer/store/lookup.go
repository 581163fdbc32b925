package store

import (
	"context"
	"slices"
	"strconv"
	"strings"

	"github.com/tallystick/tallystick/crypto"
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

// JoinEntries returns the SQL that joins each row h, which has the columns account and asset, to its entries that
// satisfy a condition. Like JoinMovement, it always searches the primary key once per row.
func (s *Store) JoinEntries(condition string) string {
	on := "e.account = h.account AND e.asset = h.asset AND " + condition
	if s.d == &postgres {
		return "CROSS JOIN LATERAL (SELECT * FROM entries e WHERE " + on + " OFFSET 0) e"
	}
	return "CROSS JOIN entries e ON " + on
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

// IndexedBy is Store.IndexedBy for the writer's database.
func (w *Writer) IndexedBy(index string) string { return w.s.IndexedBy(index) }

// Positions returns a table expression whose column position has the given values, and its only argument.
func (s *Store) Positions(positions []int64) (table string, arg any) {
	if s.d == &postgres {
		return "(SELECT unnest(CAST(? AS BIGINT[])) AS position) p", positions
	}
	texts := make([]string, len(positions))
	for i, p := range positions {
		texts[i] = strconv.FormatInt(p, 10)
	}
	return "(SELECT value AS position FROM json_each(?)) p", "[" + strings.Join(texts, ",") + "]"
}

// SelectForEach returns a query that has one row for each of n byte strings, which are its last arguments. The
// columns refer to the byte string as v.column1, and may use the schema's placeholders. n must be positive.
func (s *Store) SelectForEach(columns string, n int) string {
	return s.d.schema.Replace("SELECT "+columns+" FROM (VALUES (CAST(? AS {bytes}))") + strings.Repeat(", (?)", n-1) + ") v"
}

// lookupSizes lists how many accounts a query of LookUp may have, largest first. Each size stays prepared.
var lookupSizes = [...]int{256, 32, 4, 1}

// LookUp calls visit with one row for each account: the account, followed by the columns. The columns are
// those of SelectForEach, and args are their arguments.
func (w *Writer) LookUp(ctx context.Context, accounts []crypto.Address, columns string, args []any, visit func(Scanner) error) error {
	for _, size := range lookupSizes {
		if len(accounts) < size {
			continue
		}
		query := w.s.SelectForEach("v.column1, "+columns, size)
		for ; len(accounts) >= size; accounts = accounts[size:] {
			all := slices.Grow(slices.Clip(args), size)
			for i := range size {
				all = append(all, accounts[i][:])
			}
			if err := Each(ctx, w, visit, query, all...); err != nil {
				return err
			}
		}
	}
	return nil
}
