package screen

import (
	"testing"
	"time"

	cmtproto "github.com/cometbft/cometbft/proto/tendermint/types"
	"github.com/cometbft/cometbft/types"
)

// The test builds commits from correctly signed votes, with every combination of vote type, BlockIDFlag and block ID.
// Only precommits for the commit's own block may verify.
func TestCommitIsValidOnlyIfItsVotesArePrecommitsForItsBlock(t *testing.T) {
	set, keys := types.RandValidatorSet(2, 10)
	var ids []types.BlockID
	lengths := []int{0, 1, 33, 32}
	for i := range 2 * 4 * 4 {
		parts := types.PartSetHeader{Total: uint32(i / 16), Hash: make([]byte, lengths[i/4%4])}
		ids = append(ids, types.BlockID{Hash: make([]byte, lengths[i%4]), PartSetHeader: parts})
	}
	block := ids[len(ids)-1]
	for _, kind := range []cmtproto.SignedMsgType{cmtproto.PrevoteType, cmtproto.PrecommitType} {
		for _, signed := range []types.BlockID{{}, block} {
			for flag := range types.BlockIDFlagNil + 2 {
				c := &types.Commit{Height: 5}
				for i, key := range keys {
					c.Signatures = append(c.Signatures, types.MakeVoteNoError(t, key, "network", int32(i), 5, 0, kind, signed, time.Unix(1e9, 0)).CommitSig())
					c.Signatures[i].BlockIDFlag = flag
				}
				for _, c.BlockID = range ids {
					want := kind == cmtproto.PrecommitType && signed.Equals(block) && c.BlockID.Equals(block) && flag == types.BlockIDFlagCommit
					own, foreign := VerifyCommit("network", set, c.BlockID, 5, c), VerifyForeignCommit("network", set, c)
					if (own == nil) != want || (foreign == nil) != want {
						t.Errorf("%s for %s, with flag %d, as a commit for %s: %v and %v", kind, signed, flag, c.BlockID, own, foreign)
					}
				}
			}
		}
	}
}
