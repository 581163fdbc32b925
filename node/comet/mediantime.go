package comet

import (
	"context"
	"fmt"
	"time"

	abci "github.com/cometbft/cometbft/abci/types"
	sm "github.com/cometbft/cometbft/state"
	"github.com/cometbft/cometbft/types"

	"github.com/tallystick/tallystick/app"
	"github.com/tallystick/tallystick/ledger"
)

// A block's time is a weighted median of the vote times in its last commit. CometBFT proposes the strict median, and
// also accepts the legacy one. Under protocols 1 to 3, validators of every release prevote against the strict median
// (screen/blocktime.go), so this file proposes the legacy one. Without it, such a network could halt during an upgrade.
// See docs/internals/decisions/0038-median-time.md.

// usesLegacyMedian reports whether the next block needs the legacy median. The header's version cannot decide this: it
// has already changed in a block that skips the upgrade, which must follow the old protocol.
func usesLegacyMedian(a *app.Application) bool { return a.Protocol() < ledger.ProtocolGrowthLimit }

// medianTime returns the time that the next block must have, given its last commit.
func medianTime(a *app.Application, commit *types.Commit, signers *types.ValidatorSet) (time.Time, error) {
	if usesLegacyMedian(a) {
		return sm.MedianTimeLegacy(commit, signers)
	}
	return sm.MedianTime(commit, signers)
}

// legacyMedianBlock returns a new block to propose if the block needs the legacy median, and otherwise nil. The first
// block has no last commit, and takes the genesis time. Only the consensus goroutine may call it.
func (e *Engine) legacyMedianBlock() (block *types.Block, parts *types.PartSet) {
	rs := &e.Consensus.RoundState
	if !usesLegacyMedian(e.app) || !rs.LastCommit.HasTwoThirdsMajority() {
		return nil, nil
	}
	block, err := e.buildBlock(rs.Height, rs.LastCommit, rs.Validators.GetProposer().Address)
	if err == nil {
		parts, err = block.MakePartSet(types.BlockPartSizeBytes)
	}
	if err != nil {
		panic(err) // as in CometBFT, this ends consensus; see Engine.Wait
	}
	e.metrics.consensus.ProposalCreateCount.Add(1)
	return block, parts
}

// buildBlock is CometBFT's CreateProposalBlock with the time from medianTime. The request has only the fields that the
// application reads.
func (e *Engine) buildBlock(height int64, precommits *types.VoteSet, proposer types.Address) (*types.Block, error) {
	state, err := e.Chain.States.Load() // Consensus.GetState would wait for the lock that the caller holds
	if err != nil {
		return nil, fmt.Errorf("load the consensus state: %w", err)
	}
	params := state.ConsensusParams
	commit := precommits.MakeExtendedCommit(params.ABCI).ToCommit()
	at, err := medianTime(e.app, commit, state.LastValidators)
	if err != nil {
		return nil, err
	}
	if params.Block.MaxBytes == -1 {
		params.Block.MaxBytes = types.MaxBlockSizeBytes
	}
	evidence, evidenceBytes := e.screen.ConsensusPool().PendingEvidence(params.Evidence.MaxBytes)
	prepared, err := e.node.ProxyApp().Consensus().PrepareProposal(context.Background(), &abci.RequestPrepareProposal{
		Height: height, Time: at, ProposerAddress: proposer,
		MaxTxBytes: types.MaxDataBytes(params.Block.MaxBytes, evidenceBytes, state.Validators.Size()),
	})
	if err != nil {
		return nil, err
	}
	block, err := state.MakeBlock(height, types.ToTxs(prepared.Txs), commit, evidence, proposer)
	if err != nil {
		return nil, err
	}
	block.Time = at // before the first call of Hash, which caches its result
	return block, nil
}
