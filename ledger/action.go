package ledger

import (
	"encoding/json"
	"fmt"
	"slices"

	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/internal/jsonfile"
)

// Limits on proposals. They are consensus rules.
const (
	MaxActions         = 16             // per proposal
	MaxResolutionBytes = 1024           // the text may contain line feeds
	MinVotingPeriod    = 60             // seconds
	MaxVotingPeriod    = 90 * 24 * 3600 // seconds
	MaxProposalDelay   = 90 * 24 * 3600 // seconds
	MaxOpenProposals   = 64             // across all members
	MaxOwnProposals    = 4              // open proposals per member
)

// ActionKind identifies a type of proposal action. Numbers are never reused.
type ActionKind uint8

// The kinds of actions.
const (
	ActionAdmitMember     ActionKind = 1
	ActionSuspendMember   ActionKind = 2
	ActionReinstateMember ActionKind = 3
	ActionRemoveMember    ActionKind = 4
	ActionSetRoles        ActionKind = 5
	ActionSetPower        ActionKind = 6
	ActionSetParameter    ActionKind = 7
	ActionSetThreshold    ActionKind = 8
	ActionFreezeAccount   ActionKind = 9
	ActionUnfreezeAccount ActionKind = 10
	ActionPauseAsset      ActionKind = 11
	ActionResumeAsset     ActionKind = 12
	ActionScheduleUpgrade ActionKind = 13
	ActionCancelUpgrade   ActionKind = 14
	ActionResolution      ActionKind = 15

	// actionKinds is the number of kinds that Propose accepts, each of which has a threshold in Params. It cannot
	// grow, because that would change the typed data of Propose and the encoding of Params. Each later kind is
	// proposed by a dedicated operation.
	actionKinds = 15

	ActionRecoverAdmin ActionKind = 16 // see ProposeRecovery
)

// Action is a state change that a proposal makes when it takes effect. actionSpecs lists the action types.
type Action interface {
	// ActionKind returns the action's kind.
	ActionKind() ActionKind
	fielded
	// perform applies the action to the state, or returns the reason why it cannot.
	perform(s *state) Code
}

// Each action's kind.
func (*AdmitMemberAction) ActionKind() ActionKind     { return ActionAdmitMember }
func (*SuspendMemberAction) ActionKind() ActionKind   { return ActionSuspendMember }
func (*ReinstateMemberAction) ActionKind() ActionKind { return ActionReinstateMember }
func (*RemoveMemberAction) ActionKind() ActionKind    { return ActionRemoveMember }
func (*SetRolesAction) ActionKind() ActionKind        { return ActionSetRoles }
func (*SetPowerAction) ActionKind() ActionKind        { return ActionSetPower }
func (*SetParameterAction) ActionKind() ActionKind    { return ActionSetParameter }
func (*SetThresholdAction) ActionKind() ActionKind    { return ActionSetThreshold }
func (*FreezeAccountAction) ActionKind() ActionKind   { return ActionFreezeAccount }
func (*UnfreezeAccountAction) ActionKind() ActionKind { return ActionUnfreezeAccount }
func (*PauseAssetAction) ActionKind() ActionKind      { return ActionPauseAsset }
func (*ResumeAssetAction) ActionKind() ActionKind     { return ActionResumeAsset }
func (*ScheduleUpgradeAction) ActionKind() ActionKind { return ActionScheduleUpgrade }
func (*CancelUpgradeAction) ActionKind() ActionKind   { return ActionCancelUpgrade }
func (*ResolutionAction) ActionKind() ActionKind      { return ActionResolution }
func (*RecoverAdminAction) ActionKind() ActionKind    { return ActionRecoverAdmin }

// actionSpec describes a kind of action for the codecs.
type actionSpec struct {
	kind  ActionKind
	name  string // JSON name; the EIP-712 type is the capitalised name plus "Action"
	empty func() Action
	typ   *structType
}

// actionSpecs lists the actions in the order of their numbers, without a gap.
var actionSpecs = [...]*actionSpec{
	action[AdmitMemberAction]("admitMember"),
	action[SuspendMemberAction]("suspendMember"),
	action[ReinstateMemberAction]("reinstateMember"),
	action[RemoveMemberAction]("removeMember"),
	action[SetRolesAction]("setRoles"),
	action[SetPowerAction]("setPower"),
	action[SetParameterAction]("setParameter"),
	action[SetThresholdAction]("setThreshold"),
	action[FreezeAccountAction]("freezeAccount"),
	action[UnfreezeAccountAction]("unfreezeAccount"),
	action[PauseAssetAction]("pauseAsset"),
	action[ResumeAssetAction]("resumeAsset"),
	action[ScheduleUpgradeAction]("scheduleUpgrade"),
	action[CancelUpgradeAction]("cancelUpgrade"),
	action[ResolutionAction]("resolution"),
	action[RecoverAdminAction]("recoverAdmin"),
}

// lastAction is the highest kind of action.
const lastAction = ActionKind(len(actionSpecs))

// proposable lists the actions that Propose accepts.
var proposable = actionSpecs[:actionKinds]

func action[T any, P interface {
	*T
	Action
}](name string) *actionSpec {
	return &actionSpec{kind: P(nil).ActionKind(), name: name, empty: func() Action { return P(new(T)) }}
}

func actionSpecOf(k ActionKind) *actionSpec {
	if k == 0 || int(k) > len(actionSpecs) {
		return nil
	}
	return actionSpecs[k-1]
}

