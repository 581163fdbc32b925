package ledger

import "github.com/tallystick/tallystick/crypto"

// From ProtocolAllowances, all voting powers are even. Validators with less than a third of the power then cannot
// choose the block time; see docs/internals/decisions/0038-median-time.md.

// evenPower refuses an odd target power if the active protocol version requires even powers.
func (s *state) evenPower(power uint64) Code {
	if power%2 != 0 && s.protocol() >= ProtocolAllowances {
		return CodeOddPower
	}
	return Applied
}

// roundTargets rounds up each odd target power when ProtocolAllowances is activated. The result is at most
// MaxPower, which is even. If a current power is odd, it differs from its target afterwards, so movePower runs.
func (s *state) roundTargets() {
	for _, c := range s.allMembers() {
		if c.value.Target%2 != 0 {
			s.memberTable.edit(c).Target++
			s.emit(Event{Type: EventPowerChanged, Other: c.id, Number: c.value.Target})
		}
		if c.value.Power != c.value.targetPower() {
			s.powerMoves()
		}
	}
}

// roundPowers rounds up each odd voting power, and reports whether there was one.
func (s *state) roundPowers(members []*cell[crypto.Address, Member]) (rounded bool) {
	for _, c := range members {
		if c.value.Power%2 != 0 {
			s.givePower(c, c.value.Power+1)
			rounded = true
		}
	}
	return rounded
}
