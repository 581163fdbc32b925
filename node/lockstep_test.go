//go:build long

package node

import (
	"bytes"
	"context"
	"slices"
	"testing"
	"time"

	"github.com/cometbft/cometbft/blocksync"
	"github.com/cometbft/cometbft/consensus"
	cstypes "github.com/cometbft/cometbft/consensus/types"
	cometcrypto "github.com/cometbft/cometbft/crypto"
	"github.com/cometbft/cometbft/evidence"
	"github.com/cometbft/cometbft/p2p"
	"github.com/cometbft/cometbft/p2p/conn"
	bcproto "github.com/cometbft/cometbft/proto/tendermint/blocksync"
	cmtcons "github.com/cometbft/cometbft/proto/tendermint/consensus"
	cmtproto "github.com/cometbft/cometbft/proto/tendermint/types"
	"github.com/cometbft/cometbft/types"
	"github.com/cosmos/gogoproto/proto"

	"github.com/tallystick/tallystick/config"
	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/node/devnet/devnettest"
	"github.com/tallystick/tallystick/node/setup/nodehome"
)

// lockstep is a network of several real validators and a quorum of validators that the test simulates. It advances all
// running nodes through each consensus round together, so that a test sees every proposal and prevote. Node 0 must keep
// running.
type lockstep struct {
	*faultyPeer
	names    []string // names of the real validators
	protocol uint64
	links    []p2p.Peer            // the test's connection to each real validator
	played   []cometcrypto.PrivKey // keys of the simulated validators, in member order
}

// newLockstep prepares a network, and starts no node. The `configure` function must list each node's peers.
func newLockstep(t *testing.T, protocol uint64, names []string, played int, configure func(i int, c *config.Config)) *lockstep {
	f := &faultyPeer{testnet: newTestnetAt(t, len(names)+played, protocol), keys: map[string]cometcrypto.PrivKey{}}
	l := &lockstep{faultyPeer: f, names: names, protocol: protocol, links: make([]p2p.Peer, len(names))}
	f.o.Configure = func(i int, c *config.Config) {
		devnettest.Quick(i, c)
		c.Explorer.Listen = ""
		c.P2P.Peers = nil
		c.Snapshot.Interval = 0
		c.Consensus.TimeoutPrecommit, c.Consensus.TimeoutPrecommitDelta = 10*time.Millisecond, time.Millisecond
		c.Comet = map[string]any{"consensus": map[string]any{"timeout_propose": "1h", "timeout_prevote": "1h"}}
		configure(i, c)
	}
	for i := range played {
		key, err := nodehome.ReadValidatorKey(f.files.Home(len(names) + i))
		f.must(err)
		f.keys[string(key.Address)], l.played = key.PrivKey, append(l.played, key.PrivKey)
	}
	return l
}

// running returns the real validators that are running.
func (l *lockstep) running() (nodes []int) {
	for i := range l.names {
		if l.nodes[i] != nil {
			nodes = append(nodes, i)
		}
	}
	return nodes
}

// resume starts the given nodes, connects to them, and sends them any blocks that they need to catch up with node 0.
func (l *lockstep) resume(nodes ...int) {
	l.t.Helper()
	for _, i := range nodes {
		l.start(i)
		l.links[i] = l.dialNode(i, len(l.names))
		l.tell([]int{i}, blocksync.BlocksyncChannel, &bcproto.StatusResponse{})
	}
	chain := l.nodes[0].engine.Chain
	for _, i := range nodes {
		l.until(l.names[i]+" leaves block sync", func() bool { return !l.nodes[i].engine.Syncing() })
		for height := l.nodes[i].engine.Chain.Height() + 1; height <= chain.Height(); height++ {
			l.supply([]int{i}, l.encode(chain.LoadBlock(height)), chain.LoadSeenCommit(height))
		}
	}
	l.awaitRound(nodes, chain.Height()+1, 0)
}

// tell sends a message to nodes. Later messages on other channels do not overtake it.
func (l *lockstep) tell(nodes []int, channel byte, messages ...proto.Message) {
	l.t.Helper()
	for _, i := range nodes {
		for _, m := range messages {
			l.links[i].Send(p2p.Envelope{ChannelID: channel, Message: m}) // a failed send is detected later, by awaitAll
		}
	}
	l.awaitAll(nodes, "receive the messages", func(i int, _ *cstypes.RoundState) bool {
		return !slices.ContainsFunc(l.links[i].Status().Channels, func(c conn.ChannelStatus) bool { return c.SendQueueSize > 0 })
	})
}

