package audit

import (
	"bytes"
	"cmp"
	"context"
	"fmt"

	"github.com/cometbft/cometbft/evidence"
	"github.com/cometbft/cometbft/types"

	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/node/storage/archive"
)

// These flaws are evidence that proves a real offence, but that validators should have rejected. Validators on releases
// up to 0.4.0 can commit it. The ledger executes it like any other evidence.
const (
	ExpiredEvidence  archive.Flaw = "expiredEvidence"
	RepeatedEvidence archive.Flaw = "repeatedEvidence"
)

// checkEvidence verifies a block's evidence. If a piece has expired or is repeated, it sets the flaw of a block that has
// no other.
func (a *auditor) checkEvidence(ctx context.Context, b *readBlock) error {
	now := &a.chain.state
	var heights []int64
	for _, e := range b.Evidence.Evidence {
		if e.Height() < 1 || e.Height() > now.LastBlockHeight {
			return differs(b.Height, Evidence, "the evidence refers to block %d, which did not exist yet", e.Height())
		}
		common, trusted := evidenceHeights(e, now.LastBlockHeight)
		heights = append(heights, common, trusted)
	}
	earlier, err := a.earlierBlocks(ctx, heights)
	if err != nil {
		return err
	}
	for _, e := range b.Evidence.Evidence {
		hash := fmt.Sprintf("%x", e.Hash())
		switch before, again := a.punished[hash]; {
		case before == b.Height: // no release accepts this
			return differs(b.Height, Evidence, "the evidence was already included in block %d", before)
		case again:
			b.flaw = cmp.Or(b.flaw, RepeatedEvidence)
		case evidence.IsEvidenceExpired(now.LastBlockHeight, now.LastBlockTime, e.Height(), e.Time(), now.ConsensusParams.Evidence):
			b.flaw = cmp.Or(b.flaw, ExpiredEvidence)
		}
		if common, trusted := evidenceHeights(e, now.LastBlockHeight); earlier[common] == nil || earlier[trusted] == nil {
			b.unverifiedEvidence++
		} else if err := a.verifyEvidence(e, earlier[common], earlier[trusted]); err != nil {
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
	switch e := e.(type) {
	case *types.DuplicateVoteEvidence:
		return evidence.VerifyDuplicateVote(e, now.ChainID, common.ValidatorSet)
	case *types.LightClientAttackEvidence:
		return evidence.VerifyLightClientAttack(e, common.SignedHeader, trusted.SignedHeader, common.ValidatorSet,
			now.LastBlockTime, now.ConsensusParams.Evidence.MaxAgeDuration)
	}
	return fmt.Errorf("unknown evidence type %T", e)
}

// evidenceHeights returns the heights of the two audited blocks against which evidence is verified.
func evidenceHeights(e types.Evidence, last int64) (common, trusted int64) {
	if attack, is := e.(*types.LightClientAttackEvidence); is {
		return e.Height(), min(attack.ConflictingBlock.Height, last)
	}
	return e.Height(), e.Height()
}

// earlierBlocks returns already audited blocks with their validators, by height. It reads the source at most
// once. The source could return different blocks this time, so earlierBlocks verifies the hash chain from the
// lowest block that it reads to the last audited block. A block is nil if it precedes both the source's blocks and
// the headers of the snapshot.
func (a *auditor) earlierBlocks(ctx context.Context, heights []int64) (map[int64]*types.LightBlock, error) {
	found, wanted := map[int64]*types.LightBlock{}, map[int64]bool{}
	last := &a.chain.state
	from := last.LastBlockHeight
	for _, height := range heights {
		if a.Start != nil {
			if found[height] = a.Start.Header(height); height < int64(a.Start.FirstBlock) {
				continue
			}
		}
		if found[height] == nil {
			wanted[height], from = true, min(from, height)
		}
	}
	if len(wanted) == 0 {
		return found, nil
	}
	var hash []byte
	err := a.Source.Blocks(ctx, ledger.Height(from), ledger.Height(last.LastBlockHeight), func(b *archive.Block) error {
		if b.Height > from && !bytes.Equal(b.LastBlockID.Hash, hash) {
			return differs(b.Height, Link, "on rereading, the block does not link to block %d", b.Height-1)
		}
		if parent := found[b.Height-1]; parent != nil && wanted[b.Height-1] {
			parent.Commit = b.LastCommit // the canonical commit
		}
		if wanted[b.Height] {
			header := b.Header // a copy, so that the block's transactions can be freed
			found[b.Height] = &types.LightBlock{SignedHeader: &types.SignedHeader{Header: &header, Commit: b.Commit}, ValidatorSet: b.Validators}
		}
		hash = b.Hash()
		return nil
	})
	if err != nil {
		return nil, fmt.Errorf("reread block %d to verify evidence: %w", from, err)
	}
	for _, height := range heights {
		if b := found[height]; wanted[height] &&
			(b == nil || !bytes.Equal(hash, last.LastBlockID.Hash) || !bytes.Equal(b.ValidatorSet.Hash(), b.ValidatorsHash)) {
			return nil, differs(height, Link, "on rereading, the block or its validators changed")
		}
	}
	return found, nil
}
