package prune

import (
	"cmp"
	"context"
	"errors"
	"log/slog"
	"math/rand/v2"
	"strings"
	"testing"
	"time"

	cometdb "github.com/cometbft/cometbft-db"
	cmtstate "github.com/cometbft/cometbft/proto/tendermint/state"
	sm "github.com/cometbft/cometbft/state"
	"github.com/cometbft/cometbft/types"

	"github.com/tallystick/tallystick/config"
	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/node/storage/chainproof/chaintest"
)

// hourly is a chain with a block each hour.
type hourly struct {
	sm.BlockStore
	base int64
}

func (c hourly) Base() int64 { return c.base }

func (c hourly) LoadBlockMeta(height int64) *types.BlockMeta {
	return &types.BlockMeta{Header: types.Header{Height: height, Time: time.Unix(height*3600, 0)}}
}

// The pruner keeps blocks from a snapshot's height on. It picks the latest snapshot that keeps every block needed by the
// retention setting, the block readers and the archive.
func TestPruningStopsAtTheLatestSnapshotThatKeepsAllNeededBlocks(t *testing.T) {
	const top = 1000
	for name, test := range map[string]struct {
		keep    config.Keep
		first   int64
		readers map[string]Reader
		want    ledger.Height // expected first retained height, if blocks up to 950 are archived
		newest  ledger.Height // height of the newest snapshot; 0 for the last block
	}{
		"a number of blocks":                {config.Keep{Blocks: 200}, 1, nil, 800, 0},
		"a few more":                        {config.Keep{Blocks: 201}, 1, nil, 700, 0},
		"a time":                            {config.Keep{Period: 300 * time.Hour}, 1, nil, 600, 0},
		"a time, with some blocks removed":  {config.Keep{Period: 300*time.Hour + time.Second}, 450, nil, 600, 0},
		"more than there is":                {config.Keep{Period: 2000 * time.Hour}, 1, nil, 0, 0},
		"less than the next snapshot needs": {config.Keep{Blocks: 1}, 1, nil, 900, 0},
		"a reader that is behind": {
			config.Keep{Blocks: 200},
			1,
			map[string]Reader{"webhook": {Above: 650}, "explorer": {Above: 990, Always: true}},
			600,
			0,
		},
		"a reader that has never come":          {config.Keep{Blocks: 200}, 1, map[string]Reader{"webhook": {}}, 600, 0},
		"a reader that has been away for weeks": {config.Keep{Period: 100 * time.Hour}, 1, map[string]Reader{"webhook": {Above: 10}}, 700, 0},
		"a reader that must have every block":   {config.Keep{Period: 100 * time.Hour}, 1, map[string]Reader{"explorer": {Above: 310, Always: true}}, 300, 0},
		"less than newcomers need":              {config.Keep{Blocks: 1}, 1, nil, 800, 900},
	} {
		p := New(Options{
			Keep: test.keep, Blocks: hourly{base: test.first}, Headers: 50, Log: slog.New(slog.DiscardHandler),
			Archive: &archived{sealed: 950},
			Readers: func() map[string]Reader { return test.readers },
			Snapshots: func() (heights []ledger.Height) {
				for h := ledger.Height(100); h <= cmp.Or(test.newest, top); h += 100 {
					heights = append(heights, h)
				}
				return heights
			},
		})
		if got := p.base(t.Context(), &sm.State{LastBlockHeight: top, LastBlockTime: time.Unix(top*3600, 0)}); got != test.want {
			t.Errorf("%s: the blocks may begin at %d, and not at %d", name, got, test.want)
		}
		p.Archive = &archived{sealed: 250}
		if got := p.base(t.Context(), &sm.State{LastBlockHeight: top, LastBlockTime: time.Unix(top*3600, 0)}); got != min(test.want, 200) {
			t.Errorf("%s, with an archive of 250 blocks: the blocks may begin at %d", name, got)
		}
	}
}

