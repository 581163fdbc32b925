// Package quorum predicts whether a governance operation can halt the chain.
//
// A block needs the votes of more than two thirds of the voting power. One rule covers every operation. A validator is
// uncertain if it is not voting now, or if the operation replaces its key or unlists one of its nodes. The chain can
// halt if the uncertain validators have a third or more of the power at any point of the change.
//
// The prediction assumes that the ledger accepts the operation, and that nothing else changes.
package quorum

import (
	"bytes"
	"maps"
	"slices"

	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/rpc/wire"
)

// RecentBlocks is the number of blocks that a validator must have missed before it can count as not voting. A single
// block is not enough, because a commit can omit a late vote.
const RecentBlocks = 5

// Members are the ledger's member records, by admin address.
type Members = map[crypto.Address]ledger.Member

// Validator is an uncertain validator. If neither NewKey nor Unlisted is set, it is not voting now.
type Validator struct {
	Name     string
	Key      ledger.ConsensusKey // after the operation
	NewKey   bool                // the operation introduces Key
	Unlisted []ledger.NodeID     // the nodes that the operation disconnects
}

// Risk describes the point of a change at which the uncertain validators have their greatest share of the power.
// It is zero if the operation affects no voting power.
type Risk struct {
	Uncertain    []Validator
	Power, Total uint64 // of the uncertain validators, and of all validators
}

// Halts reports whether the chain halts if the uncertain validators do not vote.
func (r Risk) Halts() bool { return r.Power > 0 && 3*r.Power >= r.Total }

// worseThan compares Halts first, because the shares are rounded.
func (r Risk) worseThan(other Risk) bool {
	if r.Halts() != other.Halts() {
		return r.Halts()
	}
	return float64(r.Power)*float64(other.Total) >= float64(other.Power)*float64(r.Total)
}

// Concerns reports whether op is of a kind that can affect the quorum.
func Concerns(op ledger.Operation) bool {
	switch op := op.(type) {
	case *ledger.RotateValidatorKey, *ledger.SetNodes:
		return true
	case *ledger.Propose:
		return slices.ContainsFunc(op.Actions, func(a ledger.Action) bool { return perform(Members{}, a) })
	}
	return false
}

// Assess returns the risk of sender's operation. A proposal is assumed to take effect now. A validator whose
// new key is among ready is assumed to vote.
func Assess(before Members, validators *wire.Validators, sender crypto.Address, op ledger.Operation, ready ...ledger.ConsensusKey) Risk {
	after := apply(before, sender, op)
	uncertain, affected := map[crypto.Address]Validator{}, false
	for address, m := range after {
		old := before[address]
		v := Validator{Name: m.Name, Key: m.Key, NewKey: m.Key != old.Key}
		v.Unlisted = slices.DeleteFunc(slices.Clone(old.Nodes), func(id ledger.NodeID) bool { return slices.Contains(m.Nodes, id) })
		// A validator that commits alone needs no connections, and can correct its node list.
		disturbed := v.NewKey || len(v.Unlisted) > 0 && !CommitsAlone(after, address)
		isReady := v.NewKey && slices.Contains(ready, m.Key)
		if !isReady && (disturbed || !isVoting(validators, m.Key)) {
			uncertain[address] = v
		}
		affected = affected || target(m) != target(old) || disturbed && max(m.Power, target(m)) > 0
	}
	if !affected {
		return Risk{}
	}
	return worstPoint(after, uncertain)
}

// CommitsAlone reports whether a member has more than two thirds of the voting power, and keeps that share while
// the powers move to their targets.
func CommitsAlone(members Members, member crypto.Address) bool {
	var others uint64
	for address, m := range members {
		if address != member {
			others += max(m.Power, target(m))
		}
	}
	return min(members[member].Power, target(members[member])) > 2*others
}

func isVoting(validators *wire.Validators, key ledger.ConsensusKey) bool {
	return slices.ContainsFunc(validators.Items, func(v wire.Validator) bool {
		return bytes.Equal(v.ConsensusKey, key[:]) && v.LastSigned != nil && !isOverdue(v, validators)
	})
}

