package archive

import (
	"testing"
	"time"

	cmtproto "github.com/cometbft/cometbft/proto/tendermint/types"
	"github.com/cometbft/cometbft/types"
)

// A header without a ValidatorsHash hashes to an empty value, which equals the block hash in a nil vote. Nil precommits
// must still not count as signatures for that block.
func TestVerifyCommitRejectsNilPrecommits(t *testing.T) {
	set, keys := types.RandValidatorSet(1, 10)
	vote, err := types.MakeVote(keys[0], "network", 0, 1, 0, cmtproto.PrecommitType, types.BlockID{}, time.Now())
	if err != nil {
		t.Fatal(err)
	}
	b := Block{Block: types.MakeBlock(1, nil, &types.Commit{}, nil), Commit: &types.Commit{Signatures: []types.CommitSig{vote.CommitSig()}}}
	b.ProposerAddress, b.Commit.Signatures[0].BlockIDFlag = vote.ValidatorAddress, types.BlockIDFlagCommit
	if _, err := b.VerifyCommit("network", set); err == nil {
		t.Error("the block counts as signed")
	}
}
