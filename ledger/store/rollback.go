package store

import (
	"errors"
	"fmt"
	"path/filepath"

	dbm "github.com/cosmos/cosmos-db"

	"github.com/tallystick/tallystick/internal/atomicfile"
	"github.com/tallystick/tallystick/ledger"
)

// Checkpoint copies the current state to dir while commits continue. If dir already exists, it must be empty.
func (s *Store) Checkpoint(dir string) error {
	if !s.inUse.TryRLock() {
		return s.history.Load().failed
	}
	defer s.inUse.RUnlock()
	db, can := s.db.(interface{ Checkpoint(dir string) error })
	if !can {
		return fmt.Errorf("store %s: its database %T does not support checkpoints", s.dir, s.db)
	}
	err := atomicfile.MkdirAll(dir, 0o700)
	if err == nil {
		err = db.Checkpoint(filepath.Join(dir, dbName+dbm.DBFileSuffix))
	}
	if err != nil {
		return fmt.Errorf("store %s: checkpoint: %w", s.dir, err)
	}
	return nil
}

// Rollback reverts the store in dir to a retained height. t is the block time of that height. The store must
// not be open. Rollback undoes each height in one synced batch and is idempotent, so it can be repeated after a
// crash. Open and Verify check the result against the root.
func Rollback(dir string, o Options, to ledger.Height, t ledger.UnixTime) error {
	unlock, err := Lock(dir)
	if err != nil {
		return err
	}
	db, err := o.withDefaults().openDB(dir)
	if err != nil {
		return errors.Join(fmt.Errorf("open store %s: %w", dir, err), unlock())
	}
	if err = rollBack(db, to, t); err != nil {
		err = fmt.Errorf("store %s: roll back to height %d: %w", dir, to, err)
	}
	return errors.Join(err, db.Close(), unlock())
}

func rollBack(db dbm.DB, to ledger.Height, t ledger.UnixTime) error {
	raw, err := db.Get([]byte{diskHead})
	if err != nil {
		return err
	}
	now, err := decodeHead(raw)
	if err != nil {
		return err
	}
	if to > now.height {
		return fmt.Errorf("%w: the newest is %d", ErrUnknownHeight, now.height)
	}
	for height := now.height; height > to; height-- {
		if err := undoHeight(db, height, t); err != nil {
			return err
		}
	}
	return nil
}

// undoHeight reverts the latest height. It writes t, the block time of the rollback's final height, to the head
// record. The recorded time is therefore wrong at each intermediate height.
func undoHeight(db dbm.DB, height ledger.Height, t ledger.UnixTime) error {
	root, err := db.Get(heightKey(diskRoot, height-1))
	if err == nil && root == nil {
		err = fmt.Errorf("%w: height %d is the oldest", ErrUnknownHeight, height)
	}
	if err != nil {
		return err
	}
	raw, err := db.Get(heightKey(diskUndo, height))
	if err == nil && raw == nil {
		err = errUndo
	}
	if err != nil {
		return err
	}
	changes, err := decodeUndo(raw)
	if err != nil {
		return err
	}
	batch := db.NewBatch()
	defer func() { _ = batch.Close() }() // already written, or abandoned
	for i := range changes.at {
		key, old := changes.entry(i)
		if err := setOrDelete(batch, tableKey(key), old); err != nil {
			return err
		}
	}
	before := head{height: height - 1, time: t, root: [32]byte(root)}
	err = errors.Join(batch.Delete(heightKey(diskUndo, height)), batch.Delete(heightKey(diskRoot, height)), batch.Set([]byte{diskHead}, before.encode()))
	if err != nil {
		return err
	}
	return batch.WriteSync()
}
