package store

import (
	"errors"
	"fmt"

	"github.com/tallystick/tallystick/ledger"
)

// restoreBatchBytes is the approximate size of the batches that Restore writes.
const restoreBatchBytes = 1 << 20

// Restore creates a store at height h in dir. If dir already exists, it must be empty. The `fill` callback must
// pass each key and value to its `set` argument, which may retain them. Open and Verify check the restored
// state against the given root. If Restore is interrupted, the directory is unusable and must be removed.
func Restore(dir string, o Options, h ledger.Height, t ledger.UnixTime, root [32]byte, fill func(set func(key, value []byte) error) error) error {
	s, err := Open(dir, o)
	if err != nil {
		return err
	}
	if s.Height() != 0 {
		return errors.Join(fmt.Errorf("store %s: it already contains a state at height %d", dir, s.Height()), s.Close())
	}
	return errors.Join(s.restore(head{height: h, time: t, root: root}, fill), s.Close())
}

func (s *Store) restore(to head, fill func(set func(key, value []byte) error) error) error {
	batch, bytes := s.db.NewBatch(), 0
	defer func() { _ = batch.Close() }() // already written, or abandoned
	err := fill(func(key, value []byte) error {
		if bytes += len(key) + len(value); bytes > restoreBatchBytes {
			if err := errors.Join(batch.Write(), batch.Close()); err != nil {
				return err
			}
			batch, bytes = s.db.NewBatch(), 0
		}
		return batch.Set(tableKey(key), value)
	})
	if err != nil {
		return fmt.Errorf("store %s: restore height %d: %w", s.dir, to.height, err)
	}
	// Write the head record last, so that an incomplete restore cannot be opened.
	err = errors.Join(
		batch.Set(heightKey(diskUndo, to.height), []byte{}), // never read: there are no earlier heights
		batch.Set(heightKey(diskRoot, to.height), to.root[:]),
		batch.Set([]byte{diskHead}, to.encode()))
	if err == nil {
		err = batch.WriteSync()
	}
	if err != nil {
		return fmt.Errorf("store %s: restore height %d: %w", s.dir, to.height, err)
	}
	return nil
}
