package pebbledb

import (
	"github.com/cockroachdb/pebble/v2"
	dbm "github.com/cosmos/cosmos-db"
)

// NewBatch starts an atomic set of writes.
func (d *DB) NewBatch() dbm.Batch { return &batch{engine(d).NewBatch(), d} }

// NewBatchWithSize is like NewBatch, but preallocates the given number of bytes.
func (d *DB) NewBatchWithSize(size int) dbm.Batch { return &batch{engine(d).NewBatchWithSize(size), d} }

// batch is a set of writes. Its `pebble` field is nil once the batch is written or closed.
type batch struct {
	pebble *pebble.Batch
	db     *DB
}

func (b *batch) Set(key, value []byte) error {
	switch {
	case len(key) == 0:
		return errKeyEmpty
	case value == nil:
		return errValueNil
	case b.pebble == nil:
		return errBatchClosed
	}
	return b.pebble.Set(key, value, nil)
}

func (b *batch) Delete(key []byte) error {
	if len(key) == 0 {
		return errKeyEmpty
	}
	if b.pebble == nil {
		return errBatchClosed
	}
	return b.pebble.Delete(key, nil)
}

func (b *batch) Write() error { return b.commit(pebble.NoSync) }

func (b *batch) WriteSync() error { return b.commit(pebble.Sync) }

func (b *batch) commit(o *pebble.WriteOptions) error {
	if b.pebble == nil {
		return errBatchClosed
	}
	if o.Sync && b.db.deferral.on.Load() {
		o = pebble.NoSync
		defer b.db.deferral.owed.Store(true) // after the write, because a sync that starts earlier may miss it
	}
	writes := b.pebble
	b.pebble = nil // a stalled commit outlives this call, so Close must not recycle the batch
	return b.db.write(func() error {
		if err := writes.Commit(o); err != nil {
			return err
		}
		return writes.Close()
	})
}

// Close releases the batch. It is idempotent.
func (b *batch) Close() error {
	if b.pebble == nil {
		return nil
	}
	err := b.pebble.Close()
	b.pebble = nil
	return err
}

func (b *batch) GetByteSize() (int, error) {
	if b.pebble == nil {
		return 0, errBatchClosed
	}
	return b.pebble.Len(), nil
}
