//go:build long

package node

import (
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/tallystick/tallystick/config"
	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/node/devnet/devnettest"
	"github.com/tallystick/tallystick/node/peers/keepalive"
	"github.com/tallystick/tallystick/node/setup/nodehome"
	"github.com/tallystick/tallystick/node/validator"
	"github.com/tallystick/tallystick/node/validator/signer"
	"github.com/tallystick/tallystick/tools/recovery"
)

// emptyVolume simulates the loss of a stopped node's data volume. Its keys, settings and genesis document remain.
func (n *testnet) emptyVolume(t *testing.T, i int) {
	t.Helper()
	noErrors(t, os.RemoveAll(n.files.Home(i).DataDir()), os.RemoveAll(n.files.Home(i).StartedFile()))
}

// explains waits until the status of node i contains all the texts.
func (n *testnet) explains(i int, texts ...string) {
	n.t.Helper()
	n.until("the status says: "+strings.Join(texts, ", "), func() bool {
		status := n.nodes[i].monitor.Explain().String()
		for _, text := range texts {
			if !strings.Contains(status, text) {
				return false
			}
		}
		return true
	})
}

func (n *testnet) voting(i int) {
	n.t.Helper()
	n.until("the validator is voting", func() bool { return len(n.nodes[i].monitor.VotingProblems()) == 0 })
}

// resume stops validator i and lifts its voting pause (double-sign protection), as an operator would.
func (n *testnet) resume(t *testing.T, i int) {
	t.Helper()
	n.stop(i)
	hold, err := signer.ReadHold(n.files.Home(i).ValidatorPauseFile())
	noErrors(t, err)
	noErrors(t, validator.Resume(n.configuration(i), n.files.Home(i), ledger.Height(hold.Waiting)))
}

// The only genesis validator admits a second validator, and then loses its data. It must not sign a conflicting chain
// while its peer is offline. It must then catch up from that peer, although its own state does not list the peer as a
// member.
func TestGenesisValidatorCatchesUpAfterDataLoss(t *testing.T) {
	t.Parallel()
	const resumedInError = "voting resumed while the peer was offline"
	restore := func(t *testing.T, home nodehome.Dir, backup string) {
		_, err := recovery.RestoreBackup(t.Context(), backup, string(home), recovery.RestoreOptions{}, quietly)
		noErrors(t, err)
	}
	for name, prepare := range map[string]func(t *testing.T, home nodehome.Dir, backup string){
		"empty volume": func(*testing.T, nodehome.Dir, string) {},
		"keys copied into a new home": func(t *testing.T, home nodehome.Dir, _ string) {
			other := nodehome.Dir(t.TempDir())
			_, err := nodehome.Init(other, config.Default())
			noErrors(t, err, os.Rename(other.DataDir(), home.DataDir()))
		},
		"backup from before the admission": restore,
		resumedInError:                     restore,
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			n, backup := newTestnet(t, 1), t.TempDir()
			second, home := n.stranger(), n.files.Home(0)
			n.start(0)
			n.reach(0, 2) // a newly initialized validator does not wait for its offline peer
			_, _, err := recovery.Backup(t.Context(), string(home), backup, quietly)
			noErrors(t, err)
			n.start(second)
			n.admit(second, 1)
			n.voting(second)
			n.reach(second, n.commit(0, 0)+2)
			n.stop(second) // validator 0 alone lacks a quorum, so the chain halts
			top := n.nodes[0].Height()
			n.stop(0)

			n.peersWait = time.Second
			n.emptyVolume(t, 0)
			prepare(t, home, backup)
			for range 2 { // a restart must not lift the voting pause
				n.stop(0)
				restored := n.start(0).data.Ledger.Height()
				n.explains(0, "have not answered: "+n.files.Identities[second].NodeID, "voting is paused")
				if height := n.nodes[0].data.Ledger.Height(); height != restored || !n.nodes[0].CatchingUp() {
					t.Fatalf("without its peer, the founder went from block %d to %d, or calls itself up to date", restored, height)
				}
			}
			n.until("a restored founder has left block sync", func() bool { return n.nodes[0].Height() == 0 || !n.nodes[0].engine.Syncing() })
			if name == resumedInError {
				n.resume(t, 0)
				n.peersWait = devnettest.Patience
				n.start(0)
			}
			n.start(second)
			n.agree(top - 1)
			if problems := n.nodes[0].monitor.VotingProblems(); len(problems) == 0 {
				t.Error("the paused founder passes the voting check")
			}
		})
	}
}

