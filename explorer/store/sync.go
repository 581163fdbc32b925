package store

import (
	"context"
	"errors"
	"fmt"
	"os"
	"time"

	"github.com/tallystick/tallystick/ledger"
)

// syncTimeout limits the wait for PostgreSQL, which may itself be waiting for a synchronous standby.
const syncTimeout = 30 * time.Second

// SyncTo makes the committed blocks durable, unless those up to the given height already are. It must be called before the
// blocks are deleted from their source, because a Writer's commits are not synced. It returns a height up to which the blocks
// are known to be durable, even after an error. That height is lower than requested if the database lacks the blocks.
func (s *Store) SyncTo(ctx context.Context, height ledger.Height) (durable ledger.Height, err error) {
	s.mu.Lock()
	durable, committed := s.synced, s.height
	s.mu.Unlock()
	if height <= durable {
		return durable, nil
	}
	if s.d == &postgres {
		committed, err = s.syncPostgres(ctx)
	} else {
		err = s.syncSQLite()
	}
	if err != nil {
		return durable, fmt.Errorf("sync explorer database %s: %w", s.name, err)
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	s.synced = min(committed, s.height) // the cursor may have moved back meanwhile
	return s.synced, nil
}

// syncSQLite syncs the write-ahead log, as a commit with synchronous=FULL would. That covers every commit, because SQLite syncs
// the database before it restarts the log. A checkpoint would have to wait for the readers.
//
// Closing a file releases the process's POSIX locks on it, but SQLite locks only the database and the -shm file.
func (s *Store) syncSQLite() error {
	path, err := s.sideFile("-wal")
	if err != nil {
		return err
	}
	log, err := os.OpenFile(path, os.O_WRONLY, 0)
	if err != nil {
		return err
	}
	return errors.Join(log.Sync(), log.Close())
}

// syncPostgres reads the cursor in a synchronous transaction, whose commit flushes all earlier ones. PostgreSQL flushes only if
// the transaction has written to the log, so it takes a row lock, of a kind that does not conflict with moving the cursor.
func (s *Store) syncPostgres(ctx context.Context) (height ledger.Height, err error) {
	ctx, cancel := context.WithTimeout(ctx, syncTimeout)
	defer cancel()
	tx, err := s.read.BeginTx(ctx, nil) // the Writer has the only write connection
	if err != nil {
		return 0, err
	}
	defer tx.Rollback()
	if _, err := tx.ExecContext(ctx, "SET LOCAL synchronous_commit = on"); err != nil {
		return 0, err
	}
	if err := tx.QueryRowContext(ctx, "SELECT height FROM progress WHERE id = 1 FOR KEY SHARE").Scan(&height); err != nil {
		return 0, err
	}
	return height, tx.Commit()
}
