package ledger

import (
	"slices"

	"github.com/tallystick/tallystick/crypto"
)

// AdmitMemberAction admits an organisation as a member. The admin account is created if it does not exist.
type AdmitMemberAction struct {
	Admin        crypto.Address `json:"admin"`
	Name         string         `json:"name"` // 1..MaxNameBytes of text, unique among members that are not removed
	Roles        RoleNames      `json:"roles"`
	ConsensusKey ConsensusKey   `json:"consensusKey"` // empty for none
	Power        uint64         `json:"power"`        // 0, or MinFoundingPower..MaxPower
	NodeIDs      NodeIDs        `json:"nodeIds"`      // ascending, at most MaxNodes; at least one for a member with power
}

func (a *AdmitMemberAction) fields(v *visitor) {
	v.address("admin", &a.Admin)
	v.text("name", &a.Name, MaxNameBytes, validName)
	smallUpTo(v, "roles", &a.Roles, RoleNames(allRoles))
	v.bytes32OrNone("consensusKey", (*[32]byte)(&a.ConsensusKey))
	v.uint("power", &a.Power)
	v.nodeIDs("nodeIds", &a.NodeIDs)
	if v.mode == modeValidate {
		record := a.record()
		field, _ := record.wrong(MinFoundingPower)
		v.refuse(field != "", CodeInvalidField)
	}
}

// SuspendMemberAction suspends a member. Until reinstated, the member has no vote or voting power, and its
// accounts cannot act.
type SuspendMemberAction struct {
	Member crypto.Address `json:"member"`
}

func (a *SuspendMemberAction) fields(v *visitor) {
	v.address("member", &a.Member)
}

// ReinstateMemberAction ends a suspension and restores the member's voting power.
type ReinstateMemberAction struct {
	Member crypto.Address `json:"member"`
}

func (a *ReinstateMemberAction) fields(v *visitor) {
	v.address("member", &a.Member)
}

// RemoveMemberAction permanently removes a member.
type RemoveMemberAction struct {
	Member crypto.Address `json:"member"`
}

func (a *RemoveMemberAction) fields(v *visitor) {
	v.address("member", &a.Member)
}

// SetRolesAction replaces a member's roles. A member without the validator role loses
// its voting power.
type SetRolesAction struct {
	Member crypto.Address `json:"member"`
	Roles  RoleNames      `json:"roles"`
}

func (a *SetRolesAction) fields(v *visitor) {
	v.address("member", &a.Member)
	smallUpTo(v, "roles", &a.Roles, RoleNames(allRoles))
}

// SetPowerAction sets the target voting power of a member's validator.
type SetPowerAction struct {
	Member crypto.Address `json:"member"`
	Power  uint64         `json:"power"` // 0, or MinFoundingPower..MaxPower
}

func (a *SetPowerAction) fields(v *visitor) {
	v.address("member", &a.Member)
	v.uint("power", &a.Power)
	v.refuse(a.Power != 0 && (a.Power < MinFoundingPower || a.Power > MaxPower), CodeInvalidField) // 0 removes the power
}

// record returns the new member's initial record. The member's voting power starts at 0 and rises gradually to
// its target power.
func (a *AdmitMemberAction) record() Member {
	return Member{Name: a.Name, Status: MemberActive, Roles: Roles(a.Roles), Key: a.ConsensusKey, Target: a.Power, Nodes: a.NodeIDs}
}

// perform checks, in order, that the member limit is not reached, the admin account is eligible, the name is
// free, the consensus key has never been used, and the power is even if it must be.
func (a *AdmitMemberAction) perform(s *state) Code {
	list := s.memberListTable.get(s, single{})
	if len(list.value.members) >= MaxMembers {
		return CodeTooManyMembers
	}
	known := s.member(a.Admin)
	if known.present {
		return CodeMemberExists
	}
	if code := s.takeAdmin(a.Admin); code != Applied {
		return code
	}
	if s.nameTaken(list.value.members, a.Name) {
		return CodeMemberNameTaken
	}
	record := a.record()
	if !record.Key.IsZero() {
		if code := s.takeKey(record.Key, a.Admin); code != Applied {
			return code
		}
	}
	if code := s.evenPower(a.Power); code != Applied {
		return code
	}
	if s.protocol() >= ProtocolAllowances {
		s.markUnconfirmed(a.Admin)
	}
	s.memberTable.set(known, record)
	members := slices.Concat(list.value.members, []crypto.Address{a.Admin})
	slices.SortFunc(members, crypto.Address.Compare)
	s.memberListTable.set(list, memberList{list.value.moving, members})
	s.emit(memberAdmitted(a.Admin, &record))
	s.emit(Event{Type: EventAccountAdmitted, Account: a.Admin, Other: a.Admin})
	s.membersChanged()
	return Applied
}

// takeAdmin turns the given address into a new member's admin account. The account must either not exist, or be
// active and have no sponsor.
func (s *state) takeAdmin(admin crypto.Address) Code {
	account := s.account(admin)
	record := account.value
	switch {
	case s.asset(admin).present, account.present && (record.Status != StatusActive || !record.Member.IsZero()):
		return CodeAdminUnfit
	case !account.present:
		record = Account{Status: StatusActive}
		s.emit(Event{Type: EventAccountCreated, Account: admin})
	}
	record.Member = admin
	s.accountTable.set(account, record)
	return Applied
}

