//go:build long

package node

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"strings"
	"sync"
	"testing"

	"github.com/tallystick/tallystick/app"
	"github.com/tallystick/tallystick/internal/atomicfile"
	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/node/blockreaders"
	"github.com/tallystick/tallystick/node/setup/layout"
)

// pass submits a governance proposal with the given actions, and has the first `voters` members approve it.
func (n *testnet) pass(voters int, actions ...ledger.Action) {
	n.t.Helper()
	n.apply(n.act(0, &ledger.Propose{Actions: actions, VotingPeriod: 3600}))
	r, err := n.nodes[0].Backend().State()
	if err != nil {
		n.t.Fatal(err)
	}
	id, err := ledger.ReadLastProposal(r)
	if err != nil {
		n.t.Fatal(err)
	}
	var votes []*ledger.Tx
	for i := 1; i < voters; i++ {
		votes = append(votes, n.act(i, &ledger.CastVote{Proposal: uint64(id), Choice: ledger.ChoiceYes}))
	}
	if len(votes) > 0 {
		n.apply(votes...)
	}
	if r, err = n.nodes[0].Backend().State(); err != nil {
		n.t.Fatal(err)
	}
	if p, _, err := ledger.ReadProposal(r, id); err != nil || p.Status != ledger.ProposalExecuted {
		n.t.Fatalf("proposal %d is %s (%s), %v", id, p.Status, p.Code, err)
	}
}

// signs reports whether validator i signed a recent commit, and returns its voting power. It reads both from node 0.
func (n *testnet) signs(i int) (signed bool, power uint64) {
	n.t.Helper()
	list, err := n.nodes[0].Backend().Validators()
	if err != nil {
		n.t.Fatal(err)
	}
	for _, v := range list.Items {
		if string(v.ConsensusKey) == string(n.files.Identities[i].ConsensusKey) {
			return v.Signed > 0, v.Power
		}
	}
	return false, 0
}

// A node that belongs to no member is rejected. Once a governance vote makes its owner a member, the node connects,
// catches up and validates. When a member is removed, its node is disconnected and the chain continues.
func TestNodeIsAcceptedOnlyWhileItsOwnerIsAMember(t *testing.T) {
	t.Parallel()
	n := newTestnet(t, 4)
	stranger, rejected := n.stranger(), new(sync.Map)
	n.log = slog.New(rejectionSpy{Handler: n.log.Handler(), rejected: rejected})
	for i := range 4 {
		n.start(i)
	}
	for i := range 4 {
		n.ready(i)
	}
	n.commit(0, 0)
	n.start(stranger)
	n.commit(1, 1)
	n.until("every validator turns the stranger's node away", func() bool {
		for i := range 4 {
			if _, ok := rejected.Load(fmt.Sprint(i, " ", n.files.Identities[stranger].NodeID)); !ok {
				return false
			}
		}
		return true
	})
	if peers, height := n.nodes[stranger].engine.Switch().Peers().Size(), n.nodes[stranger].Height(); height != 0 {
		t.Fatalf("the stranger's node is at height %d with %d peers", height, peers)
	}

	n.admit(stranger, 3)
	n.reach(stranger, n.commit(0, 2))
	n.until("the new member's validator signs with all its power", func() bool {
		signed, power := n.signs(stranger)
		return signed && power == ledger.MinFoundingPower
	})

	removed := 3
	n.pass(4, &ledger.RemoveMemberAction{Member: n.admin(removed).Address()})
	n.until("the removed member's node has no peers", func() bool { return n.nodes[removed].engine.Switch().Peers().Size() == 0 })
	n.until("the removed member's validator has no power", func() bool { _, power := n.signs(removed); return power == 0 })
	at := n.nodes[removed].Height()
	top := n.commit(stranger, 3)
	n.stop(removed)
	if top <= at {
		t.Errorf("the removed member's node is at height %d of %d", at, top)
	}
	n.agree(top)
}

// rejectionSpy is a log handler that records which node has rejected which, as "INDEX NODEID".
type rejectionSpy struct {
	slog.Handler
	node     string
	rejected *sync.Map
}

func (s rejectionSpy) Enabled(_ context.Context, level slog.Level) bool {
	return level >= slog.LevelWarn
}

func (s rejectionSpy) WithAttrs(attrs []slog.Attr) slog.Handler {
	if attrs[0].Key == "node" {
		s.node = attrs[0].Value.String()
	}
	return s
}

func (s rejectionSpy) Handle(_ context.Context, r slog.Record) error {
	r.Attrs(func(a slog.Attr) bool {
		if r.Message == "rejected a connection" && a.Key == "nodeId" {
			s.rejected.Store(s.node+" "+a.Value.String(), true)
		}
		return true
	})
	return nil
}

