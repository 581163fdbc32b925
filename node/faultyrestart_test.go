//go:build long

package node

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/cometbft/cometbft/consensus"
	cstypes "github.com/cometbft/cometbft/consensus/types"
	cmtcons "github.com/cometbft/cometbft/proto/tendermint/consensus"
	cmtproto "github.com/cometbft/cometbft/proto/tendermint/types"
	"github.com/cometbft/cometbft/types"

	"github.com/tallystick/tallystick/config"
)

// overflowWAL replaces the stopped node's WAL with just the given votes. This simulates CometBFT deleting older WAL files
// at its size limit.
func (f *faultyPeer) overflowWAL(own ...*types.Vote) {
	var records []*cmtcons.WALMessage
	for _, vote := range own {
		info := &cmtcons.MsgInfo{Msg: cmtcons.Message{Sum: &cmtcons.Message_Vote{Vote: &cmtcons.Vote{Vote: vote.ToProto()}}}}
		records = append(records, &cmtcons.WALMessage{Sum: &cmtcons.WALMessage_MsgInfo{MsgInfo: info}})
	}
	f.leaveInWAL(records...)
}

func (f *faultyPeer) leaveInWAL(records ...*cmtcons.WALMessage) {
	head := f.files.Home(0).ConsensusLogFile()
	f.must(os.Truncate(head, 0))
	file, err := os.Create(head + ".042")
	f.must(err)
	for _, record := range records {
		message, err := consensus.WALFromProto(record)
		f.must(err)
		f.must(consensus.NewWALEncoder(file).Encode(&consensus.TimedWALMessage{Msg: message}))
	}
	f.must(file.Close())
}

func (f *faultyPeer) lockFile() string {
	return filepath.Join(f.files.Home(0).DataDir(), "priv_validator_lock.json")
}

func (f *faultyPeer) ownPrecommit(round int32) *types.Vote {
	f.awaitPrecommit(round)
	return f.round().Votes.Precommits(round).GetByAddress(f.nodes[0].engine.PubKey.Address())
}

// anotherValidBlock returns a valid block that differs from `than`, which was proposed in an earlier round.
func (f *faultyPeer) anotherValidBlock(than encodedBlock) encodedBlock {
	b := f.encode(f.validBlock()) // differs because its header has this round's proposer address
	if b.id.Equals(than.id) {
		f.t.Fatal("the blocks are equal")
	}
	return b
}

func TestConsensusLockSurvivesWALOverflow(t *testing.T) {
	for name, hasRecord := range map[string]bool{"with the record": true, "after an upgrade, without the block": false} {
		t.Run(name, func(t *testing.T) {
			f := newFaultyPeer(t)
			f.commitValidBlock()
			locked := f.lockBeforeTwoTurns()
			round := f.round().Round
			f.failRound()
			f.failRound()
			left := []*types.Vote{f.ownPrecommit(round), f.ownPrecommit(round + 1)}
			if f.stop(0); hasRecord {
				left = left[1:]
			} else {
				f.must(os.RemoveAll(f.lockFile()))
			}
			f.overflowWAL(left...)

			f.connect()
			f.voteIn(round+1, cmtproto.PrecommitType, types.BlockID{})
			f.await("the node returns to its round", func(rs *cstypes.RoundState) bool { return rs.Round == round+2 })
			f.propose(f.anotherValidBlock(locked))
			if id := f.prevote(); !id.Equals(locked.id) {
				t.Fatalf("the node prevoted %s, but had precommitted %s", id, locked.id)
			}
			if !hasRecord {
				f.sent.Clear()
			}
			f.decide(locked)
		})
	}
}

func TestRound0VotesSurviveWALOverflow(t *testing.T) {
	f := newFaultyPeer(t)
	for f.proposer(0) == nil {
		f.commitValidBlock()
	}
	f.must(os.RemoveAll(f.lockFile()))
	b := f.encode(f.validBlock())
	f.propose(b)
	f.prevote()
	f.vote(cmtproto.PrevoteType, b.id)
	f.awaitPrecommit(0)
	f.until("the lock record is saved", func() bool { _, err := os.Stat(f.lockFile()); return err == nil })
	f.stop(0)
	f.overflowWAL()

	f.connect()
	if !f.prevote().Equals(b.id) || !f.ownPrecommit(0).BlockID.Equals(b.id) || !f.round().LockedBlock.HashesTo(b.id.Hash) {
		t.Fatalf("the node has lost its votes or its block: %s", f.round())
	}
	f.decide(b)
}

func TestRestartedNodeStopsWaitingToCommitABlockOfAnotherFork(t *testing.T) {
	f := newFaultyPeer(t)
	f.commitValidBlock()
	f.failRound()
	round, block := f.round().Round, f.validBlock()
	block.LastBlockID.Hash = make([]byte, 32)
	foreign := f.encode(block)
	f.sendParts(foreign) // the node writes these parts to its WAL, but otherwise ignores them
	f.drain()
	f.vote(cmtproto.PrecommitType, foreign.id)
	f.awaitPrecommit(round)
	for range 2 {
		f.stop(0)
		f.connect()
		if f.awaitPrecommit(round); f.round().Step == cstypes.RoundStepCommit {
			t.Fatal("the node waits for the block of another history")
		}
	}
}

