package ledger

import (
	"fmt"
	"slices"

	"github.com/tallystick/tallystick/crypto"
)

// The timing of a recovery, in seconds of block time. These are consensus rules.
//
// The ledger checks a pending recovery every RecoveryCheckInterval. If more than RecoveryHaltTime lies between two
// checks, the chain was halted, and none of that time counts towards RecoveryDelay. Counting at every block would
// be more precise, but would change the state root in empty blocks, so that an idle chain would never idle.
const (
	RecoveryDelay         = 7 * 24 * 3600
	RecoveryCheckInterval = 10 * 60
	RecoveryHaltTime      = 75 * 60 // exceeds the check interval plus the longest heartbeat interval, one hour
)

// RecoverAdminAction starts a recovery, which replaces the keys of a member's admin account after RecoveryDelay
// unless it is cancelled. Only ProposeRecovery can propose this action.
type RecoverAdminAction struct {
	Member    crypto.Address `json:"member"`
	Threshold uint64         `json:"threshold"` // 1 to the sum of the weights
	Keys      []Key          `json:"keys"`      // 1..MaxAuthorityKeys, strictly ascending by address
}

func (a *RecoverAdminAction) fields(v *visitor) {
	v.address("member", &a.Member)
	v.uint("threshold", &a.Threshold)
	list(v, "keys", keyType, &a.Keys)
	authority := a.authority()
	v.limit("keys", len(a.Keys), MaxAuthorityKeys, "items")
	v.refuse(len(a.Keys) == 0 || authority.Check(a.Member) != nil, CodeInvalidField)
}

func (a *RecoverAdminAction) authority() Authority { return Authority{a.Keys, a.Threshold} }

// ProposeRecovery is like Propose, with one RecoverAdminAction as the proposal's only action. It is a separate
// operation because the typed data of Propose has a fixed list of actions.
type ProposeRecovery struct {
	Member       crypto.Address `json:"member"`
	Threshold    uint64         `json:"threshold"`
	Keys         []Key          `json:"keys"`
	VotingPeriod uint64         `json:"votingPeriod"` // as in Propose
	Delay        uint64         `json:"delay"`        // as in Propose; RecoveryDelay starts after this delay
}

func (o *ProposeRecovery) fields(v *visitor) {
	v.address("member", &o.Member)
	v.uint("threshold", &o.Threshold)
	list(v, "keys", keyType, &o.Keys)
	v.votingTimes(&o.VotingPeriod, &o.Delay)
	if v.mode == modeValidate {
		o.Action().fields(v)
	}
}

// Action returns the action that the operation proposes.
func (o *ProposeRecovery) Action() *RecoverAdminAction {
	return &RecoverAdminAction{o.Member, o.Threshold, o.Keys}
}

func (o *ProposeRecovery) apply(s *state, b *Body) Code {
	return (&Propose{ActionList{o.Action()}, o.VotingPeriod, o.Delay}).apply(s, b)
}

// CancelRecovery cancels the pending recovery of the sender's account.
type CancelRecovery struct{}

func (*CancelRecovery) fields(*visitor) {}

// apply checks that the sender is an active member, and then that its recovery is pending.
func (*CancelRecovery) apply(s *state, b *Body) Code {
	if _, code := s.votingMember(b.Sender); code != Applied {
		return code
	}
	if !s.cancelRecovery(b.Sender, RecoveryCancelled) {
		return CodeNoRecovery
	}
	return Applied
}

// Recovery is the record of a pending recovery. A member has at most one.
type Recovery struct {
	RecoverAdminAction
	Started UnixTime
	Checked UnixTime // the time of the last check, or Started
	Effect  UnixTime // when the keys are replaced, unless the chain halts before then
}

func (r *Recovery) fields(v *visitor) {
	r.RecoverAdminAction.fields(v)
	v.uint("started", (*uint64)(&r.Started))
	v.uint("checked", (*uint64)(&r.Checked))
	v.uint("effect", (*uint64)(&r.Effect))
	v.refuse(r.Checked < r.Started || r.Effect <= r.Checked, CodeInvalidField)
}

// DecodeRecovery decodes a recovery's state record.
func DecodeRecovery(value []byte) (Recovery, error) { return decodeRecord[Recovery]("recovery", value) }