// String returns the action's name in JSON.
func (k ActionKind) String() string {
	if s := actionSpecOf(k); s != nil {
		return s.name
	}
	return "unknown"
}

// ParseActionKind is the inverse of String for the kinds that ActionKinds returns.
func ParseActionKind(name string) (ActionKind, bool) { return findAction(proposable, name) }

func findAction(among []*actionSpec, name string) (ActionKind, bool) {
	for _, s := range among {
		if s.name == name {
			return s.kind, true
		}
	}
	return 0, false
}

// NewAction returns an empty action of kind k, or nil if k is unknown.
func NewAction(k ActionKind) Action {
	if s := actionSpecOf(k); s != nil {
		return s.empty()
	}
	return nil
}

// ActionKinds returns the kinds that Propose accepts and that have an entry in Params.Thresholds, in ascending
// order.
func ActionKinds() []ActionKind { return AllActionKinds()[:actionKinds] }

// AllActionKinds returns every kind of action that a proposal can contain, in ascending order.
func AllActionKinds() []ActionKind {
	return mapped(actionSpecs[:], func(s *actionSpec) ActionKind { return s.kind })
}

// ActionList is the ordered list of a proposal's actions. In JSON, each action is an
// object whose only key is the action's name: [{"setPower":{…}}].
type ActionList []Action

// actionSchema has a field for every action that Propose accepts. UnmarshalJSON checks that exactly one is set.
var actionSchema jsonfile.Schema

// MarshalJSON encodes each action as an object whose only key is the action's name.
func (l ActionList) MarshalJSON() ([]byte, error) {
	return json.Marshal(mapped(l, func(a Action) map[string]Action { return map[string]Action{a.ActionKind().String(): a} }))
}

// UnmarshalJSON decodes a list of actions. Strict field checking is left to the
// enclosing body.
func (l *ActionList) UnmarshalJSON(data []byte) error {
	var items []map[string]json.RawMessage
	if err := jsonfile.Unmarshal(data, &items); err != nil {
		return err
	}
	*l = make(ActionList, len(items))
	for i, item := range items {
		if len(item) != 1 {
			return jsonfile.At(data, fmt.Sprintf("[%d]", i),
				fmt.Errorf("an action must be an object with exactly one field, the action's name; found %d fields", len(item)))
		}
		for name, raw := range item { // item has exactly one entry
			kind, known := findAction(actionSpecs[:], name)
			if !known {
				return jsonfile.At(data, fmt.Sprintf("[%d]", i), fmt.Errorf("%q is not an action", name))
			}
			(*l)[i] = NewAction(kind)
			if err := jsonfile.Unmarshal(raw, (*l)[i]); err != nil {
				return jsonfile.At(data, fmt.Sprintf("[%d].%s", i, name), err)
			}
		}
	}
	return nil
}

// actions visits a proposal's action list, which must have 1 to MaxActions entries of kinds up to `last`.
func (v *visitor) actions(l *ActionList, last ActionKind) {
	switch v.mode {
	case modeEncode:
		l.encode(v.w)
	case modeDecode:
		*l = v.d.actions(last)
	case modeTypedData:
		l.sign(v.m)
	case modeValidate:
		v.refuse(len(*l) == 0, CodeInvalidField)
		if len(*l) > MaxActions {
			v.limit("actions", len(*l), MaxActions, "items") // no action's code takes precedence
			return
		}
		for i, a := range *l {
			if a == nil || a.ActionKind() > last {
				v.refuse(true, CodeInvalidField)
			} else {
				v.element("actions", i, a)
			}
		}
	}
}

// encode writes [[kind, [field…]]…].
func (l ActionList) encode(w *encoder) {
	list := w.list()
	for _, a := range l {
		item := w.list()
		w.uint(uint64(a.ActionKind()))
		w.fields(a)
		w.end(item)
	}
	w.end(list)
}

func (d *decoder) actions(last ActionKind) (actions ActionList) {
	const minActionBytes = 3 // a kind and no fields
	l, v := d.list(), new(visitor)
	actions = slices.Grow(actions, l.capacity(minActionBytes))
	for len(l.rest) > 0 && !l.bad {
		item := l.list()
		a := NewAction(ActionKind(item.uintUpTo(uint64(last))))
		if a == nil {
			d.fail()
			return nil
		}
		item.fieldsWith(v, a)
		l.close(item)
		actions = append(actions, a)
	}
	d.close(l)
	return actions
}

// sign adds the actions to the signed data. It adds one array of actions per kind, and then an array that gives
// each action's kind in the list's original order. This keeps the EIP-712 types fixed while allowing the
// original list to be reconstructed.
func (l ActionList) sign(m *message) {
	for _, s := range proposable {
		var own []Action
		for _, a := range l {
			if a.ActionKind() == s.kind {
				own = append(own, a)
			}
		}
		m.array(s.name, s.typ, len(own), func(i int) fielded { return own[i] })
	}
	addWords(m, "order", "uint8[]", l, func(a Action) ([32]byte, any) {
		return crypto.EncodeUint(uint64(a.ActionKind())), uint8(a.ActionKind())
	})
	if t := m.typ; t != nil { // JSON has a single list instead of these arrays
		t.form = t.form[:len(t.form)-actionKinds-1].Object("actions", actionSchema)
	}
}
