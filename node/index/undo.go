package index

import (
	"errors"
	"fmt"
	"path/filepath"

	dbm "github.com/cosmos/cosmos-db"

	"github.com/tallystick/tallystick/ledger"
)

// Checkpoint makes the directory dir, which must be empty or absent, an index with what this
// one has now, while Run goes on.
func (x *Index) Checkpoint(dir string) error {
	db, can := x.db.(interface{ Checkpoint(dir string) error })
	if !can {
		return fmt.Errorf("receipt index: its database %T makes no checkpoints", x.db)
	}
	if err := db.Checkpoint(filepath.Join(dir, databaseName+dbm.DBFileSuffix)); err != nil {
		return fmt.Errorf("receipt index: checkpoint: %w", err)
	}
	return nil
}

// Doubt makes the next Open of the index in dir check for missing keys. Call it if the database
// has dropped tables.
func Doubt(dir string) error {
	_, err := markUnchecked(dir)
	return err
}

// Undo takes back b, which is the block at Height, so that it can be indexed again with other
// results. Run must not be running.
//
// What a block wrote are the keys that it would write again over the state before it.
func (x *Index) Undo(b *ledger.ExecutedBlock) error {
	if b.Height != x.Height() || b.Height <= x.Base() {
		return fmt.Errorf("receipt index: it is at block %d and cannot take back block %d", x.Height(), b.Height)
	}
	if x.unspent > 0 { // a block may then have replaced what an earlier one wrote
		return fmt.Errorf("receipt index: it cannot take a block back; delete %s, and it is made anew from the blocks", x.dir)
	}
	before := b.Height - 1
	x.writes.reset()
	x.current = newCurrentState(x.db)
	x.current.height = before
	w := &writer{writes: &x.writes, height: b.Height, state: x.current.begin(), db: x.db}
	w.block(b)
	w.flush()
	if w.err != nil {
		return fmt.Errorf("receipt index: take back block %d: %w", b.Height, w.err)
	}
	for _, s := range spaces {
		x.counts[s.letter] -= w.counts[s.letter]
	}
	batch := x.db.NewBatch()
	defer batch.Close()
	err := x.writes.deleteFrom(batch)
	x.writes.reset()
	w.put(keyMeta, &metaRecord{formatVersion, x.net.Hash, uint64(before), x.counts.list(), 0, x.base.Load()})
	if err = errors.Join(err, w.err, x.writes.into(batch)); err == nil {
		err = batch.WriteSync()
	}
	if err != nil {
		return fmt.Errorf("receipt index: take back block %d: %w", b.Height, err)
	}
	x.current = newCurrentState(x.db)
	x.height.Store(uint64(before))
	return nil
}
