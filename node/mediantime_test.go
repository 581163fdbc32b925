//go:build long

package node

import (
	"os"
	"testing"
	"time"

	"github.com/cometbft/cometbft/consensus"
	cstypes "github.com/cometbft/cometbft/consensus/types"
	cmtcons "github.com/cometbft/cometbft/proto/tendermint/consensus"
	cmtproto "github.com/cometbft/cometbft/proto/tendermint/types"
	sm "github.com/cometbft/cometbft/state"
	"github.com/cometbft/cometbft/types"

	"github.com/tallystick/tallystick/config"
	"github.com/tallystick/tallystick/ledger"
)

type median func(*types.Commit, *types.ValidatorSet) (time.Time, error)

var legacyMedian, strictMedian median = sm.MedianTimeLegacy, sm.MedianTime

// newMedianPeer returns a faultyPeer for block time tests. Its node never treats a block's timestamp as too old.
func newMedianPeer(t *testing.T, protocol uint64, skip ...uint64) *faultyPeer {
	f := newStoppedFaultyPeerAt(t, protocol)
	configure := f.o.Configure
	f.o.Configure = func(i int, c *config.Config) {
		configure(i, c)
		c.Consensus.SkipUpgrades, c.Consensus.HeartbeatInterval = skip, time.Hour
	}
	f.connect()
	return f
}

// commitUnanimously commits the proposed block with all four precommits, and adds `ahead` to the last two timestamps.
// With four timestamps, the legacy and strict median rules give different times for the next block.
func (f *faultyPeer) commitUnanimously(ahead time.Duration) {
	f.t.Helper()
	id, rs := f.prevote(), f.round()
	if id.IsZero() {
		f.t.Fatalf("the node rejected block %d", rs.Height)
	}
	f.vote(cmtproto.PrevoteType, id)
	f.await("the node precommits", func(*cstypes.RoundState) bool { return !rs.Votes.Precommits(rs.Round).BitArray().IsEmpty() })
	precommit := func(i int, ahead time.Duration) *types.Vote {
		key := f.validators()[i]
		vote := f.signedVote(key, cmtproto.PrecommitType, rs.Height, rs.Round, id)
		vote.Timestamp = vote.Timestamp.Add(ahead)
		var err error
		vote.Signature, err = key.Sign(types.VoteSignBytes(f.nodes[0].Network().ID, vote.ToProto()))
		f.must(err)
		return vote
	}
	// Add two precommits directly to the vote set. Otherwise consensus would commit at the third and ignore the fourth.
	for _, vote := range []*types.Vote{precommit(0, 0), precommit(1, ahead)} {
		_, err := rs.Votes.Precommits(rs.Round).AddVote(vote)
		f.must(err)
	}
	f.send(consensus.VoteChannel, &cmtcons.Vote{Vote: precommit(2, ahead).ToProto()})
	f.await("the node commits", func(now *cstypes.RoundState) bool { return now.Height > rs.Height })
}

// ownBlock advances rounds until the node is the proposer, and returns the block that it proposes.
func (f *faultyPeer) ownBlock() *types.Block {
	f.t.Helper()
	for f.failRound(); f.proposer(0) != nil; {
		f.failRound()
	}
	if id := f.prevote(); id.IsZero() {
		f.t.Fatal("the node rejected its own block")
	}
	return f.round().ProposalBlock
}

// wantMedian checks that the node computes block time with the rule `right`, and rejects a block that uses `wrong`. It
// then commits a block.
func (f *faultyPeer) wantMedian(right, wrong median) {
	f.t.Helper()
	own := f.ownBlock()
	dated := func(m median) *types.Block {
		block := f.blockOf(own.Txs)
		var err error
		block.Time, err = m(block.LastCommit, f.round().LastValidators)
		f.must(err)
		return block
	}
	if want, other := dated(right).Time, dated(wrong).Time; !own.Time.Equal(want) || want.Equal(other) {
		f.t.Fatalf("block %d has the time %s, want %s and not %s", own.Height, own.Time, want, other)
	}
	f.takeTurn()
	f.wantRejected("the wrong median", f.encode(dated(wrong)))
	f.failRound()
	f.takeTurn()
	f.propose(f.encode(dated(right)))
	f.commitUnanimously(0)
}

