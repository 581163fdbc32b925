package chaindb

import (
	"math/rand/v2"
	"os"
	"testing"

	sm "github.com/cometbft/cometbft/state"
	"github.com/cometbft/cometbft/types"

	"github.com/tallystick/tallystick/node/storage/chainproof/chaintest"
)

// afterKill returns the chain that a killed process would leave in dir. Pebble keeps small writes in memory until they are
// synced, unless its log's writer happens to be awake.
func afterKill(t *testing.T, dir string) Chain {
	t.Helper()
	dbs := &Databases{Dir: t.TempDir(), ReadOnly: true}
	must(t, os.CopyFS(dbs.Dir, os.DirFS(dir)))
	t.Cleanup(func() { must(t, dbs.Close()) })
	c, err := dbs.Chain()
	must(t, err)
	return c
}

func TestOnlyTheWritesOfEachBlockAreDeferred(t *testing.T) {
	const attempts = 20
	source, dbs := chaintest.NewPlanned(t, rand.New(rand.NewPCG(1, 1)), attempts+8, map[int64]int64{}), &Databases{Dir: t.TempDir()}
	defer dbs.Close()
	c, err := dbs.Chain()
	must(t, err)
	must(t, c.States.Save(source.After[0]))
	execute := func() {
		h := c.Height() + 1
		block := source.LoadBlock(h)
		parts, err := block.MakePartSet(types.BlockPartSizeBytes)
		must(t, err)
		c.SaveBlock(block, parts, source.LoadSeenCommit(h))
		must(t, c.States.SaveFinalizeBlockResponse(h, resultsAt(h)))
		must(t, c.States.Save(source.After[h]))
	}
	wantDurable := func(after string) {
		t.Helper()
		left := afterKill(t, dbs.Dir)
		state, err := left.States.Load()
		must(t, err)
		if left.Height() != c.Height() || state.LastBlockHeight != c.Height() {
			t.Errorf("after %s, %d blocks and the state of block %d are durable, want %d", after, left.Height(), state.LastBlockHeight, c.Height())
		}
		if _, err := left.States.LoadLastFinalizeBlockResponse(c.Height()); err != nil {
			t.Errorf("after %s: %v", after, err)
		}
	}
	execute()
	c.DeferSyncs()
	// A deferred write can reach the disk early. But if any of a block's three writes were synced, no block could be lost.
	for execute(); afterKill(t, dbs.Dir).Height() == c.Height(); execute() {
		if c.Height() > attempts {
			t.Fatal("no block's writes were deferred")
		}
	}
	_, _, err = c.PruneBlocks(2, source.After[c.Height()])
	must(t, err)
	if durable := afterKill(t, dbs.Dir).Height(); durable != c.Height() {
		t.Errorf("after pruning blocks, %d blocks are durable, want %d", durable, c.Height())
	}
	execute()
	must(t, c.States.PruneStates(1, 2, 1))
	wantDurable("pruning states")
	execute()
	must(t, SaveHeaders(c.BlockDB, c.StateDB, []*types.LightBlock{{SignedHeader: LoadSignedHeader(source, 1), ValidatorSet: source.Founders}}))
	wantDurable("saving headers")
	execute()
	must(t, c.ResumeSyncs())
	wantDurable("the batch")
	execute()
	wantDurable("a later block")
}

func TestOnlyAGapThatABatchCanLeaveCountsAsInterrupted(t *testing.T) {
	state := chaintest.NewPlanned(t, rand.New(rand.NewPCG(1, 1)), 1, map[int64]int64{}).After[1]
	for gap, want := range map[int64]bool{0: false, 1: false, 2: true, BatchBlocks: true, BatchBlocks + 1: false} {
		c := Chain{}.UpTo(func() int64 { return 1 + gap })
		if got := c.InterruptedBatch(state, 2); got != want {
			t.Errorf("a gap of %d: got %t", gap, got)
		}
		if c.InterruptedBatch(sm.State{}, 0) || c.InterruptedBatch(state, 3) {
			t.Errorf("a gap of %d counts as interrupted without a state, or with the ledger two blocks ahead of the state", gap)
		}
	}
}
