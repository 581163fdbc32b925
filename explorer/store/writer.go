package store

import (
	"context"
	"database/sql"
	"database/sql/driver"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/gofrs/flock"
	"github.com/jackc/pgx/v5"

	"github.com/tallystick/tallystick/ledger"
)

// Writer changes the tables. It is not safe for concurrent use. After an error, uncommitted changes
// are lost and only Close may be called.
type Writer struct {
	s       *Store
	conn    *sql.Conn
	lock    *flock.Flock         // SQLite only: a lock file next to the database
	stmts   map[string]*sql.Stmt // prepared statements by SQL text
	buffers []*rowBuffer         // one for each table, in order of first use
	open    bool                 // in a transaction

	longLog, nextLog int64 // WAL sizes that trigger truncation: the normal size, and the size for the next attempt

	incoming map[*Table]bool // PostgreSQL only: merge's temporary tables; true if used in this transaction

	uncheckedRows int // rows written since analyzeGrown last checked the tables
}

// A PostgreSQL advisory lock keeps other indexers out of a schema. The lock's key consists of lockKey ("tall"
// in ASCII) and a hash of the schema name.
const lockKey = 0x74616c6c

// Writer acquires the write lock. It returns ErrBusy if another Writer, in any process, holds it. It can also return
// ErrReadOnly or ErrSchemaChanged.
func (s *Store) Writer(ctx context.Context) (*Writer, error) {
	w, err := s.lock(ctx)
	if err != nil {
		return nil, err
	}
	if err := s.checkVersion(w.QueryRow(ctx, versionQuery)); err != nil {
		return nil, errors.Join(err, w.Close())
	}
	return w, nil
}

// lock is like Writer, but accepts any schema.
func (s *Store) lock(ctx context.Context) (*Writer, error) {
	w := &Writer{s: s, stmts: map[string]*sql.Stmt{}, incoming: map[*Table]bool{}, longLog: longLog, nextLog: longLog}
	if s.file != "" {
		path, err := s.sideFile(".lock")
		if err != nil {
			return nil, fmt.Errorf("lock %s: %w", s.file, err)
		}
		w.lock = flock.New(path)
		locked, err := w.lock.TryLock()
		if err != nil {
			return nil, fmt.Errorf("lock %s: %w", s.file, err)
		}
		if !locked {
			return nil, ErrBusy
		}
	}
	var err error
	if w.conn, err = s.write.Conn(ctx); err != nil {
		return nil, errors.Join(fmt.Errorf("connect: %w", err), w.Close())
	}
	if s.d == &postgres {
		err = w.lockPrimary(ctx)
	} else {
		err = w.setCheckpointSize(ctx)
	}
	if err != nil {
		return nil, errors.Join(err, w.Close())
	}
	return w, nil
}

// sideFile returns the path of a file that accompanies the SQLite database. If the database is a symbolic link, the
// file is next to the link's target, where SQLite keeps its log.
func (s *Store) sideFile(suffix string) (string, error) {
	target, err := filepath.EvalSymlinks(s.file)
	return target + suffix, err
}

// closeTimeout bounds Close on a broken connection.
const closeTimeout = 5 * time.Second

// Close rolls back any open transaction and releases the lock.
func (w *Writer) Close() error {
	var errs []error
	if w.conn != nil {
		ctx, cancel := context.WithTimeout(context.Background(), closeTimeout)
		defer cancel()
		if w.open {
			w.conn.ExecContext(ctx, "ROLLBACK") // if this fails, closing the connection rolls back
		}
		if w.s.d == &postgres {
			// If this fails, closing the connection releases the lock.
			w.conn.ExecContext(ctx, "SELECT pg_advisory_unlock($1, hashtext(current_schema()))", int32(lockKey))
		}
		for _, stmt := range w.stmts {
			stmt.Close()
		}
		if w.s.d == &postgres { // discard the connection, because its server may no longer be the primary
			w.conn.Raw(func(any) error { return driver.ErrBadConn })
		}
		if err := w.conn.Close(); err != nil && !errors.Is(err, sql.ErrConnDone) {
			errs = append(errs, err)
		}
	}
	if w.lock != nil {
		errs = append(errs, w.lock.Close())
	}
	return errors.Join(errs...)
}

// Query implements Read. It sees the rows that the transaction has flushed.
func (w *Writer) Query(ctx context.Context, query string, args ...any) (*sql.Rows, error) {
	stmt, err := w.prepare(ctx, query)
	if err != nil {
		return nil, err
	}
	return stmt.QueryContext(ctx, args...)
}

// QueryRow implements Read.
func (w *Writer) QueryRow(ctx context.Context, query string, args ...any) *sql.Row {
	return w.conn.QueryRowContext(ctx, w.s.d.bind(query), args...)
}

