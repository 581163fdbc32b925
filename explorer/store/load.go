package store

import (
	"context"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/stdlib"
)

// COPY needs extra round trips, so it is used only for at least this many rows.
const (
	minCopyRows  = 5
	minMergeRows = 100
)

// copyInto inserts new rows with COPY.
func (w *Writer) copyInto(ctx context.Context, into pgx.Identifier, b *rowBuffer) error {
	rows := pgx.CopyFromSlice(len(b.keys), func(i int) ([]any, error) { return b.appendRow(nil, b.keys[i]), nil })
	return w.conn.Raw(func(driver any) error {
		_, err := driver.(*stdlib.Conn).Conn().CopyFrom(ctx, into, b.table.columns, rows)
		return err
	})
}

// merge upserts rows. It copies them into an unlogged temporary table that is emptied at each
// commit, and then inserts them with one statement.
func (w *Writer) merge(ctx context.Context, b *rowBuffer) error {
	t := b.table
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
	if err := w.copyInto(ctx, pgx.Identifier{"pg_temp", incoming}, b); err != nil {
		return err
	}
	columns := t.columnList(w.s.d)
	return w.Exec(ctx, "INSERT INTO "+t.name+" ("+columns+") SELECT "+columns+" FROM pg_temp."+incoming+t.onConflict())
}
