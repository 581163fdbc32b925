package ledger

import (
	"bytes"
	"cmp"
	"slices"

	"github.com/tallystick/tallystick/crypto"
)

// ValidatorUpdate sets the voting power of a consensus key in CometBFT, with effect two
// blocks later. A power of 0 removes the validator.
type ValidatorUpdate struct {
	Key   ConsensusKey
	Power uint64
}

// targetPower returns the voting power towards which the member's power moves.
func (m *Member) targetPower() uint64 {
	if m.Status != MemberActive || !m.Roles.Has(RoleValidator) {
		return 0
	}
	return m.Target
}

// allMembers returns all members regardless of status, in address order.
func (s *state) allMembers() []*cell[crypto.Address, Member] {
	return mapped(s.memberListTable.get(s, single{}).value.members, s.member)
}

// membersChanged records that open proposals must be recounted and that voting power
// may need adjusting.
func (s *state) membersChanged() {
	s.again = true
	s.powerMoves()
}

// powerMoves records that some member's power may differ from its target.
func (s *state) powerMoves() { s.setMoving(true) }

func (s *state) setMoving(moving bool) {
	c := s.memberListTable.get(s, single{})
	if c.value.moving != moving {
		s.memberListTable.set(c, memberList{moving, c.value.members})
	}
}

// minTotalPower is the smallest total power at which a change of 1 is less than a third of the total. With
// a lower total, power could never change again.
const minTotalPower = 4

// movePower moves each member's power towards its target at the end of a block. The changes in one block add up
// to less than a third of the total power. This lets light clients, which verify only signatures, follow the
// validator set.
//
// All increases are made before any decrease, so the total power never falls below the sum of the targets. At
// least one target is MinFoundingPower or more. Members are processed in address order, and all reach their
// targets within a few blocks.
//
// From ProtocolAllowances, every power stays even. The block that activates that version only rounds up the odd
// powers, if there are any.
func (s *state) movePower() {
	list := s.memberListTable.get(s, single{})
	if !list.value.moving {
		return
	}
	members := s.allMembers()
	even := s.protocol() >= ProtocolAllowances
	if even && s.roundPowers(members) {
		s.setMoving(unsettled(members))
		return
	}
	var total uint64
	for _, m := range members {
		total += m.value.Power
	}
	left := (total - 1) / 3 // some validator always has power, so total is above 0
	if even {
		left = max(left-left%2, 2) // without the minimum, a total below 8 could never change
	}
	for _, c := range members {
		if m := &c.value; m.Power < m.targetPower() {
			step := min(left, m.targetPower()-m.Power)
			left -= step
			s.givePower(c, m.Power+step)
		}
	}
	for _, c := range members {
		if m := &c.value; m.Power > m.targetPower() {
			step := min(left, m.Power-m.targetPower())
			left -= step
			s.givePower(c, m.Power-step)
		}
	}
	s.setMoving(unsettled(members))
}

// unsettled reports whether any member's power differs from its target.
func unsettled(members []*cell[crypto.Address, Member]) bool {
	return slices.ContainsFunc(members, func(c *cell[crypto.Address, Member]) bool { return c.value.Power != c.value.targetPower() })
}

// givePower sets a member's current voting power.
func (s *state) givePower(c *cell[crypto.Address, Member], power uint64) {
	if c.value.Power == power {
		return
	}
	s.memberTable.edit(c).Power = power
	s.emit(Event{Type: EventPowerMoved, Other: c.id, Number: power})
}

// validatorUpdates returns the block's changes in voting power by consensus key.
// Removals come first, and each group is sorted by key. No key appears twice, because a
// key never belongs to two members.
func (s *state) validatorUpdates() []ValidatorUpdate {
	var updates []ValidatorUpdate
	for _, c := range s.memberTable.modified() {
		var before Member
		if c.committed != nil {
			var err error
			before, err = DecodeMember(c.committed)
			s.fail(err)
		}
		after := c.value
		if before.Key == after.Key && before.Power == after.Power {
			continue
		}
		if before.Power > 0 && (before.Key != after.Key || after.Power == 0) {
			updates = append(updates, ValidatorUpdate{before.Key, 0})
		}
		if after.Power > 0 {
			updates = append(updates, ValidatorUpdate{after.Key, after.Power})
		}
	}
	slices.SortFunc(updates, func(a, b ValidatorUpdate) int {
		return cmp.Or(cmp.Compare(min(a.Power, 1), min(b.Power, 1)), bytes.Compare(a.Key[:], b.Key[:]))
	})
	return updates
}