// awaitAll waits until each node's round state satisfies reached. It fails immediately if a node panics or disconnects.
func (l *lockstep) awaitAll(nodes []int, what string, reached func(node int, rs *cstypes.RoundState) bool) {
	l.t.Helper()
	for _, i := range nodes {
		for deadline := time.Now().Add(devnettest.Patience); ; time.Sleep(2 * time.Millisecond) {
			if text := l.nodes[i].engine.Panic(); text != "" {
				l.t.Fatalf("%s exited: %.300s", l.names[i], text)
			}
			rs := l.nodes[i].engine.Consensus.GetRoundState()
			if reached(i, rs) {
				break
			}
			if connected := l.links[i].IsRunning(); !connected || time.Now().After(deadline) {
				l.t.Fatalf("%s does not %s at %d/%d/%s (connected: %t) %s",
					l.names[i], what, rs.Height, rs.Round, rs.Step, connected, l.nodes[i].validator.Paused())
			}
		}
	}
}

func (l *lockstep) awaitRound(nodes []int, height int64, round int32) {
	l.t.Helper()
	l.awaitAll(nodes, "start the next round", func(_ int, rs *cstypes.RoundState) bool {
		return consensus.CompareHRS(rs.Height, rs.Round, rs.Step, height, round, cstypes.RoundStepNewRound) >= 0
	})
}

// sign returns a commit with the simulated validators' precommits for id. A zero id gives nil precommits.
func (l *lockstep) sign(height int64, round int32, id types.BlockID) *types.Commit {
	set, err := l.nodes[0].engine.Chain.LoadValidators(height)
	l.must(err)
	commit := &types.Commit{Height: height, Round: round, BlockID: id}
	for _, v := range set.Validators {
		signature := types.NewCommitSigAbsent()
		if key := l.keys[string(v.Address)]; key != nil {
			signature = l.signedVote(key, cmtproto.PrecommitType, height, round, id).CommitSig()
		}
		commit.Signatures = append(commit.Signatures, signature)
	}
	return commit
}

func (l *lockstep) tellVotes(nodes []int, commit *types.Commit) {
	l.t.Helper()
	var votes []proto.Message
	for i, signature := range commit.Signatures {
		if l.keys[string(signature.ValidatorAddress)] != nil {
			votes = append(votes, &cmtcons.Vote{Vote: commit.GetVote(int32(i)).ToProto()})
		}
	}
	l.tell(nodes, consensus.VoteChannel, votes...)
}

func (l *lockstep) tellParts(nodes []int, height int64, round int32, b encodedBlock) {
	l.t.Helper()
	for i := range int(b.parts.Total()) {
		part, err := b.parts.GetPart(i).ToProto()
		l.must(err)
		l.tell(nodes, consensus.DataChannel, &cmtcons.BlockPart{Height: height, Round: round, Part: *part})
	}
}

func (l *lockstep) tellEvidence(nodes []int, e types.Evidence) {
	l.t.Helper()
	message, err := types.EvidenceToProto(e)
	l.must(err)
	l.tell(nodes, evidence.EvidenceChannel, &cmtproto.EvidenceList{Evidence: []cmtproto.Evidence{*message}})
}

// supply sends a block and its precommits to the given nodes, and waits until they have committed it.
func (l *lockstep) supply(nodes []int, b encodedBlock, commit *types.Commit) {
	l.t.Helper()
	l.awaitRound(nodes, commit.Height, 0)
	l.tellVotes(nodes, commit)
	l.tellParts(nodes, commit.Height, commit.Round, b)
	l.awaitRound(nodes, commit.Height+1, 0)
}

// block returns a block for the current height that is valid, except possibly for its evidence.
func (l *lockstep) block(pieces ...types.Evidence) encodedBlock {
	block := l.validBlock(pieces...)
	if block.Height > 1 && l.protocol < ledger.ProtocolGrowthLimit {
		var err error
		block.Time, err = legacyMedian(block.LastCommit, l.round().LastValidators)
		l.must(err)
	}
	return l.encode(block)
}

// commitBlock commits a block with the given evidence, using only the votes of the simulated validators.
func (l *lockstep) commitBlock(pieces ...types.Evidence) {
	l.t.Helper()
	rs, b := l.round(), l.block(pieces...)
	l.supply(l.running(), b, l.sign(rs.Height, rs.Round, b.id))
}