func TestOnlyKnownLagIsLoggedAndNoWarningHidesAnother(t *testing.T) {
	var log strings.Builder
	var reader Reader
	p := New(Options{
		Keep: config.Keep{Blocks: 200}, Blocks: hourly{base: 1}, Log: slog.New(slog.NewTextHandler(&log, nil)),
		Readers:   func() map[string]Reader { return map[string]Reader{"explorer": reader} },
		Snapshots: func() []ledger.Height { return []ledger.Height{100, 500, 700, 900} },
	})
	for _, step := range []struct {
		reader  Reader
		base    ledger.Height
		warning string
	}{
		{Reader{Starting: true, Always: true}, 0, ""},
		{Reader{Starting: true}, 0, ""},
		{Reader{Above: 750}, 700, "pruning is delayed"},
		{Reader{Above: 750}, 700, ""},
		{Reader{Above: 150}, 500, "still needs"},
	} {
		log.Reset()
		reader = step.reader
		base := p.base(t.Context(), &sm.State{LastBlockHeight: 1000})
		if got := log.String(); base != step.base || !strings.Contains(got, step.warning) || step.warning == "" && got != "" {
			t.Errorf("%+v: the blocks may begin at %d, and the log has %q", reader, base, got)
		}
	}

	log.Reset()
	clear(p.warned)
	reader, p.began = Reader{Starting: true}, p.began.Add(-startGrace)
	if base := p.base(t.Context(), &sm.State{LastBlockHeight: 1000}); base != 500 || !strings.Contains(log.String(), "still needs") {
		t.Errorf("with a reader that never starts, the blocks may begin at %d, and the log has %q", base, log.String())
	}
}

// leftovers is a chain with headers from height 50 and blocks from height 200.
type leftovers struct {
	hourly
	t *testing.T
}

func (c leftovers) LoadBlockMeta(height int64) *types.BlockMeta {
	if height < 50 {
		return nil
	}
	return c.hourly.LoadBlockMeta(height)
}

func (c leftovers) PruneBlocks(int64, sm.State) (uint64, int64, error) {
	c.t.Error("blocks are removed, and headers stay that nobody needs")
	return 0, 0, errors.New("unexpected")
}

type oneState struct {
	sm.Store
	state sm.State
}

func (s oneState) Load() (sm.State, error) { return s.state, nil }

type indexAt ledger.Height

func (x indexAt) Base() ledger.Height                      { return ledger.Height(x) }
func (indexAt) Prune(context.Context, ledger.Height) error { return nil }
func (indexAt) SyncTo(ledger.Height) error                 { return nil }

// Headers outlive their blocks so that double-signing evidence can be verified. Expired headers must be pruned before more
// blocks are. Otherwise a gap in the headers would hide the oldest ones from the pruner.
func TestOldHeadersArePrunedBeforeBlocks(t *testing.T) {
	blocks, states := cometdb.NewMemDB(), cometdb.NewMemDB()
	info, err := (&cmtstate.ValidatorsInfo{LastHeightChanged: 1}).Marshal()
	if err := errors.Join(err, states.Set([]byte("validatorsKey:150"), info), blocks.Set([]byte("H:50"), []byte("header"))); err != nil {
		t.Fatal(err)
	}
	state := sm.State{LastBlockHeight: 1000, LastBlockTime: time.Unix(1000*3600, 0)}
	state.ConsensusParams.Evidence = types.EvidenceParams{MaxAgeNumBlocks: 100, MaxAgeDuration: 100 * time.Hour}
	p := New(Options{
		Keep: config.Keep{Blocks: 100}, Blocks: leftovers{hourly{base: 200}, t}, States: oneState{state: state}, BlockDB: blocks, StateDB: states,
		Index: indexAt(500), Readers: func() map[string]Reader { return nil }, Snapshots: func() []ledger.Height { return nil },
	})
	if more, err := p.Step(t.Context()); !more || err != nil {
		t.Errorf("more %v, %v", more, err)
	}
	if left, err := blocks.Has([]byte("H:50")); left || err != nil {
		t.Errorf("the header is left: %v, %v", left, err)
	}
}

