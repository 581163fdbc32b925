//go:build long

package node

import (
	"testing"
	"time"

	cstypes "github.com/cometbft/cometbft/consensus/types"
	cmtproto "github.com/cometbft/cometbft/proto/tendermint/types"
	"github.com/cometbft/cometbft/types"
	"google.golang.org/protobuf/encoding/protowire"
)

// latestTime is the largest timestamp that protobuf can encode.
var latestTime = time.Date(9999, 12, 31, 23, 59, 59, 999_999_999, time.UTC)

// CometBFT gives a vote a timestamp that is later than the proposed block's. A block with a forged future timestamp must
// not push the node's vote into the future, whether the block comes from a peer or from the WAL.
func TestForgedBlockTimeDoesNotAffectVoteTime(t *testing.T) {
	f := newFaultyPeer(t)
	dated := func(at time.Time) encodedBlock {
		block := f.validBlock()
		block.Time = at
		return f.encode(block)
	}
	withForgedVotes := func(at time.Time) encodedBlock {
		block := f.validBlock()
		for i := range block.LastCommit.Signatures {
			if s := &block.LastCommit.Signatures[i]; s.Signature != nil {
				s.Timestamp = at
			}
		}
		c := block.LastCommit // copied below to discard its cached hash
		block.LastCommit = &types.Commit{Height: c.Height, Round: c.Round, BlockID: c.BlockID, Signatures: c.Signatures}
		block.Time, block.LastCommitHash = at, block.LastCommit.Hash()
		return f.encode(block)
	}
	withSecondHeader := func(at time.Time) encodedBlock {
		second := f.marshal(&cmtproto.Header{Time: at})
		return f.encode(f.validBlock(), protowire.AppendBytes(protowire.AppendTag(nil, 1, protowire.BytesType), second)...)
	}
	for range 2 { // tests heights 1 and 2, because block 1 has a different timestamp rule
		for _, at := range []time.Time{latestTime, latestTime.Add(-time.Second), time.Now().Add(time.Hour)} {
			for _, forge := range []func(time.Time) encodedBlock{dated, withForgedVotes, withSecondHeader} {
				f.takeTurn()
				member := f.proposingMember()
				before := f.faults()[member]
				f.propose(forge(at))
				f.wantTimelyVote(member, before)
			}
		}
		f.commitValidBlock()
	}
	f.takeTurn()
	member := f.proposingMember()
	f.restartWithProposal(dated(latestTime))
	f.wantTimelyVote(member, 0)
	f.commitValidBlock()
}

// wantTimelyVote ends the round without a block. It checks that the node's precommit is not dated in the future, and that
// the proposer's fault count has increased.
func (f *faultyPeer) wantTimelyVote(proposer string, before float64) {
	f.t.Helper()
	f.await("the node handles the block", func(rs *cstypes.RoundState) bool { return rs.ProposalBlock != nil || f.faults()[proposer] > before })
	rs, own := f.round(), f.nodes[0].engine.PubKey.Address()
	f.failRound()
	f.await("the node precommits", func(*cstypes.RoundState) bool { return rs.Votes.Precommits(rs.Round).GetByAddress(own) != nil })
	if at := rs.Votes.Precommits(rs.Round).GetByAddress(own).Timestamp; at.After(time.Now()) || f.faults()[proposer] == before {
		f.t.Fatalf("the node dated its vote %s, and counted the faults %v after a block of %s", at, f.faults(), proposer)
	}
}

// A block seems to be in the future if the node's clock is behind the other validators' clocks.
func TestValidBlockTimeInTheFutureIsAccepted(t *testing.T) {
	f := newFaultyPeer(t)
	f.takeTurn()
	f.propose(f.encode(f.validBlock()))
	f.commitUnanimously(50 * time.Second)
	f.commitValidBlock()
	if counts := f.faults(); len(counts) > 0 {
		t.Errorf("the node counted the faults %v", counts)
	}
}
