package prune

import (
	"context"
	"errors"
	"log/slog"
	"strings"
	"testing"
	"time"

	sm "github.com/cometbft/cometbft/state"
	"github.com/cometbft/cometbft/types"

	"github.com/tallystick/tallystick/config"
	"github.com/tallystick/tallystick/ledger"
)

// prunableIndex is an index that prunes at once.
type prunableIndex struct{ indexAt }

func (x *prunableIndex) Prune(_ context.Context, upTo ledger.Height) error {
	x.indexAt = indexAt(upTo)
	return nil
}

// pruneAll prunes a chain of 1,000 blocks, which has a snapshot every 100 blocks and no expired headers.
func pruneAll(t *testing.T, o Options) {
	t.Helper()
	state := sm.State{LastBlockHeight: 1000, LastBlockTime: time.Unix(1000*3600, 0)}
	state.ConsensusParams.Evidence = types.EvidenceParams{MaxAgeNumBlocks: 1000, MaxAgeDuration: 1000 * time.Hour}
	o.States = &results{oneState: oneState{state: state}}
	o.Snapshots = func() []ledger.Height { return []ledger.Height{100, 200, 300, 400, 500, 600, 700, 800, 900, 1000} }
	for p, more := New(o), true; more; {
		var err error
		if more, err = p.Step(t.Context()); err != nil {
			t.Fatal(err)
		}
	}
}

func TestBlocksArePrunedOnlyOnceTheirReaderHasSyncedThem(t *testing.T) {
	const durable = 350 // before any sync
	for name, test := range map[string]struct {
		keep          config.Keep
		always, fails bool
		first, synced ledger.Height
	}{
		"the sync succeeds":                      {config.Keep{Blocks: 250}, true, false, 700, 700},
		"the sync fails":                         {config.Keep{Blocks: 250}, true, true, 300, durable},
		"the sync fails, and the reader may lag": {config.Keep{Blocks: 250}, false, true, 500, durable},
		"no sync is needed":                      {config.Keep{Blocks: 610}, true, false, 300, durable},
		"nothing is pruned":                      {config.Keep{}, true, false, 1, durable},
	} {
		synced, failures := ledger.Height(durable), 0
		reader := Reader{Above: 1000, Always: test.always, SyncTo: func(_ context.Context, height ledger.Height) (ledger.Height, error) {
			if test.fails && height > synced {
				failures++
				return synced, errors.New("disk fault")
			}
			synced = max(synced, height)
			return synced, nil
		}}
		var log strings.Builder
		blocks, index := &killed{base: 1}, &prunableIndex{}
		pruneAll(t, Options{
			Keep: test.keep, Blocks: blocks, Index: index, Log: slog.New(slog.NewTextHandler(&log, nil)),
			Readers: func() map[string]Reader { return map[string]Reader{"explorer": reader} },
		})
		if ledger.Height(blocks.base) != test.first || index.Base() > test.first || synced != test.synced {
			t.Errorf("%s: the blocks start at %d and the index at %d, and the reader has synced %d", name, blocks.base, index.Base(), synced)
		}
		if strings.Contains(log.String(), "disk fault") != test.fails || failures > 1 { // each failure can take half a minute
			t.Errorf("%s: %d syncs failed, and the log is %q", name, failures, &log)
		}
	}
}

// The daily warning is usually logged between two attempts.
func TestSyncErrorIsRepeatedUntilTheNextAttempt(t *testing.T) {
	fault := errors.New("disk fault")
	p, reader := New(Options{}), Reader{SyncTo: func(_ context.Context, height ledger.Height) (ledger.Height, error) {
		if height > 5 {
			return 5, fault
		}
		return 5, nil
	}}
	for range 2 {
		if durable, err := p.sync(t.Context(), reader, 9); durable != 5 || err != fault {
			t.Errorf("block %d is durable: %v", durable, err)
		}
	}
}

// Queries rely on the index's base to tell which blocks are retained, so it must catch up even if no more blocks may be pruned.
func TestIndexIsPrunedAgainIfAPowerCutUndidItsPruning(t *testing.T) {
	for _, keep := range []config.Keep{{}, {Blocks: 100}} {
		blocks, index := &killed{base: 308}, &prunableIndex{}
		pruneAll(t, Options{
			Keep: keep, Blocks: blocks, Index: index, Log: slog.New(slog.DiscardHandler),
			Readers: func() map[string]Reader { return map[string]Reader{"explorer": {Above: 307, Always: true}} },
		})
		if index.Base() != 308 || blocks.base != 308 {
			t.Errorf("keeping %+v: the index starts at %d, and the blocks at %d", keep, index.Base(), blocks.base)
		}
	}
}
