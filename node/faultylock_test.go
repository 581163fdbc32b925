//go:build long

package node

import (
	"strings"
	"testing"
	"time"

	"github.com/cometbft/cometbft/consensus"
	cstypes "github.com/cometbft/cometbft/consensus/types"
	"github.com/cometbft/cometbft/crypto/ed25519"
	cometlog "github.com/cometbft/cometbft/libs/log"
	"github.com/cometbft/cometbft/privval"
	cmtcons "github.com/cometbft/cometbft/proto/tendermint/consensus"
	cmtproto "github.com/cometbft/cometbft/proto/tendermint/types"
	"github.com/cometbft/cometbft/types"
	"github.com/cosmos/gogoproto/proto"

	"github.com/tallystick/tallystick/config"
	"github.com/tallystick/tallystick/node/comet/blocksync"
	"github.com/tallystick/tallystick/node/comet/wal"
	"github.com/tallystick/tallystick/node/devnet/devnettest"
	"github.com/tallystick/tallystick/node/setup/nodehome"
	"github.com/tallystick/tallystick/node/validator/signer"
)

// lockBeforeTwoTurns makes the node take a consensus lock on a new block, and returns the block. It picks the round so
// that simulated validators are the proposers of the next two rounds.
func (f *faultyPeer) lockBeforeTwoTurns() encodedBlock {
	for f.proposer(0) == nil || f.proposer(1) == nil || f.proposer(2) == nil {
		f.failRound()
	}
	b := f.encode(f.validBlock())
	f.propose(b)
	f.prevote()
	f.vote(cmtproto.PrevoteType, b.id)
	f.await("the node locks", func(rs *cstypes.RoundState) bool { return rs.LockedBlock != nil })
	return b
}

// The node is locked on a block and sees a prevote quorum in a later round. It must unlock only if the quorum is for a
// different block, which the other validators may need its vote to commit.
func TestValidatorUnlocksIfAnotherBlockGetsAQuorumInALaterRound(t *testing.T) {
	f := newFaultyPeer(t)
	for _, same := range []bool{true, false} {
		b := f.lockBeforeTwoTurns()
		round, chosen := f.round().Round+1, b.id
		if !same {
			chosen = f.encode(f.blockOf(types.Txs{make([]byte, 100)})).id
		}
		f.voteIn(round, cmtproto.PrevoteType, chosen)
		f.await("the node skips to that round", func(rs *cstypes.RoundState) bool { return rs.Round == round })
		if locked := f.round().LockedBlock != nil; locked != same {
			t.Fatalf("the majority is for the locked block: %t; the node is still locked: %t", same, locked)
		}
		f.sent.Clear()
		f.decide(b)
	}
}

// If the node locks on the same block twice, its proposal must give the later round as POLRound. The earlier round would
// not unlock a validator that locked on another block in between.
func TestProposalCitesTheLatestRoundInWhichItsBlockWasLocked(t *testing.T) {
	f := newFaultyPeer(t)
	b := f.lockBeforeTwoTurns()
	f.failRound()
	rs := f.round()
	f.vote(cmtproto.PrevoteType, b.id) // the node gets no proposal in this round
	for i, id := range []types.BlockID{{}, {}, b.id} {
		f.send(consensus.VoteChannel, &cmtcons.Vote{Vote: f.signedVote(f.validators()[i], cmtproto.PrecommitType, rs.Height, rs.Round, id).ToProto()})
	}
	f.await("the node locks again", func(now *cstypes.RoundState) bool { return now.Round > rs.Round && now.LockedRound == rs.Round })
	f.ownBlock()
	if p := f.round().Proposal; p.POLRound != rs.Round || !p.BlockID.Equals(b.id) {
		t.Errorf("the node proposes %s, want the block %s with the majority of round %d", p, b.id, rs.Round)
	}
}

