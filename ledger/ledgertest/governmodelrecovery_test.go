//go:build long

package ledgertest

import (
	"maps"
	"slices"
	"testing"

	"pgregory.net/rapid"

	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/ledger"
)

// drawOddPowers randomly gives some genesis members an odd voting power. Only protocol versions before 3 allow that.
func drawOddPowers(rt *rapid.T, g *ledger.Genesis) {
	for i := range g.Members {
		if m := &g.Members[i]; g.Protocol < ledger.ProtocolAllowances && m.Power > 0 && rapid.Bool().Draw(rt, "odd power") {
			m.Power++
		}
	}
}

// drawSharedKeys generates a SetKeys operation that adds a second key. It keeps the account's original key, so that the
// test can still sign for the account.
func drawSharedKeys(rt *rapid.T, name string) *ledger.SetKeys {
	weights := map[crypto.Address]uint32{Address(name): 1, Address(pick(rt, "second key", "deputy", "notary")): 1}
	return SetKeys(weights, func(uint64) uint64 { return 1 })
}

// subject picks a random account name for an operation. It is usually the genesis member m0, or puppet0, a member that
// is admitted later.
func (p *governPlay) subject(rt *rapid.T) string {
	return pick(rt, "subject", "m0", "puppet0", "m0", "puppet0", p.Members[len(p.Members)-1], "stranger")
}

// recovery generates a proposal to replace the named member's admin keys with the given keys.
func (p *governPlay) recovery(rt *rapid.T, name string, keys *ledger.SetKeys) ledger.Operation {
	return &ledger.ProposeRecovery{Member: Address(name), Threshold: keys.Threshold, Keys: keys.Keys, VotingPeriod: 3600, Delay: p.delay(rt)}
}

// delay picks a random execution delay for a proposal. Some values make the proposal execute close to a periodic check
// of a pending key recovery.
func (p *governPlay) delay(rt *rapid.T) uint64 {
	return p.Params.MinProposalDelay + pick[uint64](rt, "delay", 0, 0, 0, 600, 0, 7*day-600)
}

// aboutKeys generates a random operation related to admin key recovery. It proposes or cancels a recovery, grants an
// allowance, or sets an account's keys or a member's nodes.
func (p *governPlay) aboutKeys(rt *rapid.T) Sent {
	name := p.subject(rt)
	switch pick(rt, "about keys", "recover", "grant", "cancel", "keys", "grant", "nodes") {
	case "recover":
		return Sent{p.subject(rt), p.recovery(rt, name, drawSharedKeys(rt, name))}
	case "grant":
		return p.grant(rt, name)
	case "cancel":
		return Sent{name, &ledger.CancelRecovery{}}
	case "keys":
		return Sent{name, drawSharedKeys(rt, name)}
	}
	return Sent{name, &ledger.SetNodes{NodeIDs: ledger.NodeIDs{NodeID(pick(rt, "node", name, "another"))}}}
}

// grant generates a random allowance grant by the named owner. Some grants expire after seven days, which is also the
// duration of a key recovery.
func (p *governPlay) grant(rt *rapid.T, owner string) Sent {
	return Sent{owner, &ledger.GrantAllowance{
		Spender: Address(p.subject(rt)), Purpose: ledger.PurposePay, Asset: p.Net.Settlement, Amount: ledger.NewAmount(1), AnyPayee: true,
		Expiry: p.Time + pick[ledger.UnixTime](rt, "lifetime", 100*day, 7*day),
	}}
}

// pass returns a proposal with the given actions, followed by yes votes from the genesis members.
func (p *governPlay) pass(rt *rapid.T, delay uint64, actions ...ledger.Action) []Sent {
	return p.withVotes(rt, &ledger.Propose{Actions: actions, VotingPeriod: 3600, Delay: delay})
}

// admitPuppet returns a governance action that admits a new member, "puppet0", as a validator with no voting power.
func admitPuppet() ledger.Action {
	return &ledger.AdmitMemberAction{
		Admin:   Address("puppet0"),
		Name:    "Puppet",
		Roles:   ledger.RoleNames(ledger.RoleValidator),
		NodeIDs: ledger.NodeIDs{NodeID("puppet0")},
	}
}

// statusChange generates actions that suspend, reinstate or remove a member. One choice suspends and reinstates the
// member in a single proposal.
func (p *governPlay) statusChange(rt *rapid.T) []ledger.Action {
	member := Address(p.subject(rt))
	suspend, reinstate := &ledger.SuspendMemberAction{Member: member}, &ledger.ReinstateMemberAction{Member: member}
	return pick(rt, "status", []ledger.Action{suspend, reinstate}, []ledger.Action{suspend}, []ledger.Action{reinstate},
		[]ledger.Action{&ledger.RemoveMemberAction{Member: member}})
}

