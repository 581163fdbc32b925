package index

import (
	"errors"
	"fmt"
	"path/filepath"

	dbm "github.com/cosmos/cosmos-db"

	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/ledger/store/pebbledb"
)

// Checkpoint copies the index to dir, which must be empty or absent. It is safe to call during Run.
func (x *Index) Checkpoint(dir string) error {
	db, ok := x.db.(*pebbledb.DB)
	if !ok {
		return fmt.Errorf("receipt index: its database %T does not support checkpoints", x.db)
	}
	if err := db.Checkpoint(filepath.Join(dir, databaseName+dbm.DBFileSuffix)); err != nil {
		return fmt.Errorf("receipt index: checkpoint: %w", err)
	}
	return nil
}

// Doubt marks the index in dir, so that the next call to Open checks for missing database keys.
func Doubt(dir string) error {
	_, err := markUnchecked(dir)
	return err
}

// Undo rolls back b, which must be the block at Height, so that it can be indexed again with different results.
// The Run method must not be active.
//
// To find the keys to delete, Undo indexes the block again on the previous state.
//
// If b spent the nonce of a transaction that an earlier block included without spending it, b has overwritten that
// transaction's place, and only a search of the history could restore it. Undo deletes the place instead. That is safe
// because b is always indexed again with the same transactions, which records their places whatever their results are.
func (x *Index) Undo(b *ledger.ExecutedBlock) error {
	if b.Height != x.Height() || b.Height <= x.Base() {
		return fmt.Errorf("receipt index: it is at block %d and cannot roll back block %d", x.Height(), b.Height)
	}
	before := b.Height - 1
	x.writes.reset()
	x.current = newCurrentState(x.db)
	x.current.height = before
	w := &writer{writes: &x.writes, height: b.Height, state: x.current.begin(nil), db: x.db}
	w.block(b)
	w.flush()
	if w.err != nil {
		return fmt.Errorf("receipt index: roll back block %d: %w", b.Height, w.err)
	}
	for _, s := range spaces {
		x.counts[s.letter] -= w.counts[s.letter]
	}
	x.unspent -= min(w.unspent, x.unspent)
	batch := x.db.NewBatch()
	defer batch.Close()
	supplement, err := x.supplementWithout(batch, b.Height, b.Height, min(x.supplement.Height, before))
	if err != nil {
		return fmt.Errorf("receipt index: roll back block %d: %w", b.Height, err)
	}
	err = x.writes.deleteFrom(batch)
	x.writes.reset()
	w.put(keyMeta, &metaRecord{formatVersion, x.net.Hash, uint64(before), x.counts.list(), x.unspent, x.base.Load()})
	if err = errors.Join(err, w.err, x.writes.into(batch)); err == nil {
		err = batch.WriteSync()
	}
	if err != nil {
		return fmt.Errorf("receipt index: roll back block %d: %w", b.Height, err)
	}
	x.current, x.supplement = newCurrentState(x.db), supplement
	x.height.Store(uint64(before))
	return nil
}
