package ledger

import "fmt"

// Threshold is a voting threshold: more than Numerator/Denominator of the active
// members.
type Threshold struct{ Numerator, Denominator uint64 }

// maxDenominator limits a threshold's denominator, so that vote calculations cannot overflow.
const maxDenominator = 1000

// check rejects a threshold that a minority could reach, or that is unreachable.
func (t Threshold) check() error {
	if t.Denominator == 0 || t.Denominator > maxDenominator || t.Numerator >= t.Denominator || 2*t.Numerator < t.Denominator {
		return fmt.Errorf("%d/%d: must be a fraction from 1/2 to below 1, with a denominator of at most %d", t.Numerator, t.Denominator, maxDenominator)
	}
	return nil
}

// reached reports whether votes/members exceeds the threshold. Both arguments are at most MaxMembers.
func (t Threshold) reached(votes, members int) bool {
	return uint64(votes)*t.Denominator > t.Numerator*uint64(members)
}

// stricter returns the higher of two thresholds.
func (t Threshold) stricter(other Threshold) Threshold {
	if other.Numerator*t.Denominator > t.Numerator*other.Denominator {
		return other
	}
	return t
}

// DefaultThresholds returns the default voting thresholds: more than half of the members for resolutions, and
// more than two thirds for all other actions.
func DefaultThresholds() (t [actionKinds]Threshold) {
	for i := range t {
		t[i] = Threshold{2, 3}
	}
	t[ActionResolution-1] = Threshold{1, 2}
	return t
}

// Threshold returns the threshold for a proposal with these actions, which is the
// strictest of the actions' thresholds.
func (p *Params) Threshold(actions ActionList) Threshold {
	t := Threshold{1, 2}
	for _, a := range actions {
		t = t.stricter(p.needs(a))
	}
	return t
}

// needs returns the threshold for one action. This is the threshold of its kind, raised
// if the action could otherwise be used to bypass other thresholds.
//
// Changing the set of voters can determine the outcome of any other vote, so an action that changes the voters
// or a voter's keys needs the highest of all thresholds. A vote to change a threshold must meet both the old and
// the new threshold. A coalition therefore cannot lower a threshold that it does not reach, or raise a threshold
// so high that it could not undo the change.
func (p *Params) needs(a Action) Threshold {
	t := Threshold{1, 2}
	if a.ActionKind() <= actionKinds {
		t = p.Thresholds[a.ActionKind()-1]
	}
	switch a := a.(type) {
	case *AdmitMemberAction, *SuspendMemberAction, *ReinstateMemberAction, *RemoveMemberAction, *RecoverAdminAction:
		for _, other := range p.Thresholds {
			t = t.stricter(other)
		}
	case *SetThresholdAction:
		if kind, known := ParseActionKind(a.Action); known {
			t = t.stricter(p.Thresholds[kind-1]).stricter(a.threshold())
		}
	}
	return t
}
