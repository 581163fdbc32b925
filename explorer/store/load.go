package store

import (
	"bytes"
	"cmp"
	"context"
	"fmt"
	"slices"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/stdlib"
)

// The `ordered` map lists the tables whose rows arrive unsorted. Each value is the number of leading columns
// that form the table's primary key. Sorted rows are inserted faster, because each index page is located and
// written only once.
var ordered = map[*Table]int{
	Subjects: 2, Entries: 5, Balances: 2, Versions: 3, Supplies: 3, TrigramRows: 3, ProposalWordRows: 2, NewAccounts: 1, Accounts: 1, Holders: 2, NewHolds: 1, Holds: 1,
	Allowances: 1,
}

// sortRows sorts rows by their table's primary key.
func sortRows(t *Table, rows [][]any) {
	columns := ordered[t]
	if columns == 0 || len(rows) < 2 {
		return
	}
	slices.SortFunc(rows, func(a, b []any) int {
		for i := range columns {
			if c := compare(a[i], b[i]); c != 0 {
				return c
			}
		}
		return 0
	})
}

func compare(a, b any) int {
	switch a := a.(type) {
	case int64:
		return cmp.Compare(a, b.(int64))
	case []byte:
		return bytes.Compare(a, b.([]byte))
	}
	panic(fmt.Sprintf("store: unsupported key type %T", a))
}

// COPY needs extra round trips, so it is used only for at least this many rows.
const (
	minCopyRows  = 5
	minMergeRows = 100
)

// copy inserts new rows with COPY.
func (w *Writer) copy(ctx context.Context, t *Table, rows [][]any) error {
	return w.copyInto(ctx, pgx.Identifier{t.name}, t, rows)
}

func (w *Writer) copyInto(ctx context.Context, into pgx.Identifier, t *Table, rows [][]any) error {
	return w.conn.Raw(func(driver any) error {
		_, err := driver.(*stdlib.Conn).Conn().CopyFrom(ctx, into, t.columns, pgx.CopyFromRows(rows))
		return err
	})
}

// merge upserts rows. It copies them into an unlogged temporary table that is emptied at each
// commit, and then inserts them with one statement.
func (w *Writer) merge(ctx context.Context, t *Table, rows [][]any) error {
	incoming := "incoming_" + t.name
	filled, existing := w.incoming[t]
	switch {
	case !existing:
		if err := w.Exec(ctx, "CREATE TEMPORARY TABLE IF NOT EXISTS "+incoming+" (LIKE "+t.name+") ON COMMIT DELETE ROWS"); err != nil {
			return err
		}
	case filled: // used earlier in this transaction
		if err := w.Exec(ctx, "DELETE FROM pg_temp."+incoming); err != nil {
			return err
		}
	}
	w.incoming[t] = true
	if err := w.copyInto(ctx, pgx.Identifier{"pg_temp", incoming}, t, rows); err != nil {
		return err
	}
	columns := t.columnList(w.s.d)
	return w.Exec(ctx, "INSERT INTO "+t.name+" ("+columns+") SELECT "+columns+" FROM pg_temp."+incoming+t.onConflict())
}
