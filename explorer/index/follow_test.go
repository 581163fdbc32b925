package index

import (
	"context"
	"testing"
	"testing/synctest"
	"time"

	"github.com/tallystick/tallystick/explorer"
	"github.com/tallystick/tallystick/explorer/explorertest"
	"github.com/tallystick/tallystick/internal/awake"
	"github.com/tallystick/tallystick/ledger"
)

// paced is a fake chain that produces blocks at the fixed interval `pace`. Its last block is empty if endsEmpty is set.
type paced struct {
	*finished
	start     time.Time
	endsEmpty bool
}

const pace = 300 * time.Millisecond

func (p paced) Height(context.Context) (ledger.Height, error) {
	return ledger.Height(min(int(time.Since(p.start)/pace), p.blocks)), nil
}

func (p paced) Block(ctx context.Context, h ledger.Height) (*explorer.Block, error) {
	b, err := p.finished.Block(ctx, h)
	if b != nil {
		awake.Sleep(ctx, time.Until(p.start.Add(time.Duration(h)*pace)))
	}
	if p.endsEmpty && int(h) == p.blocks {
		b.Txs, b.Results = nil, nil
	}
	return b, err
}

func TestIndexerDelaysDatabaseCommitsOnlyUnderHeavyLoad(t *testing.T) {
	for _, c := range []struct {
		name      string
		each      int
		endsEmpty bool
		age       time.Duration // the age of block 1 when indexing starts
		want      time.Duration // the expected delay until block 1 is committed
	}{
		{"light load", busyWork - 1, false, 0, pace},
		{"heavy load", busyWork, false, 0, pace + maxCommitDelay},
		{"a burst that ends", busyWork, true, 0, 2 * pace},
		{"a halted chain", busyWork, false, time.Hour, pace},
	} {
		t.Run(c.name, func(t *testing.T) {
			chain := newFinished(t, 10, 2*c.each, c.each)
			synctest.Test(t, func(t *testing.T) {
				first, err := chain.Block(t.Context(), 1)
				if err != nil {
					t.Fatal(err)
				}
				time.Sleep(time.Until(time.Unix(int64(first.Time), 0)) + c.age)
				db, start := explorertest.SQLite(t).Open(t), time.Now()
				run(t, db, paced{chain, start, c.endsEmpty}, 1, Options{})
				if got := time.Since(start); got != c.want {
					t.Errorf("block 1 was committed after %s, want %s", got, c.want)
				}
			})
		})
	}
}

// slowSource delays every block request by the duration `pace`.
type slowSource struct{ explorer.Source }

func (s slowSource) Block(ctx context.Context, h ledger.Height) (*explorer.Block, error) {
	awake.Sleep(ctx, pace)
	return s.Source.Block(ctx, h)
}

func TestBacklogOfBatchTransfersIsIndexedInOneCommit(t *testing.T) {
	const backlog = 8
	chain := newGrowing(t, backlog, busyWork/4)
	synctest.Test(t, func(t *testing.T) {
		db := explorertest.SQLite(t).Open(t)
		run(t, db, slowSource{chain}, 1, Options{})
		if height, _ := db.Height(); height != backlog {
			t.Errorf("block 1 was committed with the blocks up to %d, want %d", height, backlog)
		}
	})
}

func TestIndexerSplitsABacklogIntoSmallerCommitsIfDiskSpaceIsLow(t *testing.T) {
	const backlog, each = 8, busyWork
	for spareBlocks, commits := range map[uint64]int{3: 3, 100: 1} {
		chain := newFinished(t, 10, backlog*each, each)
		synctest.Test(t, func(t *testing.T) {
			db := explorertest.SQLite(t).Open(t)
			run(t, db, until{chain, 0}, 0, Options{})
			begun := 0
			run(t, db, slowSource{chain}, backlog, Options{SpareBytes: func() uint64 {
				begun++
				return spareBlocks * each * logBytesPerEvent
			}})
			if begun != commits {
				t.Errorf("with space for %d blocks, the backlog took %d commits, want %d", spareBlocks, begun, commits)
			}
		})
	}
}

func TestBacklogOfSingleTransfersIsIndexedInOneCommit(t *testing.T) {
	const backlog = 22
	chain := newFinished(t, 10, backlog*1000, 1000)
	synctest.Test(t, func(t *testing.T) {
		db := explorertest.SQLite(t).Open(t)
		run(t, db, until{chain, 0}, 0, Options{})
		run(t, db, slowSource{chain}, 1, Options{})
		if height, _ := db.Height(); height != backlog {
			t.Errorf("block 1 was committed with the blocks up to %d, want %d", height, backlog)
		}
	})
}
