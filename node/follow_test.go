//go:build long

package node

import (
	"bytes"
	"log/slog"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/cometbft/cometbft/consensus"
	cstypes "github.com/cometbft/cometbft/consensus/types"
	"github.com/cometbft/cometbft/p2p"
	bcproto "github.com/cometbft/cometbft/proto/tendermint/blocksync"
	cmtcons "github.com/cometbft/cometbft/proto/tendermint/consensus"
	cmtproto "github.com/cometbft/cometbft/proto/tendermint/types"
	"github.com/cometbft/cometbft/types"
	"github.com/cosmos/gogoproto/proto"

	"github.com/tallystick/tallystick/node/comet/blocksync"
	"github.com/tallystick/tallystick/node/setup/nodehome"
	"github.com/tallystick/tallystick/node/validator/signer"
)

// leadingPeer is a faultyPeer whose validators commit blocks without the node, and supply them only on request.
type leadingPeer struct {
	*faultyPeer
	blocks  sync.Map     // the response for each height
	served  atomic.Int64 // the number of blocks sent
	delayed atomic.Bool  // the node has delayed messages beyond a peer's allowance
}

// newLeadingPeer returns a network whose node has committed two blocks in consensus.
func newLeadingPeer(t *testing.T) *leadingPeer {
	l := &leadingPeer{faultyPeer: newStoppedFaultyPeer(t)}
	l.serve = func(_ int, height int64) proto.Message {
		block, _ := l.blocks.Load(height)
		response, _ := block.(proto.Message)
		if _, is := response.(*blocksync.Block); is {
			l.served.Add(1)
		}
		return response
	}
	l.log = slog.New(slog.NewTextHandler(l, &slog.HandlerOptions{Level: slog.LevelWarn}))
	l.connect()
	l.commitValidBlock()
	l.commitValidBlock()
	return l
}

// Write receives the node's log.
func (l *leadingPeer) Write(line []byte) (int, error) {
	l.delayed.CompareAndSwap(false, bytes.Contains(line, []byte("delaying a peer")))
	return len(line), nil
}

// extend signs empty blocks up to a height. The `alter` function, if set, changes each block first.
func (l *leadingPeer) extend(top int64, alter func(*types.Block)) {
	state, commit := l.nodes[0].engine.Consensus.GetState(), l.validBlock().LastCommit
	for height := state.LastBlockHeight + 1; height <= top; height++ {
		block, err := state.MakeBlock(height, nil, commit, nil, state.Validators.GetProposer().Address)
		l.must(err)
		if alter != nil {
			alter(block)
		}
		id := l.encode(block).id
		message, err := block.ToProto()
		l.must(err)
		l.blocks.Store(height, &blocksync.Block{Encoded: l.marshal(message)})
		votes := types.NewVoteSet(state.ChainID, height, 0, cmtproto.PrecommitType, state.Validators)
		for _, key := range l.keys {
			_, err := votes.AddVote(l.signedVote(key, cmtproto.PrecommitType, height, 0, id))
			l.must(err)
		}
		commit = votes.MakeExtendedCommit(types.ABCIParams{}).ToCommit()
		state.LastBlockHeight, state.LastBlockID, state.LastBlockTime = height, id, block.Time
	}
}

func (l *leadingPeer) announce(top int64) {
	l.send(consensus.StateChannel, &cmtcons.NewRoundStep{Height: top + 1, Step: uint32(cstypes.RoundStepNewHeight)})
}

// awaitFetched waits for every block that can be fetched. No block contains the commit of the top one.
func (l *leadingPeer) awaitFetched(top int64) {
	l.t.Helper()
	l.await("the node has fetched the blocks", func(rs *cstypes.RoundState) bool { return rs.Height == top && rs.Step > cstypes.RoundStepNewHeight })
}

func atHeight(height int64, alter func(*types.Block)) func(*types.Block) {
	return func(b *types.Block) {
		if b.Height == height {
			alter(b)
		}
	}
}

func TestRunningValidatorFetchesMissedBlocksAndVotesAgain(t *testing.T) {
	l := newLeadingPeer(t)
	l.extend(100, nil)
	l.announce(100)
	l.awaitFetched(100)
	l.commitValidBlock()
	l.stop(0)
	l.wantAudit(0)
}

// The peer sends several allowances of votes in all, but far less than one for each block.
func TestVotesForPassedHeightsDoNotDelayFetching(t *testing.T) {
	l := newLeadingPeer(t)
	l.takeTurn()
	vote := &cmtcons.Vote{Vote: l.signedVote(l.proposer(0), cmtproto.PrevoteType, 1, 0, types.BlockID{}).ToProto()}
	l.extend(20, nil)
	for top := int64(4); top <= 20 && !l.delayed.Load(); top++ {
		for range 500 {
			l.send(consensus.VoteChannel, vote)
		}
		l.drain()
		l.announce(top)
		l.awaitFetched(top)
	}
	if l.delayed.Load() {
		t.Error("the node delayed the peer's messages")
	}
}