// nextRound ends the current round without a block.
func (l *lockstep) nextRound() {
	l.t.Helper()
	rs := l.round()
	l.tellVotes(l.running(), l.sign(rs.Height, rs.Round, types.BlockID{}))
	l.awaitRound(l.running(), rs.Height, rs.Round+1)
}

// realProposer returns the index of the running node that proposes in this round, or -1 if there is none.
func (l *lockstep) realProposer() int {
	address := l.round().Validators.GetProposer().Address
	return slices.IndexFunc(l.nodes, func(n *Node) bool { return n != nil && bytes.Equal(n.engine.PubKey.Address(), address) })
}

// proposalOf waits until the given node has proposed, and returns its proposal and block.
func (l *lockstep) proposalOf(node int) (proposal *types.Proposal, block *types.Block) {
	l.t.Helper()
	l.awaitAll([]int{node}, "propose", func(_ int, rs *cstypes.RoundState) bool {
		proposal, block = rs.Proposal, rs.ProposalBlock
		return rs.Step >= cstypes.RoundStepPrevote
	})
	return proposal, block
}

// poll delivers a proposal, and returns whether each running node prevotes for it.
func (l *lockstep) poll(proposal *types.Proposal, b encodedBlock) map[int]bool {
	l.t.Helper()
	l.tell(l.running(), consensus.DataChannel, &cmtcons.Proposal{Proposal: *proposal.ToProto()})
	l.tellParts(l.running(), proposal.Height, proposal.Round, b)
	accepts := map[int]bool{}
	l.awaitAll(l.running(), "prevote", func(i int, rs *cstypes.RoundState) bool {
		vote := rs.Votes.Prevotes(proposal.Round).GetByAddress(l.nodes[i].engine.PubKey.Address())
		accepts[i] = vote != nil && vote.BlockID.Equals(b.id)
		return vote != nil
	})
	return accepts
}

// snapshotNow takes a snapshot on node 0. It commits two more blocks, which the snapshot's proof needs.
func (l *lockstep) snapshotNow() {
	l.t.Helper()
	height := ledger.Height(l.round().Height - 1)
	ctx, started := context.WithCancel(l.t.Context())
	defer started()
	_, _ = l.nodes[0].snapshots.TakeNow(ctx, func(string) { started() }) // returns early; the snapshot finishes in the background
	l.commitBlock()
	l.commitBlock()
	l.until("the snapshot is complete", func() bool { return slices.Contains(l.nodes[0].snapshots.Heights(), height) })
}

// doubleVote returns double-signing evidence against the key's validator, or nil if it had no voting power at that
// height.
func (l *lockstep) doubleVote(key cometcrypto.PrivKey, height int64) types.Evidence {
	meta := l.nodes[0].engine.Chain.LoadBlockMeta(height)
	set, err := l.nodes[0].engine.Chain.LoadValidators(height)
	l.must(err)
	index, _ := set.GetByAddress(key.PubKey().Address())
	if index < 0 {
		return nil
	}
	a, b := l.signedVote(key, cmtproto.PrevoteType, height, 0, meta.BlockID), l.signedVote(key, cmtproto.PrevoteType, height, 0, types.BlockID{})
	a.ValidatorIndex, b.ValidatorIndex = index, index
	e, err := types.NewDuplicateVoteEvidence(a, b, meta.Header.Time, set)
	l.must(err)
	return e
}

// lightClientAttack returns evidence that all simulated validators signed a forged block at height common+1.
func (l *lockstep) lightClientAttack(common int64) types.Evidence {
	chain := l.nodes[0].engine.Chain
	trusted := chain.LoadBlockMeta(common + 1)
	forged, id := trusted.Header, trusted.BlockID
	forged.AppHash = cometcrypto.CRandBytes(32)
	id.Hash = forged.Hash()
	before, err := chain.LoadValidators(common)
	l.must(err)
	signers, err := chain.LoadValidators(common + 1)
	l.must(err)
	e := &types.LightClientAttackEvidence{
		CommonHeight: common, TotalVotingPower: before.TotalVotingPower(), Timestamp: chain.LoadBlockMeta(common).Header.Time,
		ConflictingBlock: &types.LightBlock{SignedHeader: &types.SignedHeader{Header: &forged, Commit: l.sign(common+1, 0, id)}, ValidatorSet: signers},
	}
	e.ByzantineValidators = e.GetByzantineValidators(before, &types.SignedHeader{Header: &trusted.Header})
	return e
}
