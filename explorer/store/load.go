package store

import (
	"context"
	"encoding/binary"
	"slices"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/stdlib"
)

// sortColumn lists the tables whose rows arrive in random key order, with the index of the column that scatters them.
var sortColumn = map[*Table]int{
	Subjects: 0, Entries: 0, Balances: 0, Versions: 1, Supplies: 0, Hashes: 1, NewAccounts: 0, Accounts: 0, Holders: 1,
	NewHolds: 0, Holds: 0, Allowances: 0, OpeningSubjects: 0, OpeningVersions: 1,
}

// sortRows groups rows that belong on the same index page, so that they are inserted faster. The order does not
// affect the result, so it compares only the first four bytes of one column, and otherwise keeps the chain order.
func sortRows(t *Table, rows [][]any) [][]any {
	column, ok := sortColumn[t]
	if !ok {
		return rows
	}
	keys := make([]uint64, len(rows)) // the four bytes, then the row's index
	for i, row := range rows {
		var prefix [4]byte
		copy(prefix[:], row[column].([]byte))
		keys[i] = uint64(binary.BigEndian.Uint32(prefix[:]))<<32 | uint64(i)
	}
	slices.Sort(keys)
	sorted := make([][]any, len(rows))
	for i, key := range keys {
		sorted[i] = rows[uint32(key)]
	}
	return sorted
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
	case filled: // used earlier in this transaction; after a DELETE, every later merge would still scan the old rows
		if err := w.Exec(ctx, "TRUNCATE pg_temp."+incoming); err != nil {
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
