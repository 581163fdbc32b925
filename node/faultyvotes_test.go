//go:build long

package node

import (
	"testing"

	"github.com/cometbft/cometbft/consensus"
	cstypes "github.com/cometbft/cometbft/consensus/types"
	cometcrypto "github.com/cometbft/cometbft/crypto"
	cmtcons "github.com/cometbft/cometbft/proto/tendermint/consensus"
	cmtproto "github.com/cometbft/cometbft/proto/tendermint/types"
	"github.com/cometbft/cometbft/types"
)

// prevoteAs sends one validator's prevote in the current round.
func (f *faultyPeer) prevoteAs(key cometcrypto.PrivKey, id types.BlockID) {
	rs := f.round()
	f.send(consensus.VoteChannel, &cmtcons.Vote{Vote: f.signedVote(key, cmtproto.PrevoteType, rs.Height, rs.Round, id).ToProto()})
}

// awaitPrecommit waits for the node's precommit in a round.
func (f *faultyPeer) awaitPrecommit(round int32) {
	f.t.Helper()
	f.await("the node precommits", func(rs *cstypes.RoundState) bool {
		return rs.Votes.Precommits(round).GetByAddress(f.nodes[0].engine.PubKey.Address()) != nil
	})
}

func TestConsensusLockSurvivesARestartIfItsQuorumIncludesADoubleVote(t *testing.T) {
	f := newFaultyPeer(t)
	f.takeTurn()
	rs := f.round()
	b := f.encode(f.validBlock())
	keys := f.validators()
	f.send(consensus.StateChannel, &cmtcons.VoteSetMaj23{Height: rs.Height, Round: rs.Round, Type: cmtproto.PrevoteType, BlockID: b.id.ToProto()})
	f.drain()
	f.propose(b)
	f.prevote()
	f.prevoteAs(keys[0], types.BlockID{})
	f.prevoteAs(keys[0], b.id)
	f.prevoteAs(keys[1], b.id)
	f.awaitPrecommit(rs.Round)

	f.stop(0)
	f.connect()
	f.awaitPrecommit(rs.Round)
	if now := f.round(); !now.LockedBlock.HashesTo(b.id.Hash) || now.LockedRound != rs.Round || now.ValidRound != rs.Round {
		t.Fatalf("the node precommitted in round %d, but has the lock of round %d and the majority of round %d", rs.Round, now.LockedRound, now.ValidRound)
	}
	f.decide(b)
}

// The node has a precommit quorum and is waiting for the block. Votes from later rounds must not make it leave the commit
// step.
func TestLaterRoundVotesDoNotAbortACommit(t *testing.T) {
	f := newFaultyPeer(t)
	for _, kind := range []cmtproto.SignedMsgType{cmtproto.PrevoteType, cmtproto.PrecommitType} {
		for _, ahead := range []int32{1, 3} {
			f.takeTurn()
			rs, b := f.round(), f.encode(f.validBlock())
			f.send(consensus.DataChannel, &cmtcons.Proposal{Proposal: *f.proposal(b, -1).ToProto()})
			f.drain()
			f.vote(cmtproto.PrecommitType, b.id)
			f.awaitPrecommit(rs.Round)
			later := map[cmtproto.SignedMsgType]types.BlockID{cmtproto.PrevoteType: b.id}[kind]
			f.voteIn(rs.Round+ahead, kind, later)
			f.await("the node counts the later votes", func(now *cstypes.RoundState) bool { return now.Round > rs.Round })
			if step := f.round().Step; step != cstypes.RoundStepCommit {
				t.Fatalf("after votes of type %s, the node left the commit for step %s", kind, step)
			}
			if f.round().Proposal != nil {
				t.Fatal("the node keeps the proposal of an earlier round")
			}
			f.sendParts(b)
			f.await("the node commits", func(now *cstypes.RoundState) bool {
				return now.Height > rs.Height && now.Step > cstypes.RoundStepNewHeight
			})
		}
	}
	f.commitValidBlock()
}
