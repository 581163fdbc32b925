//go:build long

package node

import (
	"os"
	"strings"
	"testing"
	"time"

	"github.com/cometbft/cometbft/blocksync"
	cstypes "github.com/cometbft/cometbft/consensus/types"
	bcproto "github.com/cometbft/cometbft/proto/tendermint/blocksync"

	"github.com/tallystick/tallystick/config"
	"github.com/tallystick/tallystick/node/devnet/devnettest"
	"github.com/tallystick/tallystick/node/validator/fork"
)

// awaitFourth starts three of the four genesis validators without data, and checks that they do not vote without the
// fourth.
func (n *testnet) awaitFourth(t *testing.T) {
	n.peersWait = time.Millisecond // before block 1, validators must keep waiting for peers even after this timeout
	for i := range 3 {
		n.emptyVolume(t, i)
		n.start(i)
	}
	for i := range 3 {
		n.explains(i, "have not answered: "+n.files.Identities[3].NodeID+";", "paused at height 1")
	}
	n.keepalives(0, 1, 4)
	for i, node := range n.nodes[:3] {
		if !node.engine.Syncing() || len(node.monitor.VotingProblems()) == 0 {
			t.Fatalf("founder %d has left block sync, or passes the voting check", i)
		}
	}
}

func TestWipedValidatorsWaitForTheOnlyPeerWithDataAndSyncFromIt(t *testing.T) {
	t.Parallel()
	n := newTestnet(t, 4)
	n.startAll()
	n.reach(3, 4)
	n.stop()
	n.newChainUntil = time.Now() // ends the period in which validators may start a new chain without all peers
	n.awaitFourth(t)
	n.start(3)
	n.agree(4)
}

func TestGenesisValidatorsStartAChainOnceAllAreOnlineOrOperatorsAgree(t *testing.T) {
	t.Parallel()
	for name, allow := range map[string]func(*testing.T, *testnet){
		"the last founder answers": func(t *testing.T, n *testnet) {
			n.emptyVolume(t, 3)
			n.start(3)
		},
		"the operators consent in both ways": func(t *testing.T, n *testnet) {
			n.stop(0, 1)
			n.resume(t, 2)
			n.start(2)
			n.newChainUntil = time.Now().Add(time.Hour)
			n.start(0)
			n.start(1)
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			n := newTestnet(t, 4)
			n.awaitFourth(t)
			allow(t, n)
			n.reach(0, 2)
		})
	}
}

func TestSoleValidatorWithoutDataStartsAChainOnlyWithConsent(t *testing.T) {
	t.Parallel()
	for advice, follow := range map[string]func(*testing.T, *testnet){
		"--new-chain-until":       func(_ *testing.T, n *testnet) { n.newChainUntil = time.Now().Add(time.Hour) },
		"resume-votes --height 1": func(t *testing.T, n *testnet) { n.resume(t, 0) },
	} {
		t.Run(advice, func(t *testing.T) {
			t.Parallel()
			n := newTestnet(t, 1)
			n.peersWait = time.Millisecond
			n.emptyVolume(t, 0)
			for range 2 { // a restart must not lift the voting pause
				if reason := n.start(0).validator.Paused(); !strings.Contains(reason, advice) {
					t.Fatalf("the founder reports %q", reason)
				}
				n.explains(0, "paused at height 1", advice)
				n.stop(0)
			}
			follow(t, n)
			n.start(0)
			n.reach(0, 2)
		})
	}
}

func TestOperatorCanStartANewChainEvenIfAPeerFalselyClaimsToHaveBlocks(t *testing.T) {
	f := newStoppedFaultyPeer(t)
	configure := f.o.Configure
	liar := f.files.Identities[1].NodeID + "@" + f.configuration(1).P2P.Listen
	f.o.Configure = func(i int, c *config.Config) {
		configure(i, c)
		c.P2P.Peers = []string{liar}
	}
	startAndLie := func() {
		f.start(0)
		f.peer = f.dial(1)
		f.send(blocksync.BlocksyncChannel, &bcproto.StatusResponse{Base: 1, Height: 100})
	}
	f.peersWait = time.Millisecond
	f.emptyVolume(t, 0)
	startAndLie()
	f.explains(0, "paused at height 1", "a peer has later blocks")
	f.stop(0)

	f.newChainUntil = time.Now().Add(time.Hour)
	startAndLie()
	f.await("consensus starts", func(rs *cstypes.RoundState) bool { return rs.Step > cstypes.RoundStepNewHeight })
	f.commitValidBlock()
}

func TestNewChainStartsWithThreeOfFourNodes(t *testing.T) {
	t.Parallel()
	n := newTestnet(t, 4)
	for i := range 3 {
		n.start(i)
	}
	n.reach(0, 2)
}

// rebuiltFounder returns a stopped network of two validators. Validator 0's data has been reset to a time when it was the
// only validator.
func rebuiltFounder(t *testing.T) (n *testnet, second int) {
	t.Parallel()
	n = newTestnet(t, 1)
	n.peersWait = time.Millisecond
	second = n.stranger()
	data, image := n.files.Home(0).DataDir(), t.TempDir()
	n.start(0)
	n.reach(0, 2)
	n.stop(0)
	noErrors(t, os.CopyFS(image, os.DirFS(data)))
	n.start(0)
	n.start(second)
	n.reach(0, n.nodes[0].Height()+2)
	n.admit(second, 1)
	n.voting(second)
	n.reach(second, n.commit(0, 0)+2)
	n.stop()
	noErrors(t, os.RemoveAll(data), os.Rename(image, data))
	return n, second
}

func TestValidatorWithOldDataSyncsBeforeSigning(t *testing.T) {
	n, second := rebuiltFounder(t)
	n.peersWait = devnettest.Patience
	n.start(0)
	n.agree(n.start(second).data.Ledger.Height())
	n.explains(0, "voting is paused")
}

// Validator 0 restarts from old data and forks the chain. It must record the conflict when its peer returns. It keeps
// running, because it does not know the peer's validator set and cannot verify its commits.
func TestValidatorThatForkedTheChainRecordsTheForkWhenItsPeerReturns(t *testing.T) {
	n, second := rebuiltFounder(t)
	top := n.start(second).data.Ledger.Height()
	n.stop(second)
	n.start(0)
	n.reach(0, top+2)
	n.start(second)
	n.until("the founder stores evidence", func() bool {
		conflicts, err := fork.ReadConflicts(n.files.Home(0).ConflictsDir())
		return err == nil && len(conflicts) == 1
	})
	n.reach(0, n.nodes[0].Height()+2)
}