// A genesis validator with no data signs block 1 only after all its peers have answered, or its operator has resumed
// voting.
func TestValidatorWithoutDataWaitsForPeersOrItsOperatorBeforeBlock1(t *testing.T) {
	t.Parallel()
	for name, allow := range map[string]func(*testing.T, *testnet){
		"the last peer answers": func(_ *testing.T, n *testnet) { n.start(2) },
		"the operator consents": func(t *testing.T, n *testnet) {
			n.stop(0)
			n.o.Configure = func(i int, c *config.Config) { // removing the peers must not lift the voting pause
				devnettest.Quick(i, c)
				c.P2P.Peers = nil
			}
			n.start(0)
			n.explains(0, "paused at height 1", "add them to p2p.peers")
			n.resume(t, 0)
			n.o.Configure = devnettest.Quick
			n.start(0)
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			n := newTestnet(t, 1)
			n.peersWait = time.Millisecond // before block 1, validators must keep waiting for peers even after this timeout
			early, late := n.stranger(), n.stranger()
			n.emptyVolume(t, 0)
			n.start(0)
			n.start(early)
			n.explains(0, "have not answered: "+n.files.Identities[late].NodeID+";", "paused at height 1")
			n.keepalives(early, 0, 4)
			if height := n.nodes[0].Height(); height > 0 {
				t.Fatalf("the founder is at block %d, although a peer has not answered", height)
			}
			allow(t, n)
			n.reach(0, 2)
		})
	}
}

// keepalives waits until node i has received a number of status messages from another node.
func (n *testnet) keepalives(i, from, count int) {
	n.t.Helper()
	seen := map[time.Time]bool{}
	n.until("the nodes exchange keepalives", func() bool {
		if p := n.nodes[i].engine.Switch().Peers().Get(n.nodes[from].id); p != nil && keepalive.PeerStatusOf(p) != nil {
			seen[keepalive.PeerStatusOf(p).At] = true
		}
		return len(seen) >= count
	})
}

func TestPeerThatNoMemberRegisteredGetsNoBlocks(t *testing.T) {
	t.Parallel()
	// Test both ways of sending blocks: consensus gossip for a peer that is one block behind, and block sync for a larger
	// lag.
	for _, blocks := range []ledger.Height{1, 5} {
		n := newTestnet(t, 1)
		stranger := n.stranger()
		n.start(0)
		n.reach(0, blocks)
		n.stop(0)
		noErrors(t, signer.PauseRestored(n.files.Home(0).ValidatorPauseFile()))
		n.start(0)
		n.start(stranger)
		n.keepalives(stranger, 0, 8)
		if height := n.nodes[stranger].engine.Chain.Height(); height > 0 {
			t.Errorf("a node that no member lists has received %d blocks", height)
		}
		n.stop()
	}
}

// Validators can be rebuilt one at a time without halting the chain, if each reports that it is voting before the next
// stops. A node that is not a validator fails the /votingz check.
func TestChainKeepsRunningWhileValidatorsAreRebuiltOneAtATime(t *testing.T) {
	t.Parallel()
	n := newTestnet(t, 4)
	n.startAll()
	n.reach(0, 3)
	for _, i := range []int{2, 3} {
		n.stop(i)
		n.reach(0, n.nodes[0].Height()+2)
		n.forget(i)
		n.start(i)
		n.voting(i)
	}
	replica := n.stranger()
	ids := make(ledger.NodeIDs, 2)
	noErrors(t, ids[0].UnmarshalText([]byte(n.nodes[0].ID())), ids[1].UnmarshalText([]byte(n.files.Identities[replica].NodeID)))
	slices.SortFunc(ids, func(a, b ledger.NodeID) int { return slices.Compare(a[:], b[:]) })
	n.apply(n.act(0, &ledger.SetNodes{NodeIDs: ids}))
	n.start(replica)
	n.ready(replica)
	if h := healthOf(t, n.nodes[replica], "/votingz"); h.OK || !strings.Contains(strings.Join(h.Reasons, ""), "not in the validator set") {
		t.Errorf("a ready replica answers the voting check with %+v", h)
	}
}
