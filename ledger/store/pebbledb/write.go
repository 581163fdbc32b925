package pebbledb

import (
	"fmt"
	"sync"
	"sync/atomic"

	"github.com/cockroachdb/pebble"
)

// stalls predicts whether pebble can stall the next write. Pebble stalls a write only if the write needs a new
// memtable while too many memtables or too many tables in level 0 exist. Only a new memtable brings the database
// closer to those limits, so one check is valid until pebble creates the next memtable.
type stalls struct {
	options *pebble.Options
	writing sync.Mutex  // held during each write, so that no other write can invalidate a prediction
	clear   atomic.Bool // the database was within the limits after its newest memtable was created
}

// watchForStalls makes o report new memtables, each of which has a new write-ahead log.
func watchForStalls(o *pebble.Options) *stalls {
	s := &stalls{options: o}
	o.AddEventListener(pebble.EventListener{WALCreated: func(pebble.WALCreateInfo) { s.clear.Store(false) }})
	return s
}

// possible reports whether the next write can stall. The caller must hold s.writing.
func (s *stalls) possible(db *pebble.DB) bool {
	if !s.clear.Load() {
		m, o := db.Metrics(), s.options
		level0 := int(m.Levels[0].Sublevels) + int(m.MemTable.Count) // flushing a memtable can add a sublevel
		s.clear.Store(m.MemTable.Size < uint64(o.MemTableStopWritesThreshold)*o.MemTableSize && level0 < o.L0StopWritesThreshold)
	}
	return !s.clear.Load()
}

// write runs an operation that writes to pebble. If the database fails while the operation is stalled, write
// returns the failure and leaves the operation running, so its outcome is unknown. That needs a goroutine, which
// costs more than a small write does, so write calls the operation directly if it cannot stall.
func (d *DB) write(operation func() error) error {
	if d.stalls.writing.TryLock() {
		if !d.failure.failed() && !d.stalls.possible(d.pebble) {
			defer d.stalls.writing.Unlock()
			return d.run(operation)
		}
		d.stalls.writing.Unlock()
	}
	if d.failure.failed() {
		return d.failure.report()
	}
	done := make(chan error, 1)
	d.writes.Go(func() {
		d.stalls.writing.Lock()
		defer d.stalls.writing.Unlock()
		done <- d.run(operation)
	})
	select {
	case err := <-done:
		return err
	case <-d.failure.happened:
		return d.failure.report()
	}
}

// run calls an operation, and converts a panic to a failure. Pebble panics if it cannot create a log file.
func (d *DB) run(operation func() error) (err error) {
	defer func() {
		if r := recover(); r != nil {
			d.failure.set(fmt.Errorf("%v", r))
			err = d.failure.report()
		}
	}()
	return operation()
}
