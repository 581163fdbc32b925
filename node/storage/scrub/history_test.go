//go:build long

package scrub

import (
	"context"
	"math/rand/v2"
	"os"
	"strings"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	cometdb "github.com/cometbft/cometbft-db"
	sm "github.com/cometbft/cometbft/state"
	cometstore "github.com/cometbft/cometbft/store"
	"github.com/cometbft/cometbft/types"
	"github.com/prometheus/client_golang/prometheus"

	"github.com/tallystick/tallystick/node/storage/chainproof/chaintest"
	"github.com/tallystick/tallystick/node/storage/datadir"
)

const lastHeight = 24

// history is a chain with faulty blocks, whose validators change at height 6 and after its last block.
type history struct {
	data   *datadir.Dir
	chain  *chaintest.Chain
	blocks *cometstore.BlockStore
	dbs    map[string]cometdb.DB
	onRead func() error // optional
}

type observedDB struct {
	cometdb.DB
	h *history
}

func (d observedDB) Get(key []byte) ([]byte, error) {
	if d.h.onRead != nil {
		if err := d.h.onRead(); err != nil {
			return nil, err
		}
	}
	return d.DB.Get(key)
}

func newHistory(t *testing.T) *history {
	c := chaintest.NewFaulty(t, rand.New(rand.NewPCG(1, 1)), lastHeight, map[int64]int64{4: 7, lastHeight: 9},
		map[int64]chaintest.Fault{12: {Padded: true}, 14: {LastCommit: func(c *types.Commit) { c.Round++ }}})
	h := &history{data: withDamaged(t), chain: c, dbs: map[string]cometdb.DB{blockDB: cometdb.NewMemDB(), stateDB: c.States}}
	h.blocks = cometstore.NewBlockStore(observedDB{h.dbs[blockDB], h})
	for height := int64(1); height <= lastHeight; height++ {
		block := c.LoadBlock(height)
		h.blocks.SaveBlock(block, chaintest.Fault{Padded: height == 12}.Apply(t, block), c.LoadSeenCommit(height))
	}
	// Release 0.6.0 has almost finished a pass.
	must(t, os.MkdirAll(h.data.Home.DataDir(), 0o700), os.WriteFile(h.data.Home.ScrubFile(), []byte(`{"after":"z","damaged":{}}`), 0o600))
	return h
}

func (h *history) run(t *testing.T, d time.Duration) State {
	synctest.Test(t, func(t *testing.T) {
		ctx, cancel := context.WithTimeout(t.Context(), d)
		defer cancel()
		New(h.data, h.blocks, observedDB{h.dbs[stateDB], h}, prometheus.NewRegistry()).Run(ctx)
	})
	return Load(h.data.Home)
}

func (h *history) passes(t *testing.T) {
	t.Helper()
	if got := h.run(t, time.Minute); !got.History.Done || len(got.Damaged) > 0 {
		t.Fatalf("got %+v, want an intact history", got)
	}
}

// prune keeps no headers for evidence.
func (h *history) prune(t *testing.T, base int64) {
	state := h.chain.After[lastHeight]
	state.ConsensusParams.Evidence = types.EvidenceParams{}
	_, _, err := h.blocks.PruneBlocks(base, state)
	must(t, err, h.chain.PruneStates(1, base, base))
}

func TestLostRecordsAreReportedUntilRepaired(t *testing.T) {
	for _, c := range []struct{ database, key, replacement, want string }{
		{blockDB, "H:1", "", "block 1:"},
		{blockDB, "H:9", "H:8", "block 9:"},
		{blockDB, "P:24:0", "", "block 24:"},
		{blockDB, "P:9:0", "P:8:0", "block 9:"},
		{blockDB, "P:9:0", "H:9", "block 9:"},
		{blockDB, "C:23", "", "block 23:"},
		{blockDB, "C:9", "C:8", "block 9:"},
		{stateDB, "validatorsKey:6", "", "block 6:"},
		{stateDB, "validatorsKey:9", "", "block 9:"},
		{stateDB, "validatorsKey:9", "validatorsKey:2", "block 9:"},
	} {
		h := newHistory(t)
		db, key := h.dbs[c.database], []byte(c.key)
		intact, err := db.Get(key)
		must(t, err, db.Delete(key))
		if c.replacement != "" {
			value, err := db.Get([]byte(c.replacement))
			must(t, err, db.Set(key, value))
		}
		for range 2 {
			if got := h.run(t, time.Minute); got.History.Done || len(got.Damaged) != 1 || !strings.HasPrefix(got.Damaged[c.database], c.want) {
				t.Errorf("%+v: got %+v", c, got)
			}
		}
		must(t, db.Set(key, intact))
		h.blocks = cometstore.NewBlockStore(h.dbs[blockDB]) // without cached commits
		h.passes(t)
	}
}

func TestPruningOrALackOfDescriptorsAtAnyReadIsNotDamage(t *testing.T) {
	for read := range 18 { // the first three heights
		for _, base := range []int64{0, 2, 10} {
			h, left := newHistory(t), read
			h.onRead = func() error {
				if left--; left != -1 {
					return nil
				}
				if base == 0 {
					return syscall.EMFILE
				}
				h.prune(t, base)
				return nil
			}
			if got := h.run(t, time.Minute); len(got.Damaged) > 0 || got.History.Done != (base > 0) {
				t.Fatalf("read %d, base %d: got %+v", read, base, got)
			}
			h.passes(t)
		}
	}
}

func TestRolledBackHistoryIsIntact(t *testing.T) {
	h := newHistory(t)
	_, _, err := sm.Rollback(h.blocks, h.chain.Store, false)
	must(t, err)
	h.passes(t)
}

func TestHistoryCheckIsPacedResumesAndRepeatsAfterARestore(t *testing.T) {
	h := newHistory(t)
	if got := h.run(t, time.Millisecond); got.History.Done || got.History.Height < 3 || len(got.Damaged) > 0 {
		t.Fatalf("got %+v, want an unfinished check", got)
	}
	must(t, h.dbs[blockDB].Delete([]byte("P:2:0")))
	h.passes(t)
	_, err := datadir.ResetStaging(h.data.Home)
	must(t, err, datadir.MarkReady(h.data.Home), datadir.FinishRestore(h.data.Home))
	if got := h.run(t, time.Minute); got.Damaged[blockDB] == "" {
		t.Fatalf("after a restore, got %+v", got)
	}
	h.prune(t, 3)
	h.passes(t)
}
