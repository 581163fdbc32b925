//go:build long

package node

import (
	"flag"
	"fmt"
	"math/rand/v2"
	"os"
	"slices"
	"testing"
	"time"

	cometcrypto "github.com/cometbft/cometbft/crypto"
	"github.com/cometbft/cometbft/types"

	"github.com/tallystick/tallystick/config"
	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/node/comet/chaindb"
	"github.com/tallystick/tallystick/node/setup/layout"
	"github.com/tallystick/tallystick/tools/audit"
	"github.com/tallystick/tallystick/tools/recovery"
)

var (
	verdictSeed = flag.Uint64("verdict.seed", 0, "the first seed of TestAllNodesAgreeOnEvidenceValidity")
	verdictRuns = flag.Uint64("verdict.runs", 1, "the number of seeds that it tries")
)

// Indexes of the real validators in a verdictRun, named after how each got its data.
const (
	genesisNode = iota
	restartedNode
	restoredNode
	prunedNode
	joinedNode // joined from a snapshot, and cannot fetch older headers
)

var historyNames = []string{"the node from genesis", "the restarted node", "the restored node", "the pruned node", "the joined node"}

const (
	verdictAge       = 6 // maximum age of evidence, and retention of the pruned node, in blocks
	verdictOffenders = 3 // number of simulated validators that double-sign; the rest still form a quorum
	verdictHeights   = 6 // number of heights at which the nodes' votes are compared
)

// Nodes that were restarted, restored, pruned or joined from a snapshot must agree on which evidence is valid. They
// receive evidence close to its expiry, and a majority commits some of it, valid or not. These rules must hold:
//
//   - A node proposes only valid evidence.
//   - A node that has the blocks since the offence prevotes for evidence if and only if it is valid.
//   - Every node follows the majority, and none blames a member or disconnects a peer.
//   - The chain passes an audit, which reports the blocks with invalid evidence, and a restore from an archive.
func TestAllNodesAgreeOnEvidenceValidity(t *testing.T) {
	t.Parallel()
	for seed := *verdictSeed; seed < *verdictSeed+*verdictRuns; seed++ {
		protocol := ledger.Protocol - seed%2
		t.Run(fmt.Sprintf("seed %d with protocol %d", seed, protocol), func(t *testing.T) {
			v := newVerdictRun(t, protocol, seed)
			for step := range verdictHeights {
				if step%3 == 1 {
					v.recoverNodes(step)
				}
				v.circulateEvidence(step)
				v.compareVerdicts()
				v.commitSome(step)
			}
			v.checkChain()
		})
	}
}

type verdictRun struct {
	*lockstep
	random    *rand.Rand
	backup    string
	joining   bool               // if true, joinedNode is configured with node 0 as its peer
	created   types.EvidenceList // recently generated evidence, all correctly signed
	committed types.EvidenceList
	faulty    []ledger.Height // heights of the blocks with expired or repeated evidence
}

// newVerdictRun starts a network, and runs it until the oldest headers have been pruned.
func newVerdictRun(t *testing.T, protocol, seed uint64) *verdictRun {
	v := &verdictRun{random: rand.New(rand.NewPCG(seed, 0)), backup: t.TempDir()}
	v.lockstep = newLockstep(t, protocol, historyNames, 2*len(historyNames)+1+verdictOffenders, func(i int, c *config.Config) {
		if i != genesisNode && (i != joinedNode || v.joining) {
			c.P2P.Peers = []string{v.files.Identities[genesisNode].NodeID + "@" + v.o.Address(genesisNode, layout.PeerPorts)}
		}
		if i == prunedNode {
			c.Snapshot.Interval, c.Storage.Keep = time.Second, fmt.Sprint(verdictAge, " blocks")
		}
	})
	v.setEvidenceAge(verdictAge, time.Nanosecond)
	v.resume(genesisNode, restartedNode, restoredNode, prunedNode)
	v.until("a node has pruned", func() bool {
		v.commitBlock()
		return v.nodes[prunedNode].engine.Chain.LoadBlockMeta(1) == nil
	})
	_, _, err := recovery.Backup(t.Context(), string(v.files.Home(restoredNode)), v.backup, quietly)
	v.must(err)
	return v
}

func (v *verdictRun) tip() int64 { return v.round().Height - 1 }

// offender returns the key of the validator that is punished for double-signing in the given step. Punishment removes its
// voting power, so each step that calls recoverNodes switches to a new offender.
func (v *verdictRun) offender(step int) cometcrypto.PrivKey { return v.played[(step+2)/3] }

func (v *verdictRun) expired(e types.Evidence) bool { return v.tip()-e.Height() > verdictAge }

// permits reports whether evidence is valid in the next block: neither expired nor already committed.
func (v *verdictRun) permits(e types.Evidence) bool { return !v.expired(e) && !v.committed.Has(e) }

func (v *verdictRun) describe(e types.Evidence) string {
	return fmt.Sprintf("%T for height %d in block %d (expired: %t, committed: %t)", e, e.Height(), v.tip()+1, v.expired(e), v.committed.Has(e))
}

