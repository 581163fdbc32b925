package ledger

import "github.com/tallystick/tallystick/crypto"

// SetParameterAction sets a ledger parameter, identified by its name.
type SetParameterAction struct {
	Name  string `json:"name"`  // one of AllParameterNames
	Value uint64 `json:"value"` // in the parameter's range; accountPolicy: 1 admitted, 2 open
}

func (a *SetParameterAction) fields(v *visitor) {
	v.string("name", &a.Name)
	v.uint("value", &a.Value)
	if v.mode == modeValidate { // the lookup allocates
		v.refuse(new(Params).parameter(a.Name) == nil && a.Name != ParameterMaxNewRecords, CodeInvalidField)
	}
}

// SetThresholdAction sets the voting threshold for a kind of action. Such actions then need the votes of more
// than numerator/denominator of the active members. A proposal that contains this action must reach both the
// old and the new threshold.
type SetThresholdAction struct {
	Action      string `json:"action"`
	Numerator   uint64 `json:"numerator"`
	Denominator uint64 `json:"denominator"`
}

func (a *SetThresholdAction) fields(v *visitor) {
	v.string("action", &a.Action)
	v.uint("numerator", &a.Numerator)
	v.uint("denominator", &a.Denominator)
	_, known := ParseActionKind(a.Action)
	v.refuse(!known || a.threshold().check() != nil, CodeInvalidField)
}

// FreezeAccountAction freezes an account, independently of its sponsor.
type FreezeAccountAction struct {
	Account   crypto.Address `json:"account"`
	Reference string         `json:"reference,omitempty"`
}

func (a *FreezeAccountAction) fields(v *visitor) { (*FreezeAccount)(a).fields(v) }

// UnfreezeAccountAction reverses FreezeAccountAction.
type UnfreezeAccountAction struct {
	Account   crypto.Address `json:"account"`
	Reference string         `json:"reference,omitempty"`
}

func (a *UnfreezeAccountAction) fields(v *visitor) { (*FreezeAccount)(a).fields(v) }

// PauseAssetAction stops every movement of an asset, including clawback, independently
// of its issuer.
type PauseAssetAction struct {
	Asset crypto.Address `json:"asset"`
}

func (a *PauseAssetAction) fields(v *visitor) {
	v.address("asset", &a.Asset)
}

// ResumeAssetAction reverses PauseAssetAction. A pause by the issuer stays in effect.
type ResumeAssetAction struct {
	Asset crypto.Address `json:"asset"`
}

func (a *ResumeAssetAction) fields(v *visitor) {
	v.address("asset", &a.Asset)
}

// ResolutionAction records a decision of the members.
type ResolutionAction struct {
	Text string      `json:"text"` // 1..MaxResolutionBytes of text; may contain line feeds
	Hash crypto.Hash `json:"hash"` // a document's hash; zero if none
}

func (a *ResolutionAction) fields(v *visitor) {
	v.text("text", &a.Text, MaxResolutionBytes, validMemo)
	v.bytes32("hash", (*[32]byte)(&a.Hash))
	v.refuse(a.Text == "", CodeInvalidField)
}

func (a *SetThresholdAction) threshold() Threshold { return Threshold{a.Numerator, a.Denominator} }

// perform checks that the new value differs from the current value, and then that the new value is in range.
func (a *SetParameterAction) perform(s *state) Code {
	if a.Name == ParameterMaxNewRecords {
		return s.setMaxNewRecords(a.Value)
	}
	changed := s.params
	at := changed.parameter(a.Name)
	if *at == a.Value {
		return CodeNoChange
	}
	*at = a.Value
	if changed.Check() != nil {
		return CodeParameterRange
	}
	s.emit(Event{Type: EventParameterChanged, Name: a.Name, Number: a.Value})
	s.setParams(changed)
	return Applied
}

// perform checks that the new threshold differs from the current threshold.
func (a *SetThresholdAction) perform(s *state) Code {
	kind, _ := ParseActionKind(a.Action)
	changed := s.params
	if changed.Thresholds[kind-1] == a.threshold() {
		return CodeNoChange
	}
	changed.Thresholds[kind-1] = a.threshold()
	s.emit(Event{Type: EventThresholdChanged, Name: a.Action, Number: a.Numerator, Until: UnixTime(a.Denominator)})
	s.again = true // open proposals may meet the new threshold
	s.setParams(changed)
	return Applied
}

// perform refuses to freeze a member's admin account, because the member would then be unable to vote; use
// suspendMember instead. The admin account of a removed member is an ordinary account, which another member
// may have adopted.
func (a *FreezeAccountAction) perform(s *state) Code {
	m := s.member(a.Account)
	if m.present && m.value.Status != MemberRemoved {
		return CodeAdminAccount
	}
	return s.freezeByNetwork(AccountStatus.Frozen, CodeAccountFrozen,
		Event{Type: EventAccountFrozen, Account: a.Account, Reference: a.Reference})
}

func (a *UnfreezeAccountAction) perform(s *state) Code {
	return s.freezeByNetwork(AccountStatus.Unfrozen, CodeAccountNotFrozen,
		Event{Type: EventAccountUnfrozen, Account: a.Account, Reference: a.Reference})
}

func (a *PauseAssetAction) perform(s *state) Code {
	return s.stepByNetwork(a.Asset, EventAssetPausedByNetwork, CodeAssetPaused)
}

func (a *ResumeAssetAction) perform(s *state) Code {
	return s.stepByNetwork(a.Asset, EventAssetResumedByNetwork, CodeAssetNotPaused)
}

// perform only emits an event, because the proposal itself is the record.
func (a *ResolutionAction) perform(s *state) Code {
	s.emit(Event{Type: EventResolution, Reference: a.Text, Hash: a.Hash})
	return Applied
}
