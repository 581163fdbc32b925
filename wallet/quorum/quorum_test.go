package quorum

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/ledger/ledgertest"
	"github.com/tallystick/tallystick/rpc/wire"
)

// network is a real ledger in which only some validators are running.
type network struct {
	*ledgertest.Council
	running map[ledger.ConsensusKey]ledger.NodeID // the node that votes with each key
}

func randomPower(r *rand.Rand) uint64 {
	return ledger.MinFoundingPower * []uint64{1, 1, 1, 2, 3, 9}[r.IntN(6)]
}

// randomNetwork returns a network of 1 to 7 members that is producing blocks.
func randomNetwork(t *testing.T, r *rand.Rand) network {
	powers := make([]uint64, 1+r.IntN(7))
	for i := range powers {
		powers[i] = randomPower(r)
	}
	g := ledgertest.CouncilGenesis(powers...)
	g.Protocol = []uint64{0, ledger.ProtocolAllowances}[r.IntN(2)]
	n := network{ledgertest.NewCouncilOf(t, g), map[ledger.ConsensusKey]ledger.NodeID{}}
	if len(powers) > 1 && r.IntN(2) == 0 {
		n.Pass(t, &ledger.SuspendMemberAction{Member: ledgertest.Address("m1")})
		n.Settle(t)
	}
	for _, i := range r.Perm(len(powers)) {
		if m := n.Member(t, n.Members[i]); m.Power > 0 && (n.halted(t) || r.IntN(3) == 0) {
			n.running[m.Key] = m.Nodes[0]
		}
	}
	return n
}

func (n network) members(t *testing.T) Members {
	members := Members{}
	for _, name := range append([]string{"new"}, n.Members...) {
		if m := n.Member(t, name); m.Name != "" {
			members[ledgertest.Address(name)] = m
		}
	}
	return members
}

func (n network) validators(t *testing.T) *wire.Validators {
	v := &wire.Validators{Height: 100}
	for _, m := range n.members(t) {
		last := v.Height - RecentBlocks
		if _, ok := n.running[m.Key]; ok {
			last++
		}
		v.Items = append(v.Items, wire.Validator{ConsensusKey: m.Key[:], LastSigned: &last})
	}
	return v
}

// halted reports whether the chain cannot commit blocks. A commit needs over 2/3 of the voting power, held either by the
// connected validators or by a single isolated validator.
func (n network) halted(t *testing.T) bool {
	var connected, alone, total uint64
	for _, m := range n.members(t) {
		total += m.Power
		if node, ok := n.running[m.Key]; ok && slices.Contains(m.Nodes, node) {
			connected += m.Power
		} else if ok {
			alone = m.Power
		}
	}
	return max(connected, alone) <= total*2/3
}

// randomChange returns a random validator change for member m0 to send, and a label for the kind of change.
func (n network) randomChange(r *rand.Rand) (ledger.Operation, string) {
	switch r.IntN(10) {
	case 0:
		return &ledger.RotateValidatorKey{ConsensusKey: ledgertest.ConsensusKey("typo")}, "rotateValidatorKey"
	case 1:
		return &ledger.SetNodes{NodeIDs: ledger.NodeIDs{{19: 1}, ledgertest.NodeID("m0")}[:1+r.IntN(2)]}, "setNodes"
	case 2, 3, 4:
		return &ledger.Propose{VotingPeriod: 3600, Actions: ledger.ActionList{n.randomAction(r), n.randomAction(r), n.randomAction(r)}}, "several"
	}
	action := n.randomAction(r)
	return &ledger.Propose{VotingPeriod: 3600, Actions: ledger.ActionList{action}}, action.ActionKind().String()
}

func (n network) randomAction(r *rand.Rand) ledger.Action {
	member := ledgertest.Address(n.Members[r.IntN(len(n.Members))])
	return []ledger.Action{
		admission(randomPower(r)),
		&ledger.SuspendMemberAction{Member: member},
		&ledger.ReinstateMemberAction{Member: ledgertest.Address("m1")},
		&ledger.RemoveMemberAction{Member: member},
		&ledger.SetPowerAction{Member: member, Power: randomPower(r) - ledger.MinFoundingPower},
		&ledger.SetRolesAction{Member: member, Roles: ledger.RoleNames([]ledger.Roles{ledger.RoleValidator, ledger.RoleIssuer}[r.IntN(2)])},
	}[r.IntN(6)]
}