// recoverNodes restarts one node, restores a second from a backup, and joins a third from a snapshot. The second and
// third miss five blocks, so they cannot double-sign and their voting pause is removed.
func (v *verdictRun) recoverNodes(step int) {
	v.stop(restoredNode, joinedNode)
	v.commitBlock()
	v.commitBlock()
	v.circulateEvidence(step)
	v.commitSome(step)
	v.snapshotNow()
	v.stop(restartedNode)
	if v.random.IntN(2) == 0 {
		v.must(os.RemoveAll(chaindb.DBPath(v.files.Home(restartedNode).DataDir(), chaindb.EvidenceDB)))
	}

	v.forget(restoredNode)
	_, err := recovery.RestoreBackup(v.t.Context(), v.backup, string(v.files.Home(restoredNode)),
		recovery.RestoreOptions{Options: recovery.Options{Log: v.log}}, quietly)
	v.must(err)

	v.forget(joinedNode)
	v.joining = true
	joined, err := v.join(joinedNode)
	v.must(err)
	v.joining = false
	v.forgetHeaders(joinedNode, joined.Height-2)

	for _, i := range []int{restoredNode, joinedNode} {
		v.must(os.RemoveAll(v.files.Home(i).ValidatorPauseFile()))
	}
	v.resume(restartedNode, restoredNode, joinedNode)
}

// circulateEvidence resends the committed evidence to all nodes. It also sends new evidence of several ages to random
// nodes.
func (v *verdictRun) circulateEvidence(step int) {
	for _, e := range v.committed {
		v.tellEvidence(v.running(), e)
	}
	ages := []int64{0, 1, 2, verdictAge - 1, verdictAge, verdictAge + 1}
	fresh := types.EvidenceList{v.lightClientAttack(v.tip() - ages[2+v.random.IntN(len(ages)-2)])}
	for _, age := range ages {
		for _, key := range []cometcrypto.PrivKey{v.offender(step), v.played[v.random.IntN(verdictOffenders)]} {
			if e := v.doubleVote(key, v.tip()-age); e != nil {
				fresh = append(fresh, e)
			}
		}
	}
	for _, e := range fresh {
		v.tellEvidence(slices.DeleteFunc(v.running(), func(int) bool { return v.random.IntN(2) == 0 }), e)
	}
	v.created = append(slices.DeleteFunc(v.created, func(e types.Evidence) bool { return v.tip()-e.Height() > verdictAge+2 }), fresh...)
}

// compareVerdicts advances rounds until every real node has proposed, and checks the prevotes for each proposal.
// Simulated validators propose blocks with random evidence.
func (v *verdictRun) compareVerdicts() {
	for waiting := v.running(); len(waiting) > 0; {
		v.nextRound()
		if node := v.realProposer(); node >= 0 {
			proposal, block := v.proposalOf(node)
			for _, e := range block.Evidence.Evidence {
				if !v.permits(e) {
					v.t.Errorf("%s proposes %s", v.names[node], v.describe(e))
				}
			}
			v.checkPrevotes(v.poll(proposal, v.encode(block)), block.Evidence.Evidence...)
			waiting = slices.DeleteFunc(waiting, func(i int) bool { return i == node })
		} else if v.proposer(0) != nil {
			e := v.created[v.random.IntN(len(v.created))]
			b := v.block(e)
			v.checkPrevotes(v.poll(v.proposal(b, -1), b), e)
		}
	}
}

func (v *verdictRun) checkPrevotes(accepts map[int]bool, pieces ...types.Evidence) {
	want := !slices.ContainsFunc(pieces, func(e types.Evidence) bool { return !v.permits(e) })
	for node, got := range accepts {
		unknown := func(e types.Evidence) bool { return !v.expired(e) && e.Height() < v.nodes[node].engine.Chain.Base()-1 }
		if got != want && !(node == joinedNode && slices.ContainsFunc(pieces, unknown)) {
			var texts []string
			for _, e := range pieces {
				texts = append(texts, v.describe(e))
			}
			v.t.Errorf("%s accepts %q: %t", v.names[node], texts, got)
		}
	}
}

// commitSome commits a block with most of the evidence against the step's offender. Light client attack evidence is
// included only in the last step, because it soon takes away the simulated validators' quorum.
func (v *verdictRun) commitSome(step int) {
	offender := string(v.offender(step).PubKey().Address())
	pieces := slices.DeleteFunc(slices.Clone(v.created), func(e types.Evidence) bool {
		if votes, is := e.(*types.DuplicateVoteEvidence); is {
			return string(votes.VoteA.ValidatorAddress) != offender || v.random.IntN(3) == 0
		}
		return step < verdictHeights-1
	})
	if slices.ContainsFunc(pieces, func(e types.Evidence) bool { return !v.permits(e) }) {
		v.faulty = append(v.faulty, ledger.Height(v.tip()+1))
	}
	v.commitBlock(pieces...)
	v.committed = append(v.committed, pieces...)
}

func (v *verdictRun) checkChain() {
	v.commitBlock()
	tip := ledger.Height(v.tip())
	for _, i := range v.running() {
		v.reach(i, tip)
		if counts := v.faultsAt(i); len(counts) > 0 {
			v.t.Errorf("%s counted the faults %v", v.names[i], counts)
		}
	}
	v.stop()
	for i, name := range v.names {
		report, err := audit.OfHome(v.t.Context(), v.files.Home(i), auditOptions(v.t))
		if err != nil {
			v.t.Fatalf("the audit of %s: %v", name, err)
		}
		var got []ledger.Height
		for _, b := range report.FaultyBlocks {
			got = append(got, b.Height)
		}
		if report.First == 1 && !slices.Equal(got, v.faulty) {
			v.t.Errorf("the audit of %s reports the blocks %v, want %v", name, got, v.faulty)
		}
	}
	v.forget(restoredNode)
	if restored, err := v.rebuild(restoredNode, v.archived(genesisNode, v.t.TempDir())); err != nil || restored.Height < tip-1 {
		v.t.Errorf("restored %+v of %d blocks from an archive: %v", restored, tip, err)
	}
	v.t.Logf("%d blocks, %d committed pieces of evidence, and the faulty blocks %v", tip, len(v.committed), v.faulty)
}