// Exec runs a statement immediately, without buffering.
func (w *Writer) Exec(ctx context.Context, query string, args ...any) error {
	stmt, err := w.prepare(ctx, query)
	if err != nil {
		return err
	}
	_, err = stmt.ExecContext(ctx, args...)
	return err
}

func (w *Writer) prepare(ctx context.Context, query string) (*sql.Stmt, error) {
	if stmt := w.stmts[query]; stmt != nil {
		return stmt, nil
	}
	stmt, err := w.conn.PrepareContext(ctx, w.s.d.bind(query))
	if err != nil {
		return nil, fmt.Errorf("prepare %.60q: %w", query, err)
	}
	w.stmts[query] = stmt
	return stmt, nil
}

// Begin starts a transaction.
func (w *Writer) Begin(ctx context.Context) error {
	w.open = true
	if _, err := w.conn.ExecContext(ctx, w.s.d.begin); err != nil {
		return fmt.Errorf("begin: %w", err)
	}
	return nil
}

// Add buffers a row until Flush or Commit. The values must be in column order, and each must be an int64, a
// string, a []byte or nil.
func (w *Writer) Add(t *Table, values ...any) {
	if len(values) != len(t.columns) {
		panic(fmt.Sprintf("store: %d values for the %d columns of %s", len(values), len(t.columns), t.name))
	}
	i := slices.IndexFunc(w.buffers, func(b *rowBuffer) bool { return b.table == t })
	if i < 0 {
		i, w.buffers = len(w.buffers), append(w.buffers, &rowBuffer{table: t})
	}
	w.buffers[i].add(values)
}

// FlushIfLarge flushes the tables whose buffers are full, so that a block can have any number of rows. Flushed
// rows are still rolled back if the transaction is not committed.
func (w *Writer) FlushIfLarge(ctx context.Context) error {
	for _, b := range w.buffers {
		if b.full {
			if err := w.write(ctx, b); err != nil {
				return err
			}
		}
	}
	return nil
}

// Flush writes the buffered rows.
func (w *Writer) Flush(ctx context.Context) error {
	for _, b := range w.buffers {
		if err := w.write(ctx, b); err != nil {
			return err
		}
	}
	w.buffers = nil
	return nil
}

// write empties a buffer into its table.
func (w *Writer) write(ctx context.Context, b *rowBuffer) (err error) {
	slices.Sort(b.keys)
	switch upsert := len(b.table.keys) > 0; {
	case w.s.d == &postgres && !upsert && len(b.keys) >= minCopyRows:
		err = w.copyInto(ctx, pgx.Identifier{b.table.name}, b)
	case w.s.d == &postgres && upsert && len(b.keys) >= minMergeRows:
		err = w.merge(ctx, b)
	default:
		err = w.insert(ctx, b)
	}
	if err != nil {
		return fmt.Errorf("write %d rows of %s: %w", len(b.keys), b.table.name, err)
	}
	w.uncheckedRows += len(b.keys)
	b.data = b.data[:0]
	b.keys = b.keys[:0]
	b.full = false
	return nil
}

// Commit is the index's only commit point: the rows of whole blocks and the cursor become visible atomically.
// After a crash before this point, the cursor is unchanged and the blocks are indexed again. The same holds if
// the power fails before the commit is synced (see Store.SyncTo).
func (w *Writer) Commit(ctx context.Context, height ledger.Height) error {
	if err := w.Flush(ctx); err != nil { // the first commit inserts the cursor's row
		return err
	}
	if err := w.Exec(ctx, "UPDATE progress SET height = ? WHERE id = 1", int64(height)); err != nil {
		return fmt.Errorf("update the last indexed height: %w", err)
	}
	if err := w.CommitAside(ctx); err != nil {
		return err
	}
	w.s.publish(height, true)
	return nil
}

// CommitAside commits without moving the cursor, for rows that are not derived from blocks.
func (w *Writer) CommitAside(ctx context.Context) error {
	if err := w.Flush(ctx); err != nil {
		return err
	}
	if err := w.analyzeGrown(ctx); err != nil {
		return err
	}
	if _, err := w.conn.ExecContext(ctx, "COMMIT"); err != nil {
		return fmt.Errorf("commit: %w", err)
	}
	w.open = false
	for t := range w.incoming {
		w.incoming[t] = false
	}
	return w.shorten(ctx)
}

// The `chunks` array lists how many rows an INSERT statement may have, largest first.
var chunks = [...]int{64, 8, 1}

// execShort is like Exec, for a statement that changes few rows and runs many times.
func (w *Writer) execShort(ctx context.Context, query string, args []any) error {
	if err := ctx.Err(); err != nil {
		return err
	}
	if w.s.d == &sqlite {
		ctx = context.WithoutCancel(ctx) // the driver would start a goroutine for each statement to watch the context
	}
	return w.Exec(ctx, query, args...)
}