// execute makes op take effect, and reports whether any of the following blocks lacks a quorum.
func (n network) execute(t *testing.T, op ledger.Operation) (applied, halts bool) {
	last, err := ledger.ReadLastProposal(n.State)
	if err != nil {
		t.Fatal(err)
	}
	if n.Send(t, "m0", op) != ledger.Applied {
		return false, false
	}
	if op.Kind() == ledger.KindPropose && n.Proposal(t, last+1).Status == ledger.ProposalOpen {
		n.Vote(t, last+1, ledger.ChoiceYes, n.Members[1:]...)
	}
	for !n.halted(t) {
		if len(n.Wait(t, 1).Validators) == 0 {
			return true, false
		}
	}
	return true, true
}

// Assess must predict every chain halt. False alarms are allowed only for proposals with several actions, because these
// can lose and regain the quorum within one block.
func TestAssessPredictsEveryChainHalt(t *testing.T) {
	seen := map[string]int{}
	for seed := range uint64(1000) {
		r := rand.New(rand.NewPCG(seed, 0))
		n := randomNetwork(t, r)
		op, kind := n.randomChange(r)
		risk := Assess(n.members(t), n.validators(t), ledgertest.Address("m0"), op)
		applied, halts := n.execute(t, op)
		if !applied {
			continue
		}
		if !Concerns(op) || halts != risk.Halts() && (halts || kind != "several") {
			t.Errorf("seed %d, %s: halts is %t, but the risk is %+v", seed, kind, halts, risk)
		}
		seen[fmt.Sprint(kind, " ", halts)]++
	}
	if len(seen) != 2*9 {
		t.Errorf("each of the 9 kinds of change must occur with and without a halt: %v", seen)
	}
}

// The new validator is not running yet, and gains its voting power before the offline validator loses any. For that
// time, only 3/5 of the power is online.
func TestReplacingAnOfflineValidatorInOneProposalHaltsTheChain(t *testing.T) {
	const power = ledger.MinFoundingPower
	n := network{ledgertest.NewCouncil(t, power, power, power, power), map[ledger.ConsensusKey]ledger.NodeID{}}
	for _, name := range n.Members[:3] {
		n.running[ledgertest.ConsensusKey(name)] = ledgertest.NodeID(name)
	}
	op := &ledger.Propose{VotingPeriod: 3600, Actions: ledger.ActionList{
		&ledger.RemoveMemberAction{Member: ledgertest.Address("m3")}, admission(power),
	}}
	risk := Assess(n.members(t), n.validators(t), ledgertest.Address("m0"), op)
	if _, halts := n.execute(t, op); !halts || risk.Power != 2*power || risk.Total != 5*power {
		t.Errorf("halts is %t, and the risk is %+v", halts, risk)
	}
}

func admission(power uint64) ledger.Action {
	return &ledger.AdmitMemberAction{Admin: ledgertest.Address("new"), Name: "New", Roles: ledger.RoleNames(ledger.RoleValidator),
		ConsensusKey: ledgertest.ConsensusKey("new"), Power: power, NodeIDs: ledger.NodeIDs{{1}}}
}

func TestDistantValidatorCountsAsVotingUntilItMissesTwoTurns(t *testing.T) {
	key := ledgertest.ConsensusKey("m0")
	for _, c := range []struct {
		name           string
		signed, missed uint64
		voting         bool
	}{
		{"distant, between its turns", 10, 9, true},
		{"distant, with a late turn", 9, 19, true},
		{"distant, and stopped", 8, 20, false},
		{"nearby, and late", 96, 4, true},
		{"nearby, and stopped", 95, 5, false},
	} {
		// The validator proposes one block in ten.
		v := wire.Validator{ConsensusKey: key[:], Power: 1, Signed: c.signed, LastSigned: new(500 - c.missed)}
		if got := isVoting(&wire.Validators{Height: 500, TotalPower: 10, Window: 100, Items: []wire.Validator{v}}, key); got != c.voting {
			t.Errorf("%s: got %v, want %v", c.name, got, c.voting)
		}
	}
}
