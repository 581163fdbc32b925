//go:build long

package ledgertest

import (
	"reflect"
	"slices"
	"testing"

	"pgregory.net/rapid"

	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/ledger"
)

// Members randomly vote to replace other members' admin keys, amid cancellations, key changes, suspensions and chain
// halts. An account's keys may change without its signature only under three conditions. The member had consented to
// its membership. A vote chose the new keys. The chain then ran for seven days, during which the member stayed active
// and did not cancel.
//
// To stay independent of the implementation, the check reads neither events nor recovery records.
func TestKeyRecoveryCompletesOnlyAfterSevenDaysWithoutObjection(t *testing.T) {
	seen := map[any]int{}
	wanted := []any{
		"founder recovered", "admitted member recovered", "recovered after a halt", "objected", "inactive",
		ledger.CodeMemberUnconfirmed, ledger.CodeMemberNotActive,
	}
	checkUntilSeen(t, seen, wanted, func(rt *rapid.T) {
		g := CouncilGenesis(ledger.MinFoundingPower, ledger.MinFoundingPower, 0, 0)
		g.Protocol = drawProtocol(rt)
		o := &recoveryOracle{
			governPlay: &governPlay{Council: NewCouncilOf(t, g)}, rt: rt, t: t, seen: seen,
			consented: map[crypto.Address]bool{}, claims: map[crypto.Address]*claim{}, noted: map[ledger.ProposalID]bool{},
		}
		for _, m := range g.Members {
			o.consented[m.Admin] = true
		}
		o.send(o.pass(rt, 0, admitPuppet())...)
		if oneIn(rt, 3, "the new member consents") {
			o.send(Sent{"puppet0", &ledger.SetNodes{}})
		}
		for step := range 12 {
			if step == 1 && g.Protocol < ledger.ProtocolAllowances {
				o.ScheduleUpgrade(t, ledger.ProtocolAllowances)
			}
			o.step()
		}
	})
}

// claim is the test's own record of an admin key recovery that was approved by vote and has not been cancelled.
type claim struct {
	keys    ledger.Authority
	running ledger.UnixTime // seconds since the recovery started, excluding chain halts
	halted  bool
}

// recoveryOracle applies blocks with at most one transaction, and checks each change of keys.
type recoveryOracle struct {
	*governPlay
	rt   *rapid.T
	t    *testing.T
	seen map[any]int

	consented map[crypto.Address]bool // founders, and members that have signed a governance operation
	claims    map[crypto.Address]*claim
	noted     map[ledger.ProposalID]bool // proposals that have ended
}

func (o *recoveryOracle) step() {
	rt := o.rt
	name := o.subject(rt)
	switch pick(rt, "step", "recover", "run", "member", "run", "recover", "halt", "status", "member") {
	case "recover":
		o.send(o.withVotes(rt, o.recovery(rt, name, drawSingleKey(rt, name)))...)
		if oneIn(rt, 3, "the member reacts") {
			o.memberActs(name)
		}
	case "member":
		o.memberActs(name)
	case "status":
		o.send(o.pass(rt, o.delay(rt), o.statusChange(rt)...)...)
	case "halt":
		o.block(pick[ledger.UnixTime](rt, "halt", 8*day, modelHaltTime+1, day), nil)
	default:
		interval := pick[ledger.UnixTime](rt, "interval", modelHaltTime, 3600)
		for left := pick[ledger.UnixTime](rt, "run", 7*day-5, 7*day, 4*day, 3600); left > 0; left -= min(left, interval) {
			o.block(min(left, interval), nil)
		}
	}
}

// memberActs sends a random operation from the named member. The operation may confirm its membership or cancel a
// recovery of its keys.
func (o *recoveryOracle) memberActs(name string) {
	o.send(Sent{name, pick[ledger.Operation](o.rt, "of the member",
		drawSingleKey(o.rt, name), &ledger.CancelRecovery{}, &ledger.SetNodes{NodeIDs: ledger.NodeIDs{NodeID("another")}},
		&ledger.CastVote{Proposal: 1, Choice: ledger.ChoiceNo}, &ledger.RevokeAllAllowances{})})
}

