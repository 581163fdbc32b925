//go:build long

package ledgertest

import (
	"fmt"
	"maps"
	"testing"

	"pgregory.net/rapid"

	"github.com/tallystick/tallystick/ledger"
)

// The test tracks the validator set from each block's updates, as CometBFT does. Random blocks change voting powers,
// admit, suspend and punish validators, and upgrade the protocol. From protocol 3, every voting power must be even. In
// the end, every validator must reach its target power.
func TestVotingPowersRemainEvenAndReachTheirTargets(t *testing.T) {
	seen := map[any]int{}
	wanted := []any{"rounded while moving", "validatorPunished", "memberAdmitted", "memberSuspended", ledger.CodeOddPower}
	checkUntilSeen(t, seen, wanted, func(rt *rapid.T) {
		g := drawCouncil(rt, 1, 4)
		g.Params.MinProposalDelay = 0
		drawOddPowers(rt, g)
		p := &powerPlay{governPlay: &governPlay{Council: NewCouncilOf(t, g)}, rt: rt, t: t, seen: seen}
		p.set = keyPowers(membersOf(t, p.State))
		upgradeAt := 1 + oneOf(rt, 6, "upgrade at")
		for block := range 10 {
			if block == upgradeAt && g.Protocol < ledger.ProtocolAllowances {
				p.ScheduleUpgrade(t, ledger.ProtocolAllowances)
			}
			p.block(p.drawBlock())
		}
		// 300 blocks are enough: each block can change almost a third of the total voting power, and powers are below
		// 2^53.
		for blocks := 0; p.block(ledger.Block{}); blocks++ {
			if blocks > 300 {
				rt.Fatalf("the powers do not settle: %v", p.set)
			}
		}
		if targets := p.targets(); !maps.Equal(p.set, targets) {
			rt.Fatalf("the powers settled at %v, the targets are %v", p.set, targets)
		}
	})
}

type powerPlay struct {
	*governPlay
	rt   *rapid.T
	t    *testing.T
	seen map[any]int
	set  map[ledger.ConsensusKey]uint64
}

func (p *powerPlay) drawBlock() (block ledger.Block) {
	rt := p.rt
	var action ledger.Action
	switch pick(rt, "change", "power", "admission", "power", "status", "evidence", "none") {
	case "power":
		action = &ledger.SetPowerAction{Member: p.candidate(rt), Power: p.power(rt)}
	case "admission":
		action = p.admission(rt)
	case "status":
		action = pick[ledger.Action](rt, "status", &ledger.SuspendMemberAction{Member: p.candidate(rt)}, &ledger.ReinstateMemberAction{Member: p.candidate(rt)})
	case "evidence":
		block.Evidence = []ledger.ConsensusAddress{ConsensusKey(pick(rt, "against", p.Members...)).Address()}
	}
	if action != nil {
		block.Txs = p.Txs(p.t, p.pass(rt, 0, action)...)
	}
	return block
}

// block applies a block, checks the resulting validator set, and reports whether the set changed.
func (p *powerPlay) block(block ledger.Block) bool {
	block.Time = p.Time + 1
	moving := !maps.Equal(p.set, p.targets())
	result := p.applyUnchecked(p.t, block)
	countEvents(p.seen, result)
	for _, code := range Codes(result) {
		p.seen[code]++
	}
	protocol, _ := ledger.ReadProtocol(p.State)
	even := protocol >= ledger.ProtocolAllowances
	for _, u := range result.Validators {
		if even && moving && p.set[u.Key]%2 == 1 {
			p.seen["rounded while moving"]++
		}
		if p.set[u.Key] = u.Power; u.Power == 0 {
			delete(p.set, u.Key)
		}
	}
	for _, power := range p.set {
		if even && power%2 == 1 {
			p.rt.Fatalf("block %d leaves an odd power: %v", p.Height, p.set)
		}
	}
	return len(result.Validators) > 0
}

func (p *powerPlay) targets() map[ledger.ConsensusKey]uint64 {
	members := membersOf(p.t, p.State)
	for a, m := range members {
		m.Power = targetPowerOf(&m)
		members[a] = m
	}
	return keyPowers(members)
}

// Two validators lose their voting power for double-signing, and the last one has almost none. Power changes in multiples
// of 2, and by less than a third of the total per block. These rules must not leave the last validator stuck below its
// target power.
func TestLastValidatorWithTinyVotingPowerReachesItsTarget(t *testing.T) {
	const founding, budget = 9_000_001, 3_000_000 // the initial total voting power, and the most that one block can change
	for rest := uint64(4); rest <= 8; rest++ {
		t.Run(fmt.Sprint(rest), func(t *testing.T) {
			g := CouncilGenesis(founding, 0, 0)
			first, second := 1, 2 // the member with the lower address gains voting power first
			if Address("m2").Compare(Address("m1")) < 0 {
				first, second = 2, 1
			}
			g.Members[1].ConsensusKey, g.Members[2].ConsensusKey = ConsensusKey("m1"), ConsensusKey("m2")
			p := &recoveryPlay{governPlay: &governPlay{Council: NewCouncilOf(t, g)}, t: t, seen: map[any]int{}}
			p.model = NewGovernModel(g, p.Asset)
			agree := func(id uint64, actions ...ledger.Action) {
				yes := &ledger.CastVote{Proposal: id, Choice: ledger.ChoiceYes}
				p.block(1, Sent{"m0", &ledger.Propose{Actions: actions, VotingPeriod: 60}}, Sent{"m1", yes}, Sent{"m2", yes})
			}
			agree(1, &ledger.ScheduleUpgradeAction{Version: ledger.ProtocolAllowances, Height: 3, Name: "three"})
			agree(2, &ledger.SetPowerAction{Member: g.Members[first].Admin, Power: budget - rest},
				&ledger.SetPowerAction{Member: g.Members[second].Admin, Power: ledger.MinFoundingPower})
			punished := []ledger.ConsensusKey{ConsensusKey("m0"), g.Members[first].ConsensusKey}
			evidence := []ledger.ConsensusAddress{punished[0].Address(), punished[1].Address()}
			p.both(t, p.model, p.seen, ledger.Block{Time: p.Time + 1, Evidence: evidence}, punished, nil)
			if powers := keyPowers(membersOf(t, p.State)); len(powers) != 1 || powers[g.Members[second].ConsensusKey] > rest+2 {
				t.Fatalf("the powers after the punishments are %v", powers)
			}
			for range 50 {
				p.block(1)
			}
			if power := p.Member(t, p.Members[second]).Power; power != ledger.MinFoundingPower {
				t.Fatalf("the power is %d", power)
			}
		})
	}
}
