package index

import (
	"cmp"
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"math"
	"slices"
	"strings"

	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/explorer/store"
	"github.com/tallystick/tallystick/ledger"
)

// RollBack removes all blocks above height from a database, if there are any. No other writer may
// be active.
func RollBack(ctx context.Context, db *store.Store, height ledger.Height) error {
	w, err := db.Writer(ctx)
	if err != nil {
		return err
	}
	at, _, err := store.Cursor(ctx, w)
	if err == nil && at > height {
		err = rollBack(ctx, w, height)
	}
	return errors.Join(err, w.Close())
}

// rollBack removes all blocks above height in one transaction. It deletes their history rows and
// recomputes the current state from the remaining rows. It scans some tables in full.
func rollBack(ctx context.Context, w *store.Writer, height ledger.Height) error {
	if err := w.Begin(ctx); err != nil {
		return err
	}
	r := &rollback{w: w, ctx: ctx, height: int64(height), first: store.OwnAt(height + 1)}
	for _, step := range []func(){r.findChanged, r.restoreBalances, r.deleteRows, r.restoreRecords, r.restoreCounts, r.restoreStatistics} {
		if step(); r.err != nil {
			return fmt.Errorf("roll back to block %d: %w", height, r.err)
		}
	}
	return w.Commit(ctx, height)
}

// The `empty` function deletes all data derived from blocks.
func empty(ctx context.Context, w *store.Writer) error {
	if err := w.Begin(ctx); err != nil {
		return err
	}
	for t := range store.FromBlocks {
		if err := w.Exec(ctx, "DELETE FROM "+t.Name()); err != nil {
			return fmt.Errorf("empty %s: %w", t.Name(), err)
		}
	}
	return w.Reset(ctx)
}

type rollback struct {
	w      *store.Writer
	ctx    context.Context
	height int64          // the last block to keep
	first  store.Position // the first position to delete

	moved   []balanceID
	records []recordID
	since   int64 // time of the first deleted block, in seconds; -1 if none

	err error // the first error; later statements are skipped
}

func (r *rollback) exec(query string, args ...any) {
	if r.err == nil {
		if err := r.w.Exec(r.ctx, query, args...); err != nil {
			r.err = fmt.Errorf("%s: %w", query, err)
		}
	}
}

func (r *rollback) each(visit func(scan store.Scanner) error, query string, args ...any) {
	if r.err == nil {
		r.err = store.Each(r.ctx, r.w, visit, query, args...)
	}
}

// findChanged lists the balances and records that must be restored.
func (r *rollback) findChanged() {
	r.each(func(scan store.Scanner) error {
		var id balanceID
		err := scan(store.Bytes(id.account[:]), store.Bytes(id.asset[:]))
		r.moved = append(r.moved, id)
		return err
	}, "SELECT DISTINCT account, asset FROM entries WHERE position >= ?", int64(r.first))
	r.each(func(scan store.Scanner) error {
		var id recordID
		var key []byte
		err := scan(&id.kind, &key)
		id.key = string(key)
		r.records = append(r.records, id)
		return err
	}, "SELECT DISTINCT kind, key FROM versions WHERE height > ?", r.height)
	r.each(func(scan store.Scanner) error { return scan(&r.since) },
		"SELECT coalesce(min(time_ms), -1000) / 1000 FROM blocks WHERE height > ?", max(r.height, 0))
}

func (r *rollback) deleteRows() {
	for _, table := range []string{"transactions", "transaction_hashes", "subjects", "events", "movements", "entries", "supplies", "validator_keys"} {
		r.exec("DELETE FROM "+table+" WHERE position >= ?", int64(r.first))
	}
	r.exec(r.w.DeleteMemos(), int64(r.first))
	r.exec("DELETE FROM blocks WHERE height > ?", r.height)
	r.exec("DELETE FROM versions WHERE height > ?", r.height)
	r.exec("DELETE FROM validator_sets WHERE height >= ?", r.height)      // a set is written with the following block
	r.exec("DELETE FROM validator_periods WHERE detected >= ?", r.height) // votes are also in the following block
	r.exec("UPDATE validator_periods SET end_height = NULL, end_ms = NULL, end_clock = NULL, key_left = 0 WHERE end_height >= ?", r.height)
}

// restoreRecords resets each changed record to its latest remaining version.
func (r *rollback) restoreRecords() {
	for _, id := range r.records {
		value, err := newest(r.ctx, r.w, id)
		if err == nil && value != nil {
			err = putRecord(r.w, id.kind, []byte(id.key), value, false)
		} else if err == nil {
			r.deleteRecord(id)
		}
		if r.err = cmp.Or(r.err, err); r.err != nil {
			return
		}
	}
	r.err = r.w.Flush(r.ctx)
}

