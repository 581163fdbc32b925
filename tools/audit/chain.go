package audit

import (
	"bytes"
	"fmt"

	abci "github.com/cometbft/cometbft/abci/types"
	"github.com/cometbft/cometbft/crypto/merkle"
	sm "github.com/cometbft/cometbft/state"
	"github.com/cometbft/cometbft/types"

	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/ledger/store"
	"github.com/tallystick/tallystick/node/setup/genesis"
)

// chain is CometBFT's state after the last audited block.
type chain struct {
	state    sm.State
	executor *sm.BlockExecutor // used only for validation
	commit   *types.Commit     // that block's verified commit; nil if unknown
}

// Outcome is the result of executing a block.
type Outcome struct {
	Height   ledger.Height
	Response *abci.ResponseFinalizeBlock
	State    sm.State
	Store    *store.Store
}

// begin builds the state before block 1, as CometBFT does. root is the ledger's genesis state root.
func (c *chain) begin(g *genesis.Document, root []byte) error {
	state, err := sm.MakeGenesisState(g.Doc)
	if err != nil {
		return err
	}
	founders := g.Founders()
	state.Validators, state.NextValidators = founders, founders.CopyIncrementProposerPriority(1)
	state.Version.Consensus.App = state.ConsensusParams.Version.App
	state.AppHash, state.LastResultsHash = root, merkle.HashFromByteSlices(nil)
	c.state = state
	return nil
}

// check validates a block before it is executed. It records an archive.Flaw in b.flaw.
func (c *chain) check(b *readBlock) error {
	s, h := &c.state, b.Height
	switch {
	case b.ChainID != s.ChainID:
		return differs(h, Header, "the block belongs to network %q, but the genesis document is for %q", b.ChainID, s.ChainID)
	case h != s.LastBlockHeight+1:
		return fmt.Errorf("received block %d after block %d", h, s.LastBlockHeight)
	case !bytes.Equal(b.Validators.Hash(), s.Validators.Hash()):
		return differs(h, Validators, "the supplied validator set has hash %x, expected %x", b.Validators.Hash(), s.Validators.Hash())
	case b.badVotes != nil:
		return differs(h, Votes, "%v", b.badVotes)
	case !b.Stored.IsZero() && !b.HasSignedBytes(b.signed):
		return differs(h, Record, "the stored bytes of the block are not those that the validators signed")
	case !b.LastBlockID.Equals(s.LastBlockID):
		return differs(h, Link, "the block's parent hash is %s, but block %d has hash %s", b.LastBlockID.Hash, h-1, s.LastBlockID.Hash)
	case !bytes.Equal(b.AppHash, s.AppHash):
		return differs(h-1, State, "the computed state root is %x, but the validators agreed on %s", s.AppHash, b.AppHash)
	case !bytes.Equal(b.LastResultsHash, s.LastResultsHash):
		return differs(h-1, Results, "the computed results hash is %x, but the validators agreed on %s", s.LastResultsHash, b.LastResultsHash)
	case !bytes.Equal(b.NextValidatorsHash, s.NextValidators.Hash()):
		return differs(h, Validators,
			"the header's validator set for block %d has hash %s, but the members' votes produce %x",
			h+1, b.NextValidatorsHash, s.NextValidators.Hash())
	}
	var err error
	if b.flaw, err = b.CheckLastCommit(b.signed, s.LastValidators, c.commit); err != nil {
		return differs(h, Votes, "%v", err)
	}
	if err := c.executor.ValidateBlockSkipLastCommit(*s, b.Block.Block); err != nil {
		return differs(h, Header, "%v", err)
	}
	c.commit = b.signed.Commit
	return nil
}

// advance updates the state after a block is executed, as CometBFT does.
func (c *chain) advance(b *readBlock, response *abci.ResponseFinalizeBlock) error {
	updates, err := types.PB2TM.ValidatorUpdates(response.ValidatorUpdates)
	if err != nil {
		return err
	}
	s, next := c.state, c.state.NextValidators.Copy()
	if len(updates) > 0 {
		if err := next.UpdateWithChangeSet(updates); err != nil {
			return fmt.Errorf("update the validators after block %d: %w", b.Height, err)
		}
		s.LastHeightValidatorsChanged = b.Height + 2
	}
	next.IncrementProposerPriority(1)
	if changed := response.ConsensusParamUpdates; changed != nil {
		s.ConsensusParams = s.ConsensusParams.Update(changed)
		s.Version.Consensus.App = s.ConsensusParams.Version.App
		s.LastHeightConsensusParamsChanged = b.Height + 1
	}
	s.LastValidators = s.Validators
	s.Validators = s.NextValidators
	s.NextValidators = next
	s.LastBlockHeight = b.Height
	s.LastBlockID = b.signed.ID
	s.LastBlockTime = b.Time
	s.LastResultsHash, s.AppHash = sm.TxResultsHash(response.TxResults), response.AppHash
	c.state = s
	return nil
}