// isOverdue reports whether a validator has missed more blocks since its last vote than late votes explain. A distant
// validator's vote is recorded only when it proposes the next block. A validator that already missed most blocks before
// its last vote therefore gets two turns to propose, because turns are spaced unevenly.
func isOverdue(v wire.Validator, all *wire.Validators) bool {
	missed := all.Height - *v.LastSigned
	if missed < RecentBlocks {
		return false
	}
	isDistant := 2*v.Signed+missed < all.Window
	return !isDistant || missed*v.Power >= 2*all.TotalPower
}

// worstPoint moves the powers to their targets in the ledger's order: increases first, and then decreases, each by
// address. A block can end anywhere on that path, but a share is greatest where one member's change begins or ends.
func worstPoint(members Members, uncertain map[crypto.Address]Validator) Risk {
	order := slices.SortedFunc(maps.Keys(members), crypto.Address.Compare)
	measure := func() (r Risk) {
		for _, address := range order {
			power := members[address].Power
			r.Total += power
			if v, ok := uncertain[address]; ok && power > 0 {
				r.Uncertain, r.Power = append(r.Uncertain, v), r.Power+power
			}
		}
		return r
	}
	worst := measure()
	for _, increase := range []bool{true, false} {
		for _, address := range order {
			m := members[address]
			if m.Power == target(m) || increase != (m.Power < target(m)) {
				continue
			}
			m.Power = target(m)
			members[address] = m
			if r := measure(); r.worseThan(worst) {
				worst = r
			}
		}
	}
	return worst
}

// target returns the power towards which a member's power moves.
func target(m ledger.Member) uint64 {
	if m.Status != ledger.MemberActive {
		return 0
	}
	return m.Target
}

// apply returns a copy of the members with the keys, nodes and targets that op gives them.
func apply(before Members, sender crypto.Address, op ledger.Operation) Members {
	members := Members{}
	maps.Copy(members, before)
	switch op := op.(type) {
	case *ledger.RotateValidatorKey:
		edit(members, sender, func(m *ledger.Member) { m.Key = op.ConsensusKey })
	case *ledger.SetNodes:
		edit(members, sender, func(m *ledger.Member) { m.Nodes = op.NodeIDs })
	case *ledger.Propose:
		for _, action := range op.Actions {
			perform(members, action)
		}
	}
	return members
}

// perform applies an action's effect on the targets. It returns false if that kind of action never has one.
func perform(members Members, action ledger.Action) bool {
	switch a := action.(type) {
	case *ledger.AdmitMemberAction:
		if _, exists := members[a.Admin]; !exists {
			members[a.Admin] = ledger.Member{Name: a.Name, Status: ledger.MemberActive, Key: a.ConsensusKey, Target: a.Power}
		}
	case *ledger.SuspendMemberAction:
		edit(members, a.Member, func(m *ledger.Member) { m.Status = ledger.MemberSuspended })
	case *ledger.ReinstateMemberAction:
		edit(members, a.Member, func(m *ledger.Member) { m.Status = ledger.MemberActive })
	case *ledger.RemoveMemberAction:
		edit(members, a.Member, func(m *ledger.Member) { m.Status = ledger.MemberRemoved })
	case *ledger.SetPowerAction:
		edit(members, a.Member, func(m *ledger.Member) { m.Target = a.Power })
	case *ledger.SetRolesAction:
		if !ledger.Roles(a.Roles).Has(ledger.RoleValidator) {
			edit(members, a.Member, func(m *ledger.Member) { m.Target = 0 })
		}
	default:
		return false
	}
	return true
}

func edit(members Members, address crypto.Address, change func(*ledger.Member)) {
	if m, exists := members[address]; exists {
		change(&m)
		members[address] = m
	}
}

// Records converts the API's members to the ledger's records. It ignores roles
// that this release does not know, because only the validator role affects power.
func Records(members []wire.Member) Members {
	records := Members{}
	for _, m := range members {
		record := ledger.Member{Name: m.Name, Power: m.Power, Target: m.Target, Nodes: m.NodeIDs}
		for _, status := range []ledger.MemberStatus{ledger.MemberActive, ledger.MemberSuspended, ledger.MemberRemoved} {
			if status.String() == m.Status {
				record.Status = status
			}
		}
		for _, name := range m.Roles {
			if role, err := ledger.ParseRoles([]string{name}); err == nil {
				record.Roles |= role
			}
		}
		if m.ConsensusKey != nil {
			record.Key = *m.ConsensusKey
		}
		records[m.Member] = record
	}
	return records
}