// killed is a fake block store whose blocks start at base. Tests use it to simulate a crash after the block store was
// pruned, but before the state store was.
type killed struct {
	hourly
	base int64
}

func (c *killed) Base() int64 { return c.base }

func (c *killed) PruneBlocks(to int64, _ sm.State) (uint64, int64, error) {
	pruned := uint64(to - c.base)
	c.base = to
	return pruned, to, nil
}

type results struct {
	oneState
	left map[int64]bool
	fail error // returned once
}

func (s *results) PruneStates(from, to, _ int64) error {
	if err := s.fail; err != nil {
		s.fail = nil
		return err
	}
	for h := from; h < to; h++ {
		delete(s.left, h)
	}
	return nil
}

// If a crash or an error leaves the execution results of pruned blocks in the state store, a later pruning step removes
// them.
func TestBlockResultsLeftByAnInterruptedPruningAreDeletedLater(t *testing.T) {
	states := &results{oneState{state: sm.State{LastBlockHeight: 1000, LastBlockTime: time.Unix(1000*3600, 0)}}, map[int64]bool{}, nil}
	states.state.ConsensusParams.Evidence = types.EvidenceParams{MaxAgeNumBlocks: 1000, MaxAgeDuration: 1000 * time.Hour}
	for h := int64(201); h <= 1000; h++ {
		states.left[h] = true
	}
	p := New(Options{
		Keep: config.Keep{Blocks: 100}, Blocks: &killed{base: 301}, States: states, Index: indexAt(700),
		Readers: func() map[string]Reader { return nil }, Snapshots: func() []ledger.Height { return []ledger.Height{700, 1000} },
	})
	for more, step := true, 0; more; step++ {
		var err error
		if step == 2 {
			states.fail = errors.New("disk")
		}
		if more, err = p.Step(t.Context()); (err != nil) != (step == 2) {
			t.Fatal(err)
		}
	}
	for h := range states.left {
		if h < 700 {
			t.Errorf("the results of block %d are left", h)
		}
	}
}

// unsyncedIndex is an index that is durable up to a height, and cannot be synced further.
type unsyncedIndex struct {
	indexAt
	durable ledger.Height
}

func (x unsyncedIndex) SyncTo(height ledger.Height) error {
	if height > x.durable {
		return errors.New("disk")
	}
	return nil
}

// A node cannot start if a power cut leaves its index behind the oldest block.
func TestBlocksArePrunedOnlyOnceTheIndexHasSyncedThem(t *testing.T) {
	states := &results{oneState{state: sm.State{LastBlockHeight: 1000, LastBlockTime: time.Unix(1000*3600, 0)}}, map[int64]bool{}, nil}
	states.state.ConsensusParams.Evidence = types.EvidenceParams{MaxAgeNumBlocks: 1000, MaxAgeDuration: 1000 * time.Hour}
	blocks := &killed{base: 300}
	p := New(Options{
		Keep: config.Keep{Blocks: 100}, Blocks: blocks, States: states, Index: unsyncedIndex{700, 500},
		Readers: func() map[string]Reader { return nil }, Snapshots: func() []ledger.Height { return []ledger.Height{700, 1000} },
	})
	var err error
	for more := true; more && err == nil; {
		more, err = p.Step(t.Context())
	}
	if err == nil || blocks.base != 500 {
		t.Errorf("the first block is %d: %v", blocks.base, err)
	}
}