// ReadRecovery reads a member's pending recovery from committed state. ok is false if there is none.
func ReadRecovery(r Reader, member crypto.Address) (recovery Recovery, ok bool, err error) {
	return readRecord(r, KeyRecovery(member), DecodeRecovery)
}

// RecoveryEnd is the reason why a recovery ended. A recoveryEnded event carries it in Event.Symbol.
type RecoveryEnd string

// Reasons for the end of a recovery.
const (
	RecoveryCompleted      RecoveryEnd = "completed"
	RecoveryCancelled      RecoveryEnd = "cancelled"      // by CancelRecovery
	RecoveryKeysChanged    RecoveryEnd = "keysChanged"    // by SetKeys
	RecoveryMemberInactive RecoveryEnd = "memberInactive" // by suspension or removal
)

var fieldRecoveryEnd = textField("cause", func(e *Event) *string { return &e.Symbol },
	oneOf(RecoveryCompleted, RecoveryCancelled, RecoveryKeysChanged, RecoveryMemberInactive))

// perform checks, in order, that the member exists, is active, has confirmed its membership and has no pending
// recovery, and that the new keys differ from the current keys.
func (a *RecoverAdminAction) perform(s *state) Code {
	member := s.member(a.Member)
	if !member.present {
		return CodeUnknownMember
	}
	c, current := s.recoveryTable.get(s, a.Member), &s.account(a.Member).value.Authority
	switch {
	case member.value.Status != MemberActive:
		return CodeMemberNotActive
	case s.unconfirmedTable.get(s, a.Member).present:
		return CodeMemberUnconfirmed
	case c.present:
		return CodeRecoveryPending
	case current.Threshold == a.Threshold && slices.Equal(current.Keys, a.Keys):
		return CodeAuthorityUnchanged
	}
	r := Recovery{RecoverAdminAction: *a, Started: s.time, Checked: s.time, Effect: s.time + RecoveryDelay}
	s.recoveryTable.set(c, r)
	s.schedule(r.dueID())
	s.emit(Event{Type: EventRecoveryStarted, Other: a.Member, Number: a.Threshold, Keys: keysText(a.Keys), Until: r.Effect})
	return Applied
}

// cancelRecovery ends the member's pending recovery, and reports whether there was one.
func (s *state) cancelRecovery(member crypto.Address, end RecoveryEnd) bool {
	c := s.recoveryTable.get(s, member)
	if !c.present {
		return false
	}
	s.unschedule(c.value.dueID())
	s.removeRecovery(c, end)
	return true
}

func (s *state) removeRecovery(c *cell[crypto.Address, Recovery], end RecoveryEnd) {
	s.recoveryTable.remove(c)
	s.emit(Event{Type: EventRecoveryEnded, Other: c.id, Symbol: string(end)})
}

// dueRecovery is the kind of scheduled item for the next check of a recovery. The item's id is the member's
// address.
const dueRecovery dueKind = 4

func (r *Recovery) dueID() dueID {
	return dueID{min(r.Checked+RecoveryCheckInterval, r.Effect), dueRecovery, string(r.Member[:])}
}

// checkRecovery postpones a recovery if the chain was halted since the last check. It then either completes the
// recovery or schedules the next check.
func (s *state) checkRecovery(item string) {
	var member crypto.Address
	copy(member[:], item)
	c := s.recoveryTable.get(s, member)
	if !c.present {
		s.fail(fmt.Errorf("state is corrupt: recovery %x is scheduled but does not exist", item))
		return
	}
	r := c.value
	if gap := s.time - r.Checked; gap > RecoveryHaltTime {
		r.Effect += gap
		s.emit(Event{Type: EventRecoveryPostponed, Other: member, Until: r.Effect})
	}
	if !s.reached(r.Effect) {
		r.Checked = s.time
		s.recoveryTable.set(c, r)
		s.schedule(r.dueID())
		return
	}
	account := s.accountTable.edit(s.account(member))
	account.Authority = r.authority()
	s.emit(authorityChanged(member, &account.Authority))
	s.endAllowancesOf(member, AllowanceRecovered)
	s.removeRecovery(c, RecoveryCompleted)
}