func TestTimeoutReplayedFromTheWALDoesNotAdvanceTheRound(t *testing.T) {
	f := newFaultyPeer(t)
	f.commitValidBlock()
	late := &cmtcons.TimeoutInfo{Height: f.round().Height, Round: 9, Step: uint32(cstypes.RoundStepPropose)}
	f.stop(0)
	f.leaveInWAL(&cmtcons.WALMessage{Sum: &cmtcons.WALMessage_TimeoutInfo{TimeoutInfo: late}})
	f.connect()
	f.commitValidBlock()
	if round := f.round().LastCommit.GetRound(); round >= late.Round {
		t.Errorf("the node reached round %d without any votes", round)
	}
}

// The node's prevote depends on a VoteSetMaj23 message, which the WAL does not store, so a WAL replay stops short of that
// prevote. After a restart, the node must still resume at the prevote step.
func TestRestartAfterAPrevoteContinuesTheRound(t *testing.T) {
	f := newFaultyPeer(t)
	for f.proposer(0) == nil || f.proposer(1) == nil {
		f.failRound()
	}
	rs, cited := f.round(), f.encode(f.validBlock())
	f.prevoteAs(f.validators()[0], types.BlockID{})
	f.failRound()
	f.send(consensus.StateChannel, &cmtcons.VoteSetMaj23{Height: rs.Height, Round: rs.Round, Type: cmtproto.PrevoteType, BlockID: cited.id.ToProto()})
	f.drain()
	f.voteIn(rs.Round, cmtproto.PrevoteType, cited.id)
	f.send(consensus.DataChannel, &cmtcons.Proposal{Proposal: *f.proposal(cited, rs.Round).ToProto()})
	f.sendParts(cited)
	f.prevote()

	f.stop(0)
	f.connect()
	f.await("the node returns to its round", func(now *cstypes.RoundState) bool { return now.Round > rs.Round })
	f.prevote()
	if step := f.round().Step; step < cstypes.RoundStepPrevote {
		t.Fatalf("the node has prevoted, but is in step %s", step)
	}
	f.vote(cmtproto.PrevoteType, types.BlockID{})
	f.awaitPrecommit(rs.Round + 1)
}

func TestNodeCanSkipToLaterRoundsRepeatedly(t *testing.T) {
	f := newFaultyPeer(t)
	for _, round := range []int32{10, 20, 30, 40} {
		for range 2 { // real peers also send these votes repeatedly
			f.voteIn(round, cmtproto.PrevoteType, types.BlockID{})
		}
		f.await("the node skips to the quorum's round", func(rs *cstypes.RoundState) bool { return rs.Round == round })
	}
	f.commitValidBlock()
}

// A validator starts while its peer is in round 50. It must jump to that round, without earlier votes or timeouts.
func TestReturningValidatorSkipsToTheCurrentRound(t *testing.T) {
	f := newFaultyPeer(t)
	const round = 50
	f.voteIn(round, cmtproto.PrevoteType, types.BlockID{})
	f.await("the node skips to that round", func(rs *cstypes.RoundState) bool { return rs.Round == round })
	configure := f.o.Configure
	address := f.nodes[0].ID() + "@" + f.configuration(0).P2P.Listen
	f.o.Configure = func(i int, c *config.Config) {
		configure(i, c)
		c.P2P.Peers = []string{address}
	}
	node := f.start(3)
	f.until("the returning node reaches that round", func() bool { return node.engine.Consensus.GetRoundState().Round == round })
}

// The node's databases are reset by one block, but its WAL and last-sign state are kept. After it commits that block
// again, it must restore its round, votes and locked block at the next height.
func TestNodeRestoresItsVotesAfterRefetchingLostBlock(t *testing.T) {
	f := newFaultyPeer(t)
	f.commitValidBlock()
	f.takeTurn()
	data, earlier := f.files.Home(0).DataDir(), t.TempDir()
	round, lost := f.round().Round, f.encode(f.validBlock())
	f.stop(0)
	f.must(os.CopyFS(earlier, os.DirFS(data)))
	commit := func() {
		f.connect()
		f.voteIn(round, cmtproto.PrecommitType, lost.id)
		f.await("the node awaits the block", func(rs *cstypes.RoundState) bool { return rs.Step == cstypes.RoundStepCommit })
		f.sendParts(lost)
		f.await("the node commits", func(rs *cstypes.RoundState) bool { return rs.Height == 3 && rs.Step > cstypes.RoundStepNewHeight })
	}
	commit()
	f.failRound()
	locked := f.lockBeforeTwoTurns()
	last := f.ownPrecommit(f.round().Round)
	f.stop(0)
	kept, err := filepath.Glob(filepath.Join(data, "priv_validator_*.json"))
	f.must(err)
	for _, path := range append(kept, filepath.Join(data, "cs.wal")) {
		to := filepath.Join(earlier, filepath.Base(path))
		f.must(os.RemoveAll(to))
		f.must(os.Rename(path, to))
	}
	f.must(os.RemoveAll(data))
	f.must(os.Rename(earlier, data))

	commit()
	if rs := f.round(); rs.Round != last.Round || !rs.LockedBlock.HashesTo(locked.id.Hash) {
		t.Fatalf("the node has not returned to its %s: %s", last, rs)
	}
	if !f.prevote().Equals(locked.id) || !f.ownPrecommit(last.Round).BlockID.Equals(locked.id) {
		t.Fatal("the node has not repeated its votes")
	}
	f.decide(locked)
}