func (r *rollback) deleteRecord(id recordID) {
	key := []byte(id.key)
	switch id.kind {
	case store.KindAccount:
		r.exec("DELETE FROM accounts WHERE account = ?", key)
	case store.KindAsset:
		r.exec("DELETE FROM assets WHERE asset = ?", key)
		r.exec("DELETE FROM asset_counts WHERE asset = ?", key)
		r.exec("DELETE FROM trigrams WHERE kind = ? AND key = ?", int64(store.TrigramAsset), key)
	case store.KindHolder:
		r.exec("DELETE FROM holders WHERE asset = ? AND account = ?", key[:20], key[20:])
	case store.KindHold:
		r.exec("DELETE FROM holds WHERE hold = ?", key)
	case store.KindAllowance:
		r.exec("DELETE FROM allowances WHERE allowance = ?", key)
	case store.KindMember:
		r.exec("DELETE FROM members WHERE member = ?", key)
		r.exec("DELETE FROM trigrams WHERE kind = ? AND key = ?", int64(store.TrigramMember), key)
	case store.KindProposal:
		number := int64(binary.BigEndian.Uint64(key))
		r.exec("DELETE FROM proposals WHERE proposal = ?", number)
		r.exec("DELETE FROM proposal_words WHERE proposal = ?", number)
	}
}

// restoreBalances returns holdings and the ranking to the last remaining entries. It must run before the later
// entries are deleted.
func (r *rollback) restoreBalances() {
	const balancesPerWrite = 100_000 // bounds the memory of the ranker
	ranker := store.NewRanker(r.w, rankLimits)
	if r.err = ranker.Load(r.ctx); r.err != nil {
		return
	}
	for part := range slices.Chunk(r.moved, balancesPerWrite) {
		for _, id := range part {
			if r.err = r.restoreBalance(ranker, id); r.err != nil {
				return
			}
		}
		if r.err = ranker.Write(r.ctx); r.err != nil {
			return
		}
	}
}

func (r *rollback) restoreBalance(ranker *store.Ranker, id balanceID) error {
	current, _, err := lastEntry(r.ctx, r.w, id, math.MaxInt64)
	if err != nil {
		return err
	}
	past, existed, err := lastEntry(r.ctx, r.w, id, r.first)
	if err != nil {
		return err
	}
	ranker.Move(id.asset, id.account, current.written, past.written)
	switch {
	case !existed:
		return r.w.Exec(r.ctx, "DELETE FROM holdings WHERE asset = ? AND account = ?", id.asset[:], id.account[:])
	case past.IsZero() != current.IsZero():
		return r.w.Exec(r.ctx, "UPDATE holdings SET funded = ? WHERE asset = ? AND account = ?", flag(!past.IsZero()), id.asset[:], id.account[:])
	}
	return nil
}

func (r *rollback) restoreCounts() {
	for name, rows := range map[string]string{
		"accounts":  "accounts",
		"assets":    "assets",
		"members":   "members",
		"proposals": "proposals",
		"holds":     "holds WHERE status = 1",
	} {
		r.exec("UPDATE counts SET value = (SELECT count(*) FROM "+rows+") WHERE name = ?", name)
	}
	counted := map[crypto.Address]bool{}
	for _, id := range r.moved {
		if !counted[id.asset] {
			counted[id.asset] = true
			r.exec(
				"UPDATE asset_counts SET holders = (SELECT count(*) FROM holdings "+
					"WHERE asset = ? AND funded = 1), movements = (SELECT count(*) FROM movements WHERE asset = ?) + "+
					"(SELECT count(*) FROM supplies s WHERE s.asset = ? AND "+ // the conversions into the asset
					"s.asset <> (SELECT m.asset FROM movements m WHERE m.position = s.position AND m.n = s.n)) WHERE asset = ?",
				id.asset[:], id.asset[:], id.asset[:], id.asset[:])
		}
	}
}

// restoreStatistics recomputes the periods that contained the first deleted block.
func (r *rollback) restoreStatistics() {
	if r.since < 0 {
		return
	}
	for _, seconds := range periods {
		start := r.since - r.since%seconds
		r.exec("DELETE FROM statistics WHERE seconds = ? AND start >= ?", seconds, start)
		r.exec(
			"INSERT INTO statistics ("+strings.Join(store.Statistics.Columns(), ", ")+
				") SELECT CAST(? AS BIGINT), CAST(? AS BIGINT), count(*), sum(transactions), sum(refused), sum(transfers),"+
				" sum(size_bytes), max(size_bytes), sum(interval_ms), max(interval_ms) FROM blocks "+
				"WHERE height > 0 AND time_ms >= ? HAVING count(*) > 0",
			seconds, start, start*1000)
	}
}
