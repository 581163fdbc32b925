package ledger

import "github.com/tallystick/tallystick/crypto"

// punish zeroes the current and target voting power of each member whose consensus key double-signed. This
// takes effect immediately, regardless of the per-block limit on changes. A member keeps its power if too
// little power would remain, because the chain would halt. A vote can restore a punished member's power.
func (s *state) punish(b *Block) {
	for i, a := range b.Evidence {
		owner := s.keyOwner(a) // absent if the network has no members
		if !owner.present || i < len(b.OffenceHeights) && s.punishedFor(owner.value, b.OffenceHeights[i]) {
			continue
		}
		s.disempower(owner.value, a)
	}
}

// disempower zeroes a member's power, unless the other members would have less than minTotalPower in total. For
// each other member, the total uses the lower of its current and target power, because the chain must be able
// to continue before any increase takes effect.
func (s *state) disempower(member crypto.Address, key ConsensusAddress) {
	members := s.allMembers()
	var others uint64
	for _, c := range members {
		if c.id != member {
			others += min(c.value.Power, c.value.targetPower())
		}
	}
	c := s.member(member)
	if others < minTotalPower || c.value.Power == 0 && c.value.Target == 0 {
		return
	}
	m := s.memberTable.edit(c)
	m.Power, m.Target = 0, 0
	if s.protocol() >= ProtocolGrowthLimit {
		s.recordPunishment(member)
	}
	s.emit(Event{Type: EventValidatorPunished, Other: member, Reference: key.String()})
}

// punishment is the record of a member's last punishment, from ProtocolGrowthLimit.
type punishment struct{ height Height }

func (p *punishment) fields(v *visitor) { v.uint("height", (*uint64)(&p.height)) }

func decodePunishment(value []byte) (punishment, error) {
	return decodeRecord[punishment]("punishment", value)
}

// powerDelay is the number of blocks after which CometBFT applies a change of voting power. Until then, a punished
// validator's key can still produce valid evidence.
const powerDelay = 2

// covers reports whether an offence at the given height precedes the effect of the punishment.
func (p *punishment) covers(offence Height) bool { return offence < p.height+powerDelay }

// ReadPunished reports whether the ledger ignores evidence of an offence by a consensus key at the given height, because
// the offence precedes the effect of the member's last punishment. It is always false before ProtocolGrowthLimit.
func ReadPunished(r Reader, key ConsensusAddress, offence Height) (bool, error) {
	member, err := r.Get(KeyKeyOwner(key))
	if err != nil || member == nil {
		return false, err
	}
	last, ok, err := readRecord(r, append([]byte(prefixPunishment), member...), decodePunishment)
	return ok && last.covers(offence), err
}

// punishedFor is like ReadPunished, for a member during the execution of a block.
func (s *state) punishedFor(member crypto.Address, offence Height) bool {
	c := s.punishmentTable.get(s, member)
	return c.present && c.value.covers(offence)
}

func (s *state) recordPunishment(member crypto.Address) {
	s.punishmentTable.set(s.punishmentTable.get(s, member), punishment{s.height})
}

// recordEarlierPunishments runs when ProtocolGrowthLimit is activated. Earlier versions did not record punishments,
// so it treats each member that has a consensus key but no current or target power as punished in this block.
func (s *state) recordEarlierPunishments() {
	for _, c := range s.allMembers() {
		if m := &c.value; !m.Key.IsZero() && m.Power == 0 && m.Target == 0 {
			s.recordPunishment(c.id)
		}
	}
}
