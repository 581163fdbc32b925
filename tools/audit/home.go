package audit

import (
	"bytes"
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"

	cometdb "github.com/cometbft/cometbft-db"
	abci "github.com/cometbft/cometbft/abci/types"
	sm "github.com/cometbft/cometbft/state"
	"github.com/cometbft/cometbft/types"
	"github.com/cosmos/gogoproto/proto"

	"github.com/tallystick/tallystick/app"
	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/ledger/store"
	"github.com/tallystick/tallystick/ledger/store/pebbledb"
	"github.com/tallystick/tallystick/node/comet/chaindb"
	"github.com/tallystick/tallystick/node/storage/archive"
	"github.com/tallystick/tallystick/node/storage/backupcheck"
	"github.com/tallystick/tallystick/node/storage/datadir"
)

// Home is a read-only Source for the data of a stopped node.
type Home struct {
	Chain      sm.BlockStore
	Validators func(height int64) (*types.ValidatorSet, error) // a block's validators; proposer priorities are arbitrary
	Databases  map[string]cometdb.DB                           // the block and state databases, by directory
	StateDB    cometdb.DB                                      // CometBFT's state database
	State      sm.State                                        // CometBFT's last saved state
	Ledger     *store.Copy
}

// checkHeights returns a Difference if the heights of the stores are so far apart that the node
// cannot start. After a crash or a restore, CometBFT's state may be one block or an interrupted batch
// behind the block store, and the ledger further behind.
func (s *Home) checkHeights() error {
	first := s.Chain.Base()
	last := s.Chain.Height()
	state := s.State.LastBlockHeight
	executed := int64(s.Ledger.Height())
	stateFits := state <= last && last <= state+1 || chaindb.Chain{BlockStore: s.Chain}.InterruptedBatch(s.State, executed)
	if stateFits && executed <= last && first <= executed+1 {
		return nil
	}
	remedy := "restore a backup, or join the network again " + datadir.OnlyCopyAdvice
	if executed+1 < first {
		remedy = "move data/ledger aside and start the node, which rebuilds it from a snapshot"
	}
	return differs(min(last, state, executed)+1, Record, "the node has blocks %d to %d, "+
		"CometBFT's state is at block %d, and the ledger is at block %d, so data is missing: %s", first, last, state, executed, remedy)
}

// Blocks implements Source.
func (s *Home) Blocks(ctx context.Context, from, to ledger.Height, use func(*archive.Block) error) (err error) {
	height := int64(from)
	defer func() { // CometBFT panics if a store is corrupt
		if p := recover(); p != nil {
			err = fmt.Errorf("block %d cannot be read: the node's copy is damaged: %v", height, p)
		}
	}()
	next := s.Chain.LoadBlock(height)
	for ; height <= int64(to) && ctx.Err() == nil; height++ {
		if next == nil {
			return fmt.Errorf("the node does not have block %d", height)
		}
		b := archive.FromStore(s.Chain, next, s.Chain.LoadBlockMeta(height).BlockID)
		if height < s.Chain.Height() {
			if next = s.Chain.LoadBlock(height + 1); next != nil && !same(next.LastCommit.ToProto(), s.Chain.LoadBlockCommit(height).ToProto()) {
				return differs(height, Record, "the stored commit differs from the commit in the next block")
			}
			b.Commit = s.Chain.LoadBlockCommit(height)
		} else {
			b.Commit = s.Chain.LoadSeenCommit(height)
		}
		if b.Validators, err = s.Validators(height); err != nil {
			return fmt.Errorf("read the validators of block %d: %w", height, err)
		}
		if err := use(b); err != nil {
			return err
		}
	}
	return ctx.Err()
}

func same(a, b proto.Message) bool {
	one, err1 := proto.Marshal(a)
	two, err2 := proto.Marshal(b)
	return err1 == nil && err2 == nil && bytes.Equal(one, two)
}

// Compare implements Source. It checks the block's separately stored header and results. When the audit reaches
// the height of the stored CometBFT state or ledger state, Compare checks that state too.
func (s *Home) Compare(o *Outcome) (err error) {
	height := int64(o.Height)
	defer pebbledb.Recover(&err, "the records of block %d cannot be read: the node's copy is damaged", height)
	if meta := s.Chain.LoadBlockMeta(height); meta == nil || !meta.BlockID.Equals(o.State.LastBlockID) || !bytes.Equal(meta.Header.Hash(), meta.BlockID.Hash) {
		return differs(height, Record, "the stored header differs from the block's header")
	}
	if height <= s.State.LastBlockHeight || height == s.State.LastBlockHeight+1 && o.Height == s.Ledger.Height() {
		if err := s.compareResults(o); err != nil {
			return err
		}
	}
	if height == s.State.LastBlockHeight {
		if err := s.compareState(o.State); err != nil {
			return err
		}
	}
	if o.Height == s.Ledger.Height() {
		difference, err := o.Store.Compare(s.Ledger)
		if err != nil {
			return err
		}
		if difference != "" {
			return differs(height, State, "the node's stored state differs: %s", difference)
		}
	}
	return nil
}

func (s *Home) compareResults(o *Outcome) error {
	saved, err := chaindb.EncodedResults(s.StateDB, int64(o.Height))
	if err == nil && int64(o.Height) > s.State.LastBlockHeight { // after a crash, the node recovers from this record instead
		saved, err = chaindb.EncodedLastResults(s.StateDB)
	}
	if err != nil {
		return fmt.Errorf("read the results of block %d: %w", o.Height, err)
	}
	if len(saved) == 0 { // old results are removed once the receipt index has them
		return nil
	}
	var stored abci.ResponseFinalizeBlock
	if stored.Unmarshal(saved) != nil || app.MigrateResponse(&stored) != nil || !same(&stored, o.Response) {
		return differs(int64(o.Height), Results, "the node's stored results differ from the computed results")
	}
	return nil
}

// compareState compares the computed CometBFT state with the stored state. It does not compare the heights at
// which the validators and parameters last changed: those heights only locate database records, and differ on a
// node that has joined or rolled back. It also ignores the previous validator set's proposer priorities, which
// are unused.
func (s *Home) compareState(state sm.State) error {
	height := state.LastBlockHeight
	since, validatorsErr := chaindb.ValidatorsSince(s.StateDB, height+2)
	paramsSince, paramsErr := chaindb.ParamsSince(s.StateDB, height+1)
	if err := cmp.Or(validatorsErr, paramsErr); err != nil {
		return err
	}
	state.LastHeightValidatorsChanged, state.LastHeightConsensusParamsChanged = since, paramsSince
	if bytes.Equal(state.LastValidators.Hash(), s.State.LastValidators.Hash()) {
		state.LastValidators = s.State.LastValidators
	}
	state.Version.Software = s.State.Version.Software // depends on the release that saved it
	if !state.Equals(s.State) {
		return differs(height, Record, "the stored CometBFT state differs from the computed state")
	}
	return nil
}

// Finish implements Source. It reads every database in full, so that checksums reveal any
// corruption.
func (s *Home) Finish(ctx context.Context) error {
	if err := s.checkHeights(); err != nil {
		return err
	}
	for _, dir := range slices.Sorted(maps.Keys(s.Databases)) {
		if err := backupcheck.ReadAll(s.Databases[dir].Iterator, func() bool { return ctx.Err() == nil }); err != nil {
			return fmt.Errorf("the database %s is damaged: %w", dir, err)
		}
	}
	return ctx.Err()
}
