package store

import (
	"context"
	"fmt"
	"log/slog"
	"sync"
	"time"
)

const (
	lockPollInterval   = time.Second
	lockReportInterval = 30 * time.Second
)

// reportLockWaits logs the PostgreSQL sessions that block the migration, until stop is called. Any open transaction
// that has read a table can block it indefinitely. SQLite instead fails with "database is locked".
func (s *Store) reportLockWaits(ctx context.Context, logger *slog.Logger) (stop func(), err error) {
	if s.d != &postgres || logger == nil {
		return func() {}, nil
	}
	var pid int32
	if err := s.steps.QueryRowContext(ctx, "SELECT pg_backend_pid()").Scan(&pid); err != nil {
		return nil, fmt.Errorf("identify the migration's session: %w", err)
	}
	ctx, cancel := context.WithCancel(ctx)
	var watching sync.WaitGroup
	watching.Go(func() {
		for pause := lockPollInterval; ; {
			select {
			case <-ctx.Done():
				return
			case <-time.After(pause):
			}
			pause = lockReportInterval
			var blockers string
			switch err := s.QueryRow(ctx, "SELECT array_to_string(pg_blocking_pids(?), ',')", pid).Scan(&blockers); {
			case err != nil && ctx.Err() == nil:
				logger.Warn("cannot check whether the explorer's migration is waiting for a lock", "err", err)
			case blockers != "":
				logger.Warn("the explorer's migration is waiting for a lock: find these sessions in pg_stat_activity, "+
					"and let them finish or end them", "pids", blockers)
			default:
				pause = lockPollInterval
			}
		}
	})
	return func() { cancel(); watching.Wait() }, nil
}
