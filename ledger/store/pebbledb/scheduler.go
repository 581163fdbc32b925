package pebbledb

import (
	"sync/atomic"

	"github.com/cockroachdb/pebble/v2"
)

// scheduler lets Pebble compact only once the database is open, and until it fails. By default, Pebble retries a
// failed compaction indefinitely, and leaves compactions running if opening fails.
type scheduler struct {
	pebble.CompactionScheduler
	pebble.DBForCompaction
	failure *failure
	started atomic.Bool
}

// newScheduler builds on the only scheduler that Pebble exports. Unlike the default, it does not poll ten times a
// second, but starts a waiting compaction when another one ends.
func newScheduler(f *failure) *scheduler {
	return &scheduler{CompactionScheduler: pebble.NewConcurrencyLimitSchedulerWithNoPeriodicGrantingForTest(), failure: f}
}

// start allows compactions.
func (s *scheduler) start() {
	s.started.Store(true)
	if granted, grant := s.TrySchedule(); granted {
		grant.Done() // passes the grant to any compaction that was refused earlier
	}
}

// Register implements pebble.CompactionScheduler.
func (s *scheduler) Register(goroutines int, db pebble.DBForCompaction) {
	s.DBForCompaction = db
	s.CompactionScheduler.Register(goroutines, s)
}

// GetAllowedWithoutPermission implements pebble.DBForCompaction, and returns the limit on concurrent compactions.
func (s *scheduler) GetAllowedWithoutPermission() int {
	if !s.started.Load() || s.failure.failed() {
		return 0
	}
	return s.DBForCompaction.GetAllowedWithoutPermission()
}