// The index can start later than the block store, if it was rebuilt from a newer snapshot. The pruner must still keep all
// blocks that the retention setting requires.
func TestPrunerRespectsRetentionEvenIfTheIndexLacksTheOlderBlocks(t *testing.T) {
	states := &results{oneState{state: sm.State{LastBlockHeight: 1000, LastBlockTime: time.Unix(1000*3600, 0)}}, map[int64]bool{}, nil}
	states.state.ConsensusParams.Evidence = types.EvidenceParams{MaxAgeNumBlocks: 1000, MaxAgeDuration: 1000 * time.Hour}
	blocks := &killed{base: 200}
	p := New(Options{
		Keep: config.Keep{Blocks: 5000}, Blocks: blocks, States: states, Index: indexAt(500),
		Readers: func() map[string]Reader { return nil }, Snapshots: func() []ledger.Height { return []ledger.Height{500, 900, 1000} },
	})
	if more, err := p.Step(t.Context()); more || err != nil || blocks.base != 200 {
		t.Errorf("the first block is %d: %v, %v", blocks.base, more, err)
	}
}

// Without a retention limit, the pruner removes no blocks, even if the index starts at a later height.
func TestNoBlocksArePrunedWithoutARetentionLimit(t *testing.T) {
	state := sm.State{LastBlockHeight: 1000, LastBlockTime: time.Unix(1000*3600, 0)}
	state.ConsensusParams.Evidence = types.EvidenceParams{MaxAgeNumBlocks: 960, MaxAgeDuration: 960 * time.Hour}
	p := New(Options{Blocks: leftovers{hourly{base: 200}, t}, States: oneState{state: state}, Index: indexAt(500)})
	if more, err := p.Step(t.Context()); more || err != nil {
		t.Errorf("more %v, %v", more, err)
	}
}

// Validator sets are kept while evidence for their height is valid, even after the pruner restarts.
func TestPruningKeepsValidatorSetsForEvidence(t *testing.T) {
	c := chaintest.New(t, rand.New(rand.NewPCG(7, 7)), 400)
	index := indexAt(150)
	for range 2 {
		p := New(Options{
			Keep: config.Keep{Blocks: 1}, Blocks: c.BlockStore, States: c.Store, Index: &index,
			Readers: func() map[string]Reader { return nil }, Snapshots: func() []ledger.Height { return nil },
		})
		for more := true; more; {
			var err error
			if more, err = p.Step(t.Context()); err != nil {
				t.Fatal(err)
			}
		}
		index += 100
	}
	for h := int64(1); h <= 400; h++ {
		if _, err := c.LoadValidators(h); err != nil || c.LoadBlockMeta(h) == nil {
			t.Fatalf("block %d: %v", h, err)
		}
	}
}

// archived is a fake archive that records the block ranges passed to Confirm.
type archived struct {
	sealed      ledger.Height
	first, last ledger.Height
	err         error
}

func (a *archived) Sealed() ledger.Height { return a.sealed }

func (a *archived) Confirm(first, last ledger.Height) error {
	a.first, a.last = first, last
	return a.err
}

// fromBase is a block store without headers below its base height. Calling its PruneBlocks fails the test.
type fromBase struct{ leftovers }

func (c fromBase) LoadBlockMeta(height int64) *types.BlockMeta {
	if height < c.base {
		return nil
	}
	return c.hourly.LoadBlockMeta(height)
}

func TestBlocksAreNotPrunedIfTheArchiveCheckFails(t *testing.T) {
	archive := &archived{sealed: 950, err: errors.New("a file is missing")}
	p := New(Options{
		Keep: config.Keep{Blocks: 200}, Blocks: fromBase{leftovers{hourly{base: 200}, t}}, Index: indexAt(800), Archive: archive,
		States:    oneState{state: sm.State{LastBlockHeight: 1000}},
		Readers:   func() map[string]Reader { return nil },
		Snapshots: func() []ledger.Height { return []ledger.Height{800, 900, 1000} },
	})
	if _, err := p.Step(t.Context()); !errors.Is(err, archive.err) || archive.first != 200 || archive.last != 299 {
		t.Errorf("asked to confirm blocks %d to %d: %v", archive.first, archive.last, err)
	}
}