// send applies each operation in a separate block, signed with the sender's current key.
func (o *recoveryOracle) send(sent ...Sent) {
	for _, s := range sent {
		body := ledger.Body{Sender: Address(s.By), Nonce: o.nonces[s.By], Op: s.Op}
		o.nonces[s.By]++
		tx, code := ledger.Sign(o.Net, body, ledger.SchemeBodyHash, currentKey(o.t, o.Chain, s.By))
		if code != ledger.Applied {
			o.rt.Fatalf("%s: %+v", code, s.Op)
		}
		o.block(1, tx)
	}
}

// block applies a block with one transaction, or with none if tx is nil.
func (o *recoveryOracle) block(seconds ledger.UnixTime, tx *ledger.Tx) {
	for _, c := range o.claims {
		if seconds <= modelHaltTime {
			c.running += seconds
		} else {
			c.halted = true
		}
	}
	before, block := o.authorities(), ledger.Block{Time: o.Time + seconds}
	if tx != nil {
		block.Txs = []*ledger.Tx{tx}
	}
	result := o.applyUnchecked(o.t, block)
	applied := tx != nil && result.Results[0].Code == ledger.Applied
	for a, keys := range o.authorities() {
		if own := applied && tx.Sender == a && tx.Op.Kind() == ledger.KindSetKeys; !own && !reflect.DeepEqual(keys, before[a]) {
			o.checkRecovered(a, keys)
		}
	}
	if applied && slices.Contains([]ledger.Kind{ledger.KindSetNodes, ledger.KindCastVote, ledger.KindPropose, ledger.KindProposeRecovery}, tx.Op.Kind()) {
		o.consented[tx.Sender] = true
	}
	o.noteProposals()
	if tx != nil {
		code := result.Results[0].Code
		o.seen[code]++
		if tx.Op.Kind() == ledger.KindCancelRecovery && code.SpendsNonce() || tx.Op.Kind() == ledger.KindSetKeys && applied {
			o.invalidate(tx.Sender, "objected")
		}
	}
}

func (o *recoveryOracle) authorities() map[crypto.Address]ledger.Authority {
	all := map[crypto.Address]ledger.Authority{}
	// Check every account that a random key recovery can target.
	for _, name := range []string{"m0", "m3", "puppet0", "stranger"} {
		account, _ := o.Account(o.t, Address(name))
		all[Address(name)] = account.Authority
	}
	return all
}

func (o *recoveryOracle) checkRecovered(member crypto.Address, keys ledger.Authority) {
	c := o.claims[member]
	if c == nil || c.running < 7*day || !reflect.DeepEqual(c.keys, keys) {
		o.rt.Fatalf("the keys of %s changed to %+v in block %d, under the claim %+v", member, keys, o.Height, c)
	}
	delete(o.claims, member)
	o.seen[map[bool]string{false: "founder recovered", true: "admitted member recovered"}[member == Address("puppet0")]]++
	if c.halted {
		o.seen["recovered after a halt"]++
	}
}

func (o *recoveryOracle) invalidate(member crypto.Address, why string) {
	if o.claims[member] != nil {
		o.seen[why]++
	}
	delete(o.claims, member)
}

// noteProposals updates the expected key recoveries from the proposals that the last block executed. Their order within
// the block is unknown, so a new recovery counts only if its member is active after the block.
func (o *recoveryOracle) noteProposals() {
	var started []*ledger.RecoverAdminAction
	for _, action := range o.executed() {
		switch a := action.(type) {
		case *ledger.SuspendMemberAction:
			o.invalidate(a.Member, "inactive")
		case *ledger.RemoveMemberAction:
			o.invalidate(a.Member, "inactive")
		case *ledger.RecoverAdminAction:
			started = append(started, a)
		}
	}
	for _, a := range started {
		if m, _, _ := ledger.ReadMember(o.State, a.Member); m.Status == ledger.MemberActive && o.consented[a.Member] {
			o.claims[a.Member] = &claim{keys: ledger.Authority{Keys: a.Keys, Threshold: a.Threshold}}
		}
	}
}

// executed returns the actions of the proposals that were executed since the last call.
func (o *recoveryOracle) executed() (actions ledger.ActionList) {
	last, _ := ledger.ReadLastProposal(o.State)
	for id := ledger.ProposalID(1); id <= last; id++ {
		if o.noted[id] {
			continue
		}
		p := o.Proposal(o.t, id)
		o.noted[id] = p.Status > ledger.ProposalWaiting
		if p.Status == ledger.ProposalExecuted {
			actions = append(actions, p.Actions...)
		}
	}
	return actions
}