func (w *Writer) insert(ctx context.Context, b *rowBuffer) error {
	t, rows := b.table, b.keys
	args := make([]any, 0, chunks[0]*len(t.columns))
	for _, size := range chunks {
		if len(rows) < size {
			continue
		}
		query := t.insertion(w.s.d, size)
		for ; len(rows) >= size; rows = rows[size:] {
			args = args[:0]
			for _, key := range rows[:size] {
				args = b.appendRow(args, key)
			}
			if err := w.execShort(ctx, query, args); err != nil {
				return err
			}
		}
	}
	return nil
}

// Table describes a table for Writer.Add.
type Table struct {
	name    string
	columns []string
	keys    []string // the conflict columns of an upsert; empty if rows must be new
}

// insertion returns the statement that inserts `size` rows.
func (t *Table) insertion(d *dialect, size int) string {
	row := "(" + Marks(len(t.columns)) + ")"
	return d.insert + " INTO " + t.name + " (" + t.columnList(d) + ") VALUES " + strings.TrimSuffix(strings.Repeat(row+", ", size), ", ") + t.onConflict()
}

func (t *Table) columnList(d *dialect) string {
	if t.name == "memos" {
		return d.memoColumn + ", words"
	}
	return strings.Join(t.columns, ", ")
}

// onConflict returns the table's ON CONFLICT clause, or "" if it has none.
func (t *Table) onConflict() string {
	if len(t.keys) == 0 {
		return ""
	}
	var sets []string
	for _, c := range t.columns[len(t.keys):] {
		value, existing := "excluded."+c, t.name+"."+c
		if counters[t] && strings.HasPrefix(c, "max_") {
			value = "CASE WHEN " + value + " > " + existing + " THEN " + value + " ELSE " + existing + " END"
		} else if counters[t] {
			value += " + " + existing
		}
		sets = append(sets, c+" = "+value)
	}
	out := " ON CONFLICT (" + strings.Join(t.keys, ", ") + ") DO "
	if len(sets) == 0 {
		return out + "NOTHING"
	}
	return out + "UPDATE SET " + strings.Join(sets, ", ")
}

// Name returns the table's name.
func (t *Table) Name() string { return t.name }

// Columns returns the table's columns in the order that Writer.Add expects.
func (t *Table) Columns() []string { return t.columns }

// DeleteMemos returns the statement that deletes the memos at or after a position.
func (w *Writer) DeleteMemos() string {
	return "DELETE FROM memos WHERE " + w.s.d.memoColumn + " >= ?"
}

// Reset commits a transaction that has emptied the index, including genesis.
func (w *Writer) Reset(ctx context.Context) error {
	if err := w.CommitAside(ctx); err != nil {
		return err
	}
	w.s.publish(0, false)
	return nil
}

// checkpointBytes is the size of the logged pages that triggers a checkpoint in SQLite. A checkpoint covers several
// commits, so it copies the pages that they share only once.
const checkpointBytes = 64_000 << 10

// setCheckpointSize converts checkpointBytes to pages, whose size differs between databases.
func (w *Writer) setCheckpointSize(ctx context.Context) error {
	var pageBytes int
	if err := w.conn.QueryRowContext(ctx, "PRAGMA page_size").Scan(&pageBytes); err != nil {
		return fmt.Errorf("read the page size: %w", err)
	}
	if _, err := w.conn.ExecContext(ctx, fmt.Sprintf("PRAGMA wal_autocheckpoint = %d", checkpointBytes/pageBytes)); err != nil {
		return fmt.Errorf("set the checkpoint size: %w", err)
	}
	return nil
}

// longLog is the size at which the writer truncates SQLite's write-ahead log.
const longLog = 256 << 20

// shorten truncates SQLite's write-ahead log once it is large. SQLite restarts the log
// automatically only when there are no readers, which may never happen on a busy explorer. Writer.shorten waits
// a few seconds for readers of the log. If the readers do not finish, it tries again after the log has grown by
// another longLog bytes.
func (w *Writer) shorten(ctx context.Context) error {
	if w.s.file == "" {
		return nil
	}
	log, err := w.s.sideFile("-wal")
	if err != nil {
		return nil // the database has been deleted
	}
	info, err := os.Stat(log)
	if err != nil || info.Size() < w.nextLog {
		return nil // the log is missing or small
	}
	var busy, frames, moved int
	if err := w.conn.QueryRowContext(ctx, "PRAGMA wal_checkpoint(TRUNCATE)").Scan(&busy, &frames, &moved); err != nil {
		return fmt.Errorf("truncate the write-ahead log: %w", err)
	}
	w.nextLog = w.longLog
	if busy != 0 {
		w.nextLog = info.Size() + w.longLog
	}
	return nil
}
