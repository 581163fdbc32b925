//go:build long

package node

import (
	"fmt"
	"os"
	"slices"
	"testing"
	"time"

	"github.com/cometbft/cometbft/consensus"
	cmtcons "github.com/cometbft/cometbft/proto/tendermint/consensus"
	cmtproto "github.com/cometbft/cometbft/proto/tendermint/types"
	"github.com/cometbft/cometbft/types"
	"github.com/cosmos/gogoproto/proto"

	"github.com/tallystick/tallystick/config"
	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/node/comet/blocksync"
	"github.com/tallystick/tallystick/node/comet/chaindb"
	"github.com/tallystick/tallystick/node/setup/layout"
	"github.com/tallystick/tallystick/tools/audit"
)

// evidenceNet has two real validators, which are not connected to each other, and seven that the test simulates. The
// simulated validators still have a quorum if two of them lose their voting power.
type evidenceNet struct {
	*lockstep
	joining bool // if true, node 1 is configured with node 0 as its peer
}

// newEvidenceNet commits six blocks. Evidence expires after the given number of blocks.
func newEvidenceNet(t *testing.T, protocol uint64, age int64) *evidenceNet {
	t.Parallel()
	n := &evidenceNet{}
	n.lockstep = newLockstep(t, protocol, []string{"node 0", "node 1"}, 7, func(i int, c *config.Config) {
		if i == 1 && n.joining {
			c.P2P.Peers = []string{n.files.Identities[0].NodeID + "@" + n.o.Address(0, layout.PeerPorts)}
		}
	})
	n.setEvidenceAge(age, time.Nanosecond)
	n.resume(0)
	for range 6 {
		n.commitBlock()
	}
	return n
}

// joinSecondNode starts node 1 from a new snapshot. The node has no block headers below firstHeader.
func (n *evidenceNet) joinSecondNode(firstHeader ledger.Height) {
	n.snapshotNow()
	n.joining = true
	_, err := n.join(1)
	n.must(err)
	n.joining = false
	n.forgetHeaders(1, firstHeader)
	n.must(os.RemoveAll(n.files.Home(1).ValidatorPauseFile()))
	n.resume(1)
}

// proposedBy advances rounds until the given node is the proposer, and returns the evidence in its proposal.
func (n *evidenceNet) proposedBy(node int) types.EvidenceList {
	n.t.Helper()
	for n.nextRound(); n.realProposer() != node; {
		n.nextRound()
	}
	_, block := n.proposalOf(node)
	return block.Evidence.Evidence
}

// accepts proposes a block that contains evidence e, and reports whether the given node prevotes for it.
func (n *evidenceNet) accepts(node int, e types.Evidence) bool {
	n.t.Helper()
	for n.nextRound(); n.proposer(0) == nil; {
		n.nextRound()
	}
	b := n.block(e)
	return n.poll(n.proposal(b, -1), b)[node]
}

func TestExpiredEvidenceIsNotProposed(t *testing.T) {
	n := newEvidenceNet(t, ledger.Protocol, 4)
	recent, old := n.doubleVote(n.played[0], 6), n.doubleVote(n.played[1], 3)
	n.tellEvidence(n.running(), recent) // CometBFT next prunes its evidence pool when this evidence expires
	n.commitBlock()
	n.tellEvidence(n.running(), old)
	if got := n.proposedBy(0); len(got) != 2 {
		t.Fatalf("the node proposes %d pieces of valid evidence, want 2", len(got))
	}
	n.commitBlock()
	if got := n.proposedBy(0); got.Has(old) || !got.Has(recent) {
		t.Errorf("the node proposes the evidence %v", got)
	}
	if n.accepts(0, old) {
		t.Error("the node prevotes for expired evidence")
	}

	// The other validators prevote for the block with expired evidence, as earlier releases would. The node locks on that
	// block, and must restore this consensus lock from its WAL after a restart.
	rs, b := n.round(), n.block(old)
	for _, key := range n.played {
		n.tell(n.running(), consensus.VoteChannel, &cmtcons.Vote{Vote: n.signedVote(key, cmtproto.PrevoteType, rs.Height, rs.Round, b.id).ToProto()})
	}
	n.awaitPrecommit(rs.Round)
	n.stop(0)
	n.resume(0)
	n.awaitPrecommit(rs.Round)
	if !n.round().LockedBlock.HashesTo(b.id.Hash) {
		t.Error("the node has lost its lock")
	}
	n.commitBlock(old)
}

