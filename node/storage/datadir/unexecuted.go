package datadir

import (
	"bytes"
	"errors"
	"fmt"

	"github.com/cometbft/cometbft/types"

	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/ledger/store"
	"github.com/tallystick/tallystick/node/comet/chaindb"
	"github.com/tallystick/tallystick/node/setup/nodehome"
	"github.com/tallystick/tallystick/node/storage/index"
	"github.com/tallystick/tallystick/node/storage/snapshot"
)

// A crash during a batch, or damage to the newest log of a database, leaves a stopped node's databases at different heights. An
// offline tool then either uses every stored block, or fails with an error from this file.

// CheckExecuted returns an error if a stopped node has more than one block beyond CometBFT's state.
func CheckExecuted(home nodehome.Dir, chain chaindb.Chain) error {
	top := chain.Height()
	state, err := chain.States.Load()
	if err != nil || top <= state.LastBlockHeight+1 {
		return err
	}
	committed := ledgerHeight(home)
	if chain.InterruptedBatch(state, committed) {
		return fmt.Errorf("the node has not executed blocks %d to %d, as after an interruption while it was catching up: "+
			"start and stop it once, and run the command again", state.LastBlockHeight+1, top)
	}
	remedy := "recover the node with `tally restore` or `tally join` " + OnlyCopyAdvice
	// Without its ledger, the node may look interrupted. A ledger beyond the blocks must stay, because it shows their loss.
	if committed <= top && state.LastBlockHeight >= chain.Base() && chain.InterruptedBatch(state, 0) {
		remedy = fmt.Sprintf("move data/ledger and any snapshots above block %d aside, start and stop it once, and run the command again", state.LastBlockHeight)
	}
	return fmt.Errorf("the node's state.db is damaged: it ends at block %d, but the ledger is at block %d, and the blocks end at %d; "+
		"check the disk, then %s", state.LastBlockHeight, committed, top, remedy)
}

// CheckNoLostBlocks returns an error if a stopped node has evidence of blocks beyond its last stored block. The node's databases,
// including the chain, are in `stores`, which is its home or a checkpoint of it.
func CheckNoLostBlocks(home, stores nodehome.Dir, chain chaindb.Chain) error {
	state, _ := chain.States.Load() // an unreadable state shows no loss, and its blocks must remain usable
	if executed := max(state.LastBlockHeight, ledgerHeight(stores)); executed > chain.Height() {
		return fmt.Errorf("the node has lost blocks %d to %d; check the disk, then %s", chain.Height()+1, executed, rejoinAdvice(home))
	}
	lost, err := FindLostBlocks(home, stores, chain)
	if err != nil {
		return err
	}
	return lost.Check(ledger.Height(chain.Height()))
}

// FindLostBlocks returns a stopped node's record of lost blocks, including any that its receipt index, snapshots or copies show.
// It writes nothing.
func FindLostBlocks(home, stores nodehome.Dir, chain chaindb.Chain) (LostBlocks, error) {
	g, err := ReadGenesis(home)
	if err != nil {
		return LostBlocks{}, err
	}
	copied, copyErr := ReadLastCopy(home)
	shown := []LostBlocks{copied.asLoss()}
	if last := index.LastBlock(stores.IndexDir(), g.Network); last != nil {
		shown = append(shown, LostBlocks{Network: g.Network.Hash, Height: last.Height, Time: last.Time, Source: "the receipt index"})
	}
	snapshots, _ := snapshot.List(home.SnapshotsDir()) // unreadable snapshots show no loss
	for _, s := range snapshots {
		if contradicts(chain, s) {
			shown = append(shown, shownBy(s, g))
		}
	}
	lost, err := ReadLostBlocks(home, g.Network.Hash)
	for _, found := range shown {
		if found.Network == g.Network.Hash && found.missingFrom(chain) {
			lost = lost.including(found)
		}
	}
	return lost, errors.Join(err, copyErr)
}

// ledgerHeight returns 0 if the ledger is empty, missing or unreadable. The node rebuilds or reports such a ledger when it starts.
func ledgerHeight(home nodehome.Dir) int64 {
	stored, err := store.OpenCopy(home.LedgerDir())
	if err != nil {
		return 0
	}
	defer stored.Close() // it was only read
	return int64(stored.Height())
}

// LoadValidators is like chain.LoadValidators, but also serves the blocks beyond CometBFT's state, up to the first change of
// the validator set. That change is unknown until the node has executed those blocks.
func LoadValidators(home nodehome.Dir, chain chaindb.Chain, height int64) (*types.ValidatorSet, error) {
	set, err := chain.LoadValidators(height)
	if !chaindb.IsMissing(err) {
		return set, err
	}
	state, stateErr := chain.States.Load()
	if stateErr != nil || state.IsEmpty() || height <= state.LastBlockHeight {
		return nil, errors.Join(err, stateErr)
	}
	if meta := chain.LoadBlockMeta(height); meta != nil && bytes.Equal(meta.Header.ValidatorsHash, state.NextValidators.Hash()) {
		return state.NextValidators, nil
	}
	if cause := CheckExecuted(home, chain); cause != nil {
		return nil, cause
	}
	return nil, err
}