// admit makes the owner of node `stranger` a member and validator, by a vote of the first `voters` members.
func (n *testnet) admit(stranger, voters int) {
	n.t.Helper()
	identity := n.files.Identities[stranger]
	action := &ledger.AdmitMemberAction{
		Admin: n.admin(stranger).Address(), Name: "Latecomer", Roles: ledger.RoleNames(ledger.RoleValidator), Power: ledger.MinFoundingPower,
	}
	copy(action.ConsensusKey[:], identity.ConsensusKey)
	var id ledger.NodeID
	if err := id.UnmarshalText([]byte(identity.NodeID)); err != nil {
		n.t.Fatal(err)
	}
	action.NodeIDs = ledger.NodeIDs{id}
	n.pass(voters, action)
}

// stranger creates the home directory of a node that belongs to no member, and returns its index. The node has the
// network's genesis document, and all other nodes as peers.
func (n *testnet) stranger() (i int) {
	n.t.Helper()
	i = len(n.nodes)
	n.o.Validators++
	if _, err := n.files.CreateMember(i, n.o.Address(i, layout.PeerPorts), ""); err != nil {
		n.t.Fatal(err)
	}
	document, err := os.ReadFile(n.files.Home(0).GenesisFile())
	if err != nil {
		n.t.Fatal(err)
	}
	if err := atomicfile.WriteFile(n.files.Home(i).GenesisFile(), 0o644, document); err != nil {
		n.t.Fatal(err)
	}
	n.nodes = append(n.nodes, nil)
	return i
}

// At the upgrade height, binaries that support the new protocol version continue. An outdated binary halts, still
// serves reads, names the release it needs and refuses to restart. Its node catches up once the binary is replaced.
func TestProtocolUpgradeHaltsOnlyOutdatedNodes(t *testing.T) {
	t.Parallel()
	n := newTestnet(t, 4)
	old, oldRules := 3, app.Options{Protocols: []uint64{ledger.FirstProtocol}}
	n.application = func(i int) app.Options {
		if i == old {
			return oldRules
		}
		return app.Options{}
	}
	n.calm() // slows blocks, so that governance can vote before the upgrade height
	n.startAll()
	at := n.commit(0, 0) + 15
	n.pass(3, &ledger.ScheduleUpgradeAction{Version: 2, Height: uint64(at), Name: "v2.0.0"})
	nonce := ledger.Nonce(1)
	for ; n.nodes[0].Height() <= at; nonce++ {
		n.commit(0, nonce)
	}
	n.until("the old program says that it is too old", func() bool { return n.nodes[old].app.Outdated() != nil })
	n.reach(old, at-1)
	if height := n.nodes[old].Height(); height != at-1 {
		t.Errorf("the old program is at height %d, want %d", height, at-1)
	}
	if reasons := strings.Join(n.nodes[old].monitor.Unready(), "; "); !strings.Contains(reasons, `install release "v2.0.0"`) ||
		!strings.Contains(reasons, "still serves reads") {
		t.Errorf("the old program says only %q", reasons)
	}
	if healthy := n.nodes[old].monitor.Unhealthy(); len(healthy) > 0 {
		t.Errorf("the old program is to be replaced by itself: %q", healthy)
	}
	if n.balance(old) == "" {
		t.Error("the old program does not answer")
	}
	for i := range 3 {
		n.reach(i, at)
		r, err := n.nodes[i].Backend().State()
		if err != nil {
			t.Fatal(err)
		}
		if version, err := ledger.ReadProtocol(r); err != nil || version != 2 {
			t.Errorf("validator %d follows version %d (%v)", i, version, err)
		}
		for height, want := range map[ledger.Height]uint64{at - 1: 1, at: 2} {
			if version, err := n.nodes[i].Backend().ProtocolAt(height); err != nil || version != want {
				t.Errorf("block %d has version %d (%v), want %d", height, version, err, want)
			}
		}
	}
	n.stop(old)
	_, err := New(n.configuration(old), string(n.files.Home(old)), Options{BlockReaders: new(blockreaders.Services), Logger: n.log, Application: oldRules})
	if outdated := new(app.OutdatedError); !errors.As(err, &outdated) || outdated.Needs.Version != 2 || !outdated.Starting {
		t.Errorf("the old program starts again: %v", err)
	}
	n.application = nil
	n.start(old)
	n.ready(old)
	top := n.commit(old, nonce)
	n.agree(top)
	n.sound(top)
}

// Sixteen members reach consensus and pass a vote. The test is not parallel, because so many validators use much CPU
// even when idle.
func TestSixteenValidatorsReachConsensus(t *testing.T) {
	if testing.Short() {
		t.Skip("sixteen nodes in one process")
	}
	const validators = 16
	n := newTestnet(t, validators)
	n.calm()
	n.startAll()
	n.pass(11, &ledger.SetPowerAction{Member: n.admin(validators - 1).Address(), Power: 2 * ledger.MinFoundingPower})
	top := n.commit(validators-1, 0)
	n.until("the last validator has twice the power", func() bool {
		_, power := n.signs(validators - 1)
		return power == 2*ledger.MinFoundingPower
	})
	n.agree(top)
}
