package ledger

import (
	"fmt"
	"slices"

	"github.com/tallystick/tallystick/crypto"
)

// members creates the founding members and validates the accounts' sponsors.
func (b *genesisBuilder) members() error {
	var list memberList
	names := map[string]bool{}
	for i := range b.g.Members {
		m := &b.g.Members[i]
		if err := b.member(m); err != nil {
			return fmt.Errorf("members[%d] (%q): %w", i, m.Name, err)
		}
		if names[m.Name] {
			return fmt.Errorf("members[%d].name: %q is listed twice", i, m.Name)
		}
		names[m.Name] = true
		list.members = append(list.members, m.Admin)
	}
	if len(list.members) > MaxMembers {
		return fmt.Errorf("members: there are %d, and the limit is %d", len(list.members), MaxMembers)
	}
	for i, a := range b.g.Accounts {
		if !a.Member.IsZero() && !slices.Contains(list.members, a.Member) {
			return fmt.Errorf("accounts[%d].member: %s is not a member's admin account", i, a.Member)
		}
		if !a.Member.IsZero() {
			b.s.emit(Event{Type: EventAccountAdmitted, Account: a.Address, Other: a.Member})
		}
	}
	if len(list.members) == 0 {
		return nil // a network with a fixed validator set, for tests
	}
	if !slices.ContainsFunc(b.g.Members, func(m GenesisMember) bool { return m.Power > 0 }) {
		return fmt.Errorf("members: none has voting power")
	}
	slices.SortFunc(list.members, crypto.Address.Compare)
	b.s.memberListTable.set(b.s.memberListTable.get(&b.s, single{}), list)
	return nil
}

func (b *genesisBuilder) member(m *GenesisMember) error {
	record, err := b.memberRecord(m)
	if err != nil {
		return err
	}
	admin := b.s.account(m.Admin)
	if !admin.present || admin.value.Member != m.Admin {
		return fmt.Errorf("admin: %s must be listed in accounts, with its own address in the member field", m.Admin)
	}
	c := b.s.member(m.Admin)
	if c.present {
		return fmt.Errorf("admin: %s is the admin account of two members", m.Admin)
	}
	b.s.memberTable.set(c, record)
	b.s.emit(memberAdmitted(m.Admin, &record))
	if !record.Key.IsZero() && b.s.takeKey(record.Key, m.Admin) != Applied {
		return fmt.Errorf("consensusKey: %s is listed twice", record.Key)
	}
	return nil
}

// memberRecord is like GenesisMember.record, but also applies the rules of the initial protocol version.
func (b *genesisBuilder) memberRecord(m *GenesisMember) (Member, error) {
	record, err := m.record()
	if err == nil && b.s.evenPower(m.Power) != Applied {
		err = fmt.Errorf("power: %d is odd, but voting powers must be even from protocol %d", m.Power, ProtocolAllowances)
	}
	return record, err
}

// Check reports the first invalid field, as Build would. It performs only the checks
// that do not depend on the rest of the genesis.
func (m *GenesisMember) Check() error {
	_, err := m.record()
	return err
}

// record is the member's record at height 0.
func (m *GenesisMember) record() (Member, error) {
	roles, err := ParseRoles(m.Roles)
	if err != nil {
		return Member{}, fmt.Errorf("roles: %w", err)
	}
	record := Member{Name: m.Name, Status: MemberActive, Roles: roles, Key: m.ConsensusKey, Power: m.Power, Target: m.Power, Nodes: m.NodeIDs}
	if field, problem := record.wrong(MinFoundingPower); problem != "" {
		return Member{}, fmt.Errorf("%s: %s", field, problem)
	}
	return record, nil
}

// wrong validates a new member. It returns the name of the first invalid field and the reason, or two empty
// strings if all fields are valid. It does not consult the state.
func (m *Member) wrong(minPower uint64) (field, problem string) {
	power := max(m.Power, m.Target)
	switch {
	case len(m.Name) > MaxNameBytes || !validName(m.Name):
		return "name", fmt.Sprintf("must be 1 to %d bytes of text", MaxNameBytes)
	case !validNodes(m.Nodes):
		return "nodeIds", fmt.Sprintf("must be in ascending order, without duplicates, and at most %d entries long", MaxNodes)
	case power > 0 && !m.Roles.Has(RoleValidator):
		return "power", "must be 0 without the validator role"
	case power > 0 && m.Key.IsZero():
		return "consensusKey", "must be given for a validator"
	case power > 0 && len(m.Nodes) == 0:
		return "nodeIds", "must list a node if the member has voting power, because peers reject unlisted nodes"
	case power > MaxPower || power > 0 && power < minPower:
		return "power", fmt.Sprintf("must be 0 or from %d to %d", minPower, uint64(MaxPower))
	}
	return "", ""
}