// The test compares the ledger with the reference model while admin key recoveries are randomly started, cancelled,
// postponed and completed. Each network first admits a member, and upgrades to protocol 3 if necessary.
func TestLedgerMatchesModelOnAdminKeyRecoveries(t *testing.T) {
	seen := map[any]int{}
	wanted := []any{
		ledger.CodeMalformed, ledger.CodeUnknownMember, ledger.CodeMemberNotActive, ledger.CodeMemberUnconfirmed, ledger.CodeRecoveryPending,
		ledger.CodeNoRecovery, ledger.CodeAuthorityUnchanged, "recoveryStarted", "recoveryPostponed", "recoveryEnded completed",
		"recoveryEnded cancelled", "recoveryEnded keysChanged", "recoveryEnded memberInactive", "allowanceEnded recovered",
		"unconfirmed at the upgrade", "confirmed at the upgrade",
	}
	checkUntilSeen(t, seen, wanted, func(rt *rapid.T) {
		g := CouncilGenesis(ledger.MinFoundingPower, ledger.MinFoundingPower, 0)
		g.Protocol = drawProtocol(rt)
		drawOddPowers(rt, g)
		p := &recoveryPlay{governPlay: &governPlay{Council: NewCouncilOf(t, g)}, t: t, seen: seen}
		p.model = NewGovernModel(g, p.Asset)
		p.block(1, p.pass(rt, 0, admitPuppet())...)
		if g.Protocol < ledger.ProtocolAllowances {
			p.upgrade(rt)
		}
		for range 8 {
			p.step(rt)
		}
		if len(p.model.world.recoveries) > 0 && oneIn(rt, 6, "a week passes") {
			p.finish(rt)
		}
	})
}

// recoveryPlay runs blocks on the ledger and on the governance model.
type recoveryPlay struct {
	*governPlay
	t     *testing.T
	model *GovernModel
	seen  map[any]int
}

func (p *recoveryPlay) block(seconds ledger.UnixTime, sent ...Sent) {
	p.both(p.t, p.model, p.seen, ledger.Block{Time: p.Time + seconds}, nil, sent)
}

// upgrade moves the chain to protocol 3, which introduces admin key recovery. A member admitted by vote can have its
// keys recovered only after one of its own governance operations has been applied. To cover both cases, the admitted
// member "puppet0" sends such an operation before the upgrade in some runs only.
func (p *recoveryPlay) upgrade(rt *rapid.T) {
	upgrade := &ledger.ScheduleUpgradeAction{Version: ledger.ProtocolAllowances, Height: uint64(p.Height) + 3, Name: "three"}
	p.block(1, p.pass(rt, 0, upgrade)...)
	nodes := func(name string) Sent {
		return Sent{"puppet0", &ledger.SetNodes{NodeIDs: ledger.NodeIDs{NodeID(name)}}}
	}
	p.block(1, pick(rt, "before the upgrade",
		[]Sent{p.aboutKeys(rt)}, []Sent{nodes("another")}, []Sent{nodes("another"), nodes("puppet0")},
		[]Sent{{"puppet0", &ledger.RotateValidatorKey{ConsensusKey: ConsensusKey("puppet0")}}}, []Sent{{"puppet0", p.proposal(rt)}})...)
	p.block(1)
	p.seen[map[bool]string{true: "unconfirmed at the upgrade", false: "confirmed at the upgrade"}[p.model.world.unconfirmed[Address("puppet0")]]]++
}

func (p *recoveryPlay) step(rt *rapid.T) {
	seconds := pick[ledger.UnixTime](rt, "seconds", 1, 599, 600, 1, modelHaltTime, modelHaltTime+1)
	switch pick(rt, "step", "recover", "keys", "recover", "keys", "status", "keys") {
	case "recover":
		name := p.subject(rt)
		p.block(seconds, p.withVotes(rt, p.recovery(rt, name, drawSharedKeys(rt, name)))...)
	case "status":
		p.block(seconds, p.pass(rt, p.delay(rt), p.statusChange(rt)...)...)
	default:
		p.block(seconds, p.aboutKeys(rt))
	}
}

// finish advances time until a pending key recovery is about to complete. It then applies six random blocks around the
// completion time.
func (p *recoveryPlay) finish(rt *rapid.T) {
	p.block(1, p.grant(rt, "m0"), p.grant(rt, "puppet0"), p.grant(rt, "m2"))
	imminent := func(r modelRecovery) bool { return r.left <= modelHaltTime }
	for pending := true; pending; {
		p.block(modelHaltTime)
		all := slices.Collect(maps.Values(p.model.world.recoveries))
		pending = len(all) > 0 && !slices.ContainsFunc(all, imminent)
	}
	for range 6 {
		p.step(rt)
	}
}
