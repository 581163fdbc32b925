package app

import (
	"errors"
	"sync/atomic"

	"github.com/tallystick/tallystick/ledger"
)

var (
	errClosed    = errors.New("application is closed")
	errCancelled = errors.New("execution is cancelled")
)

// stoppableReader fails once stop is set, which cancels an execution.
type stoppableReader struct {
	below ledger.Reader
	stop  *atomic.Bool
}

// Get implements ledger.Reader.
func (r stoppableReader) Get(key []byte) ([]byte, error) {
	if r.stop.Load() {
		return nil, errCancelled
	}
	return r.below.Get(key)
}

// Scan implements ledger.Reader.
func (r stoppableReader) Scan(prefix, after []byte, visit func(key, value []byte) bool) error {
	err := r.below.Scan(prefix, after, func(key, value []byte) bool { return !r.stop.Load() && visit(key, value) })
	if err == nil && r.stop.Load() {
		err = errCancelled
	}
	return err
}