// The node locks on a block only because of a VoteSetMaj23 message, which the WAL does not store. A WAL replay therefore
// ignores the block's parts, but the consensus lock must still survive a restart.
func TestConsensusLockSurvivesAnIncompleteWALReplay(t *testing.T) {
	f := newFaultyPeer(t)
	for f.proposer(0) == nil || f.proposer(1) == nil {
		f.failRound()
	}
	height := f.round().Height
	round := f.round().Round + 1
	b := f.encode(f.validBlock())
	keys := f.validators()
	vote := func(kind cmtproto.SignedMsgType, validator int, id types.BlockID) {
		f.send(consensus.VoteChannel, &cmtcons.Vote{Vote: f.signedVote(keys[validator], kind, height, round, id).ToProto()})
	}
	vote(cmtproto.PrevoteType, 0, types.BlockID{})
	for i := range keys {
		vote(cmtproto.PrevoteType, i, b.id)
	}
	f.await("the node skips to that round", func(rs *cstypes.RoundState) bool { return rs.Round == round })
	f.send(consensus.StateChannel, &cmtcons.VoteSetMaj23{Height: height, Round: round, Type: cmtproto.PrevoteType, BlockID: b.id.ToProto()})
	f.drain()
	vote(cmtproto.PrevoteType, 0, b.id)
	f.await("the node expects the block", func(rs *cstypes.RoundState) bool { return rs.ProposalBlockParts != nil })
	f.sendParts(b)
	f.drain()
	for i, id := range []types.BlockID{{}, {}, b.id} {
		vote(cmtproto.PrecommitType, i, id)
	}
	for _, released := range []bool{false, true} {
		if released {
			round++
			f.voteIn(round, cmtproto.PrevoteType, types.BlockID{})
			f.failRound()
		}
		f.awaitPrecommit(round)
		f.stop(0)
		f.connect()
		f.awaitPrecommit(round)
		if locked := f.round().LockedBlock.HashesTo(b.id.Hash); locked == released {
			t.Fatalf("a later majority has released the lock: %t; the node is locked after a restart: %t", released, locked)
		}
	}
}

// After a rollback and a bug fix, a node can be locked on a block that is now invalid. It must not prevote until a later
// quorum releases that consensus lock.
func TestValidatorLockedOnAnInvalidBlockDoesNotPrevote(t *testing.T) {
	f := newFaultyPeer(t)
	f.commitValidBlock()
	for f.proposer(0) == nil || f.proposer(1) == nil {
		f.failRound()
	}
	own, err := nodehome.ReadValidatorKey(f.files.Home(0))
	f.must(err)
	rs, block := f.round(), f.validBlock()
	block.AppHash = make([]byte, 32)
	b := f.encode(block)
	var votes []*types.Vote
	for _, key := range f.validators() {
		votes = append(votes, f.signedVote(key, cmtproto.PrevoteType, rs.Height, rs.Round, b.id))
	}
	f.restartWithProposal(b, append(votes, f.signedVote(own.PrivKey, cmtproto.PrecommitType, rs.Height, rs.Round, b.id))...)
	f.awaitPrecommit(rs.Round)
	f.failRound()
	f.propose(f.encode(f.validBlock()))
	f.until("the signer refuses the prevote", func() bool {
		return strings.Contains(f.nodes[0].validator.NotVoting(), signer.ErrLockRule.Error())
	})
	f.vote(cmtproto.PrevoteType, types.BlockID{})
	f.failRound()
	f.commitValidBlock()
}

// Block sync must write an end-of-height marker to the WAL. Without it, a restart would not replay the next height's
// votes.
func TestBlockSyncWritesTheWALHeightMarkerEvenIfTheSignerIsExternal(t *testing.T) {
	f := newFaultyPeer(t)
	for range 4 {
		f.commitValidBlock()
	}
	chainID := f.nodes[0].Network().ID
	address := devnettest.FreeAddress(t)
	configure := f.o.Configure
	blocks := f.takeChain()
	f.serve = func(_ int, height int64) proto.Message { return &blocksync.Block{Encoded: blocks[height]} }
	f.o.Configure = func(i int, c *config.Config) {
		configure(i, c)
		c.Comet["priv_validator_laddr"] = "tcp://" + address
	}
	dialer := privval.NewSignerDialerEndpoint(cometlog.NewNopLogger(), privval.DialTCPFn(address, time.Minute, ed25519.GenPrivKey()),
		privval.SignerDialerEndpointConnRetries(600))
	external := privval.NewSignerServer(dialer, chainID, types.NewMockPV())
	f.must(external.Start())
	t.Cleanup(func() { _ = external.Stop() })

	node := f.start(0)
	f.claim(1, int64(len(blocks)))
	f.until("block sync ends", func() bool { return !node.engine.Syncing() })
	synced, marked := node.engine.Chain.Height(), int64(0)
	f.must(wal.Scan(f.files.Home(0).ConsensusLogFile(), func(m *cmtcons.WALMessage, _ bool) { marked = max(marked, m.GetEndHeight().GetHeight()) }, nil))
	if synced == 0 || marked != synced {
		t.Errorf("the node synced %d blocks, and its WAL marks the end of height %d", synced, marked)
	}
}