// nameTaken reports whether any member has the given name. It ignores removed members.
func (s *state) nameTaken(members []crypto.Address, name string) bool {
	for _, m := range members {
		if c := s.member(m); c.value.Name == name && c.value.Status != MemberRemoved {
			return true
		}
	}
	return false
}

// takeKey records member as the owner of a consensus key, which must never have been
// used before.
func (s *state) takeKey(key ConsensusKey, member crypto.Address) Code {
	owner := s.keyOwner(key.Address())
	if owner.present {
		return CodeKeyUsed
	}
	s.keyOwnerTable.set(owner, member)
	return Applied
}

// perform checks that the member exists and is active. It then checks that the network would still have an
// active member and a validator.
func (a *SuspendMemberAction) perform(s *state) Code {
	return s.setMemberStatus(a.Member, MemberSuspended, EventMemberSuspended, MemberActive)
}

// perform checks, in order, that the member exists, is suspended, and, if reinstatement would restore its
// voting power, lists at least one node.
func (a *ReinstateMemberAction) perform(s *state) Code {
	return s.setMemberStatus(a.Member, MemberActive, EventMemberReinstated, MemberSuspended)
}

// perform does the same checks as SuspendMemberAction.perform, but also accepts a suspended member.
func (a *RemoveMemberAction) perform(s *state) Code {
	return s.setMemberStatus(a.Member, MemberRemoved, EventMemberRemoved, MemberActive, MemberSuspended)
}

func (s *state) setMemberStatus(member crypto.Address, to MemberStatus, event EventType, from ...MemberStatus) Code {
	c := s.member(member)
	if !c.present {
		return CodeUnknownMember
	}
	if !slices.Contains(from, c.value.Status) {
		return CodeMemberStatus
	}
	changed := c.value
	changed.Status = to
	if changed.targetPower() > 0 && len(changed.Nodes) == 0 {
		return CodeNoNodes // possible only in state written before validators had to list nodes
	}
	if to == MemberRemoved {
		changed.Target = 0 // keep its nodes: the chain needs them until its power reaches 0
	}
	s.memberTable.set(c, changed)
	if code := s.membersRemain(); code != Applied {
		return code
	}
	s.emit(Event{Type: event, Other: member})
	s.cancelRecovery(member, RecoveryMemberInactive) // only an active member can have a pending recovery
	s.membersChanged()
	return Applied
}

// membersRemain checks that the network still has an active member, and a validator whose target power is above
// 0.
func (s *state) membersRemain() Code {
	switch members := s.allMembers(); {
	case !slices.ContainsFunc(members, func(m *cell[crypto.Address, Member]) bool { return m.value.Status == MemberActive }):
		return CodeLastMember
	case !slices.ContainsFunc(members, func(m *cell[crypto.Address, Member]) bool { return m.value.targetPower() > 0 }):
		return CodeLastValidator
	}
	return Applied
}

// perform checks that the member exists and is not removed. It then checks that the new roles differ from the
// current roles, and that the network would still have a validator.
func (a *SetRolesAction) perform(s *state) Code {
	return s.changeMember(a.Member, func(m *Member) Code {
		if m.Roles == Roles(a.Roles) {
			return CodeNoChange
		}
		m.Roles = Roles(a.Roles)
		if !m.Roles.Has(RoleValidator) {
			m.Target = 0
		}
		return Applied
	}, Event{Type: EventRolesChanged, Other: a.Member, Flags: uint32(a.Roles)})
}

// perform checks, in order, that the member exists, is not removed, has the validator role, has a consensus
// key, and lists a node if the new power is above 0. It then checks that the target power would change and
// is even if it must be, and that the network would still have a validator.
func (a *SetPowerAction) perform(s *state) Code {
	return s.changeMember(a.Member, func(m *Member) Code {
		switch {
		case !m.Roles.Has(RoleValidator):
			return CodeMissingRole
		case m.Key.IsZero():
			return CodeNoConsensusKey
		case a.Power > 0 && len(m.Nodes) == 0:
			return CodeNoNodes
		case m.Target == a.Power:
			return CodeNoChange
		}
		m.Target = a.Power
		return s.evenPower(a.Power)
	}, Event{Type: EventPowerChanged, Other: a.Member, Number: a.Power})
}

// changeMember calls the `change` callback on a member's record, unless the member is unknown or removed. The
// callback may alter the voting power.
func (s *state) changeMember(member crypto.Address, change func(*Member) Code, event Event) Code {
	c := s.member(member)
	if !c.present {
		return CodeUnknownMember
	}
	if c.value.Status == MemberRemoved {
		return CodeMemberStatus
	}
	changed := c.value
	if code := change(&changed); code != Applied {
		return code
	}
	s.memberTable.set(c, changed)
	if code := s.membersRemain(); code != Applied {
		return code
	}
	s.emit(event)
	s.powerMoves()
	return Applied
}