func TestBlockSyncAndAuditAcceptBlocksWithExpiredOrRepeatedEvidence(t *testing.T) {
	n := newEvidenceNet(t, ledger.Protocol, 4)
	valid := n.doubleVote(n.played[0], 6)
	n.commitBlock(valid)
	n.commitBlock(valid)
	n.commitBlock(n.doubleVote(n.played[1], 1))
	for range 3 {
		n.commitBlock()
	}
	if left := n.round().Validators.Size(); left != 7 {
		t.Errorf("%d of 9 validators are left, but committed evidence must be executed", left)
	}
	blocks := n.takeChain()
	n.serve = func(_ int, height int64) proto.Message { return &blocksync.Block{Encoded: blocks[height]} }
	n.start(0)
	n.claim(len(n.names), int64(len(blocks)))
	n.reach(0, 10)
	n.stop(0)
	report, err := audit.OfHome(t.Context(), n.files.Home(0), auditOptions(t))
	n.must(err)
	var got []string
	for _, b := range report.FaultyBlocks {
		got = append(got, fmt.Sprintf("%d %s", b.Height, b.Flaw))
	}
	if want := []string{"8 repeatedEvidence", "9 expiredEvidence"}; !slices.Equal(got, want) {
		t.Errorf("the audit reports %q, want %q", got, want)
	}
}

func TestRecoveredNodeDoesNotProposeCommittedEvidence(t *testing.T) {
	for _, protocol := range []uint64{ledger.FirstProtocol, ledger.Protocol} {
		t.Run(fmt.Sprint("protocol ", protocol), func(t *testing.T) {
			n := newEvidenceNet(t, protocol, 100)
			committed := n.doubleVote(n.played[0], 5)
			n.commitBlock(committed)
			n.commitBlock()
			n.joinSecondNode(1)
			n.stop(0)
			n.must(os.RemoveAll(chaindb.DBPath(n.files.Home(0).DataDir(), chaindb.EvidenceDB)))
			n.resume(0)

			uncommitted := n.doubleVote(n.played[1], 7) // older than the snapshot
			n.tellEvidence(n.running(), committed)
			n.tellEvidence(n.running(), uncommitted)
			for node, name := range n.names {
				if got := n.proposedBy(node); got.Has(committed) || !got.Has(uncommitted) {
					t.Errorf("%s proposes the evidence %v", name, got)
				}
				// Node 1 joined from a snapshot and lacks the block with the evidence. It can detect the repetition only
				// from protocol 4, where the ledger records the punishment.
				if (node == 0 || protocol >= ledger.ProtocolGrowthLimit) && n.accepts(node, committed) {
					t.Errorf("%s prevotes for repeated evidence", name)
				}
			}
		})
	}
}

func TestNodeCommitsBlockWithUnverifiableEvidence(t *testing.T) {
	n := newEvidenceNet(t, ledger.Protocol, 100)
	n.joinSecondNode(5)
	for _, e := range []types.Evidence{n.doubleVote(n.played[0], 2), n.lightClientAttack(2)} {
		if !n.accepts(0, e) || n.accepts(1, e) {
			t.Errorf("only the node that can verify %T must prevote for it", e)
		}
		n.commitBlock(e)
	}
	n.tellEvidence(n.running(), n.doubleVote(n.played[1], 3)) // unverifiable evidence must not disconnect its sender
	n.commitBlock()
}

// The evidence pool has a limit per validator. A validator reaches that limit with nearly expired evidence against
// itself, and then double-signs. The new offence must still be punished.
func TestDoubleSigningIsPunishedEvenIfOldEvidenceFillsThePool(t *testing.T) {
	n := newEvidenceNet(t, ledger.Protocol, 4)
	offender := n.played[0]
	for range 10 {
		n.tellEvidence(n.running(), n.doubleVote(offender, 2))
	}
	for _, id := range []types.BlockID{n.block().id, {}} {
		n.tell(n.running(), consensus.VoteChannel, &cmtcons.Vote{Vote: n.signedVote(offender, cmtproto.PrevoteType, 7, 0, id).ToProto()})
	}
	n.commitBlock()
	proposed := n.proposedBy(0)
	if len(proposed) != 1 || proposed[0].Height() != 7 {
		t.Fatalf("the node proposes the evidence %v, want one piece for height 7", proposed)
	}
	n.commitBlock(proposed...)
	n.commitBlock()
	if n.round().Validators.HasAddress(offender.PubKey().Address()) {
		t.Error("the offender keeps its voting power")
	}
}
