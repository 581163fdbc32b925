package audit

import (
	"bytes"
	"context"
	"fmt"

	"github.com/cometbft/cometbft/evidence"
	"github.com/cometbft/cometbft/types"

	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/node/storage/archive"
)

// checkEvidence validates a block's evidence, as a node's evidence pool does.
func (a *auditor) checkEvidence(ctx context.Context, b *readBlock) error {
	last := a.chain.state.LastBlockHeight
	for _, e := range b.Evidence.Evidence {
		hash := fmt.Sprintf("%x", e.Hash())
		if before, again := a.punished[hash]; again {
			return differs(b.Height, Evidence, "the evidence was already included in block %d", before)
		}
		if e.Height() < 1 || e.Height() > last {
			return differs(b.Height, Evidence, "the evidence refers to block %d, which did not exist yet", e.Height())
		}
		common, err := a.earlierBlock(ctx, e.Height())
		if err != nil {
			return err
		}
		trusted := common
		if attack, is := e.(*types.LightClientAttackEvidence); is {
			if trusted, err = a.earlierBlock(ctx, min(attack.ConflictingBlock.Height, last)); err != nil {
				return err
			}
		}
		if err := a.verifyEvidence(e, common, trusted); err != nil {
			return differs(b.Height, Evidence, "%v", err)
		}
		a.punished[hash] = b.Height
	}
	return nil
}

// verifyEvidence verifies evidence against the blocks that it refers to.
func (a *auditor) verifyEvidence(e types.Evidence, common, trusted *types.LightBlock) error {
	now := &a.chain.state
	if !e.Time().Equal(common.Time) {
		return fmt.Errorf("the evidence has time %s, but block %d has time %s", e.Time(), e.Height(), common.Time)
	}
	if evidence.IsEvidenceExpired(now.LastBlockHeight, now.LastBlockTime, e.Height(), common.Time, now.ConsensusParams.Evidence) {
		return fmt.Errorf("the evidence for block %d has expired", e.Height())
	}
	switch e := e.(type) {
	case *types.DuplicateVoteEvidence:
		return evidence.VerifyDuplicateVote(e, now.ChainID, common.ValidatorSet)
	case *types.LightClientAttackEvidence:
		return evidence.VerifyLightClientAttack(e, common.SignedHeader, trusted.SignedHeader, common.ValidatorSet, now.LastBlockTime, now.ConsensusParams.Evidence.MaxAgeDuration)
	}
	return fmt.Errorf("unknown evidence type %T", e)
}

// earlierBlock returns an already audited block with its validators. The source could return a different block
// this time, so earlierBlock verifies the hash chain from the returned block to the last audited block.
func (a *auditor) earlierBlock(ctx context.Context, height int64) (found *types.LightBlock, err error) {
	if a.Start != nil {
		if found = a.Start.Header(height); found != nil {
			return found, nil
		}
	}
	var hash []byte
	last := &a.chain.state
	err = a.Source.Blocks(ctx, ledger.Height(height), ledger.Height(last.LastBlockHeight), func(b *archive.Block) error {
		switch {
		case found == nil:
			found = &types.LightBlock{SignedHeader: &types.SignedHeader{Header: &b.Header, Commit: b.Commit}, ValidatorSet: b.Validators}
		case !bytes.Equal(b.LastBlockID.Hash, hash):
			return differs(b.Height, Link, "on rereading, the block does not link to block %d", b.Height-1)
		case b.Height == height+1:
			found.Commit = b.LastCommit // the canonical commit
		}
		hash = b.Hash()
		return nil
	})
	if err != nil {
		return nil, fmt.Errorf("reread block %d to verify evidence: %w", height, err)
	}
	if !bytes.Equal(hash, last.LastBlockID.Hash) || !bytes.Equal(found.ValidatorSet.Hash(), found.ValidatorsHash) {
		return nil, differs(height, Link, "on rereading, the block or its validators changed")
	}
	return found, nil
}