func TestUnknownOwnVoteInAFetchedCommitPausesVoting(t *testing.T) {
	l := newLeadingPeer(t)
	own, err := nodehome.ReadValidatorKey(l.files.Home(0))
	l.must(err)
	l.keys[string(own.Address)] = own.PrivKey
	l.extend(4, nil) // the only fetched commit is in no stored block, so no later check of the chain can find it
	l.announce(4)
	l.awaitFetched(4)
	if hold, err := signer.ReadHold(l.files.Home(0).ValidatorPauseFile()); err != nil || hold == nil || hold.Height != 3 {
		t.Errorf("the pause is %+v: %v", hold, err)
	}
}

// The evidence pool of consensus would reject this block, because the live round has no majority for it.
func TestFetchedBlockIsAcceptedWithEvidenceThatTheNodeCannotVerify(t *testing.T) {
	l := newLeadingPeer(t)
	piece, err := types.NewMockDuplicateVoteEvidence(1, time.Now(), l.nodes[0].Network().ID)
	l.must(err)
	l.extend(5, atHeight(4, func(b *types.Block) {
		b.Evidence = types.EvidenceData{Evidence: types.EvidenceList{piece}}
		b.EvidenceHash = b.Evidence.Hash()
	}))
	l.announce(5)
	l.awaitFetched(5)
}

func TestFetchedBlockThatCannotBeExecutedStopsTheNodeWithAdvice(t *testing.T) {
	for advice, alter := range map[string]func(*types.Block){
		"Consensus panic":      func(b *types.Block) { b.AppHash = make([]byte, 32) },
		"this machine's clock": func(b *types.Block) { b.Time = b.Time.Add(time.Hour) },
	} {
		t.Run(advice, func(t *testing.T) {
			l := newLeadingPeer(t)
			l.extend(8, atHeight(5, alter))
			l.announce(8)
			l.until("the node fails", l.failed)
			err := l.nodes[0].Wait()
			errorContains(t, err, "stopped at height 5")
			errorContains(t, err, advice)
		})
	}
}

func (l *leadingPeer) failed() bool {
	select {
	case <-l.nodes[0].Failed():
		return true
	default:
		return false
	}
}

// The peer's first blocks are validly signed, but have another parent. The node must keep running, and ask that peer again.
func TestPeerThatServedAnotherHistoryIsUsedAgainLater(t *testing.T) {
	l := newLeadingPeer(t)
	l.extend(4, atHeight(3, func(b *types.Block) { b.LastBlockID.Hash = bytes.Repeat([]byte{1}, 32) }))
	l.announce(4)
	l.until("the node has requested both blocks", func() bool { return l.served.Load() >= 2 })
	l.extend(6, nil)
	l.announce(6)
	l.awaitFetched(6)
	if l.failed() {
		t.Error(l.nodes[0].Wait())
	}
}

func TestNodeStopsCleanlyWhileItIngestsBlocks(t *testing.T) {
	l := newLeadingPeer(t)
	node := l.nodes[0]
	l.extend(500, nil)
	l.announce(500)
	l.reach(0, 10)
	l.stop(0)
	if text := node.engine.Panic(); text != "" {
		t.Errorf("consensus panicked: %s", text)
	}
	l.wantAudit(0)
}

// The halt for an upgrade ends consensus in the same way.
func TestNodeStopsIfItFetchesABlockAfterConsensusHasPanicked(t *testing.T) {
	l := newLeadingPeer(t)
	l.extend(10, nil)
	l.takeTurn()
	block := l.validBlock()
	block.AppHash = make([]byte, 32)
	invalid := l.encode(block)
	l.propose(invalid)
	l.prevote()
	l.vote(cmtproto.PrecommitType, invalid.id)
	l.until("consensus panics", l.failed)
	var ingesting atomic.Bool
	l.nodes[0].engine.OnFetchedCommit(func(*types.Commit) { ingesting.Store(true) })
	l.announce(10)
	l.until("the node passes a block to consensus", ingesting.Load)
	l.stop(0)
}

func TestOnePeerMakesANodeUnreadyOnlyWithAValidCommit(t *testing.T) {
	l := newLeadingPeer(t)
	node := l.nodes[0]
	l.extend(200, nil)
	for height := range int64(100) { // the node cannot advance
		l.blocks.Store(height, &bcproto.NoBlockResponse{Height: height})
	}
	top, _ := l.blocks.Load(int64(200))
	var forged cmtproto.Block
	l.must(forged.Unmarshal(top.(*blocksync.Block).Encoded))
	forged.Header.Height, forged.LastCommit.Height = 300, 299
	l.blocks.Store(int64(300), &blocksync.Block{Encoded: l.marshal(&forged)})
	claim := func(height int64) {
		l.peer.Send(p2p.Envelope{ChannelID: blocksync.Channel, Message: &bcproto.StatusResponse{Base: 1, Height: height}})
	}
	claim(300)
	l.until("the node has asked for a proof twice", func() bool { return l.served.Load() >= 2 })
	if proven := node.engine.ProvenHeight(); proven != 0 {
		t.Fatalf("a forged commit has proven height %d", proven)
	}
	claim(200)
	l.until("the node is unready", func() bool {
		return node.engine.ProvenHeight() == 199 && strings.Contains(strings.Join(node.monitor.Unready(), "; "), "peers are at block 199")
	})
}
