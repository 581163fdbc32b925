package ledger

import (
	"fmt"
	"slices"
	"strings"

	"github.com/tallystick/tallystick/crypto"
)

// Location identifies the part of a transaction that caused a rejection. It is
// a diagnostic, and is not part of any result or hash. The zero value means that
// no particular part is responsible.
type Location struct {
	List    string         // "legs", "captures" or "holds"; empty if no list element is responsible
	Index   int            // position in List, from 0
	Role    string         // "recipient", "payer", "asset", "hold" or "account"; empty if there is no Address
	Address crypto.Address // the address that failed the check
}

// String returns a description such as "legs[417], recipient 0x…", or "" for
// the zero value.
func (l Location) String() string {
	var parts []string
	if l.List != "" {
		parts = append(parts, fmt.Sprintf("%s[%d]", l.List, l.Index))
	}
	if l.Role != "" {
		parts = append(parts, l.Role+" "+l.Address.String())
	}
	return strings.Join(parts, ", ")
}

// LocateInvalid returns the list element for which CheckBody rejected body with
// code, or the zero Location if no element is responsible.
func LocateInvalid(body *Body, code Code) Location {
	for _, m := range movements(body) {
		if m.item == nil || code == Applied || faultOf(m.item) != code {
			continue
		}
		if m.list == "captures" {
			return m.at("hold", m.hold)
		}
		return m.at("recipient", m.to)
	}
	return Location{}
}

// Locate returns the part of body that is rejected with code on the state that
// r reads. It returns the zero Location if code concerns the whole transaction
// or does not occur on that state. Signers matter only for CodeUnauthorized, and
// have the same meaning as in SimulateBody. Locate costs up to one simulation.
func Locate(net *Network, time UnixTime, r Reader, body *Body, signers []crypto.Address, code Code) (Location, error) {
	if CheckBody(net, body) != Applied {
		return LocateInvalid(body, code), nil
	}
	s, err := newState(net, time, r)
	if err != nil {
		return Location{}, err
	}
	var at Location
	switch steps := movements(body); {
	case code == CodeUnauthorized:
		at = s.locateUnauthorized(body, steps, signers)
	case code >= firstRefusal && len(steps) > 0 && body.Op.apply(s, body) == code:
		m := &steps[s.failedStep]
		s.fail(m.resolve(r))
		at = m.locate(code)
	}
	if s.err != nil {
		return Location{}, s.err
	}
	return at, nil
}

// locateUnauthorized finds the first account whose threshold the signers do not
// reach and, unless it is the sender, the first step that needs that account.
func (s *state) locateUnauthorized(body *Body, steps []movement, signers []crypto.Address) Location {
	if signers == nil {
		signers = s.enough(body)
	}
	if len(signers) > MaxSignatures {
		return Location{}
	}
	signers = slices.SortedFunc(slices.Values(signers), crypto.Address.Compare)
	var needed [MaxSignatures]bool
	for _, a := range append([]crypto.Address{body.Sender}, authorisers(body.Op, body.Sender)...) {
		if c := s.account(a); c.present && c.value.markNeeded(a, signers, &needed) {
			continue
		}
		i := slices.IndexFunc(steps, func(m movement) bool { return m.from == a || m.captor == a })
		if i < 0 || a == body.Sender {
			return Location{Role: "account", Address: a}
		}
		return steps[i].at("account", a)
	}
	return Location{}
}

// locate selects the address of m that a refusal concerns.
func (m *movement) locate(code Code) Location {
	switch code {
	case CodeRecipientIsAsset, CodeRecipientNotAdmitted, CodeRecipientInactive, CodeNewAccountLimit,
		CodeRecipientNotApproved, CodeRecipientFrozen:
		return m.at("recipient", m.to)
	case CodeSourceInactive, CodeInsufficientBalance, CodeSourceFrozen, CodeBalanceFrozen:
		return m.at("payer", m.from)
	case CodeUnknownAsset, CodeNotIssuer, CodeAssetPaused, CodeAssetRetired, CodeCapExceeded, CodeNotClawback:
		return m.at("asset", m.asset)
	case CodeUnknownHold, CodeHoldDue, CodeExceedsHold:
		return m.at("hold", m.hold)
	case CodeNotHoldParty, CodeCaptorInactive:
		return m.at("account", m.captor)
	}
	return Location{List: m.list, Index: m.index}
}

func (m *movement) at(role string, address crypto.Address) Location {
	return Location{List: m.list, Index: m.index, Role: role, Address: address}
}