func TestBlockTimeRuleDependsOnProtocol(t *testing.T) {
	const upgradeHeight = 3
	for name, skip := range map[string][]uint64{"upgraded": nil, "skipped": {upgradeHeight}} {
		t.Run(name, func(t *testing.T) {
			f := newMedianPeer(t, ledger.ProtocolAllowances, skip...)
			upgrade := &ledger.ScheduleUpgradeAction{Version: ledger.ProtocolGrowthLimit, Height: upgradeHeight, Name: "next"}
			proposal := f.act(0, &ledger.Propose{Actions: ledger.ActionList{upgrade}, VotingPeriod: 3600})
			yes := &ledger.CastVote{Proposal: 1, Choice: ledger.ChoiceYes}
			f.takeTurn()
			f.propose(f.encode(f.blockOf(types.Txs{proposal.Raw, f.act(1, yes).Raw, f.act(2, yes).Raw})))
			f.commitUnanimously(0)
			for f.round().Height <= upgradeHeight {
				f.wantMedian(legacyMedian, strictMedian)
			}
			if version := f.nodes[0].engine.Chain.LoadBlockMeta(upgradeHeight).Header.Version.App; version != upgrade.Version {
				t.Fatalf("the header at the upgrade height has version %d", version)
			}
			if skip == nil {
				f.wantMedian(strictMedian, legacyMedian)
			} else {
				f.wantMedian(legacyMedian, strictMedian)
			}
			f.reach(0, upgradeHeight+1)
			f.checkReceiptProof(t, proposal.Hash)
			f.stop(0)
			f.wantAudit(0)
		})
	}
}

func TestNetworkStartedAtProtocol4UsesTheNewBlockTimeRule(t *testing.T) {
	f := newMedianPeer(t, ledger.ProtocolGrowthLimit)
	f.ownBlock()
	f.commitUnanimously(0)
	f.wantMedian(strictMedian, legacyMedian)
}

func TestNodeProposesValidBlocksUnderTheOldBlockTimeRule(t *testing.T) {
	f := newMedianPeer(t, ledger.ProtocolAllowances)
	f.ownBlock()
	f.commitUnanimously(2 * time.Hour)
	f.ownBlock()

	body := f.transfer(f.nodes[0].Network(), 0).Body
	// The old (legacy) and new (strict) median rules give different block times. The transaction expires between the two.
	body.ValidUntil = ledger.UnixTime(time.Now().Add(time.Hour).Unix())
	tx, _ := ledger.Sign(f.nodes[0].Network(), body, ledger.SchemeBodyHash, f.testnet.keys[0])
	if verdict, err := submit(t.Context(), f.nodes[0].Backend(), tx.Raw); err != nil || verdict.Code != ledger.Applied {
		t.Fatalf("submit: %v, %v", verdict.Code, err)
	}
	f.sendEvidence(f.doubleSigning(f.validators()[0], 0))
	before := f.createdProposals()
	block := f.ownBlock()
	if len(block.Txs) != 1 || f.round().Proposal.POLRound != -1 || f.createdProposals() != before+1 {
		t.Fatalf("the next turn should create and count a new block with the transaction: %v", block)
	}
	f.until("the node proposes the evidence", func() bool { return len(f.proposedEvidence()) == 1 })

	id, round := f.prevote(), f.round().Round
	f.vote(cmtproto.PrevoteType, id)
	f.await("the node precommits", func(rs *cstypes.RoundState) bool { return !rs.Votes.Precommits(round).BitArray().IsEmpty() })
	f.stop(0)
	f.must(os.Remove(f.files.Home(0).MempoolFile())) // as after a crash, so the node cannot build the same block again
	f.connect()
	f.await("the node replays its WAL", func(rs *cstypes.RoundState) bool { return rs.ValidRound == round })
	if !f.ownBlock().HashesTo(id.Hash) || f.round().Proposal.POLRound != round {
		t.Fatalf("the node proposes %v, want the block that had a majority in round %d", f.round().Proposal, round)
	}
	f.commitUnanimously(0)
	f.wantMedian(legacyMedian, strictMedian)
}

func (f *faultyPeer) createdProposals() float64 {
	families, err := f.nodes[0].registry.Gather()
	f.must(err)
	for _, family := range families {
		if family.GetName() == "cometbft_consensus_proposal_create_count" {
			return family.Metric[0].Counter.GetValue()
		}
	}
	return 0
}
