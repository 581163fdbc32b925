package ledger

import (
	"slices"

	"github.com/tallystick/tallystick/crypto"
)

// HoldHistory returns the index of the first of the given addresses that has ever been a hold ID, or -1 if
// there is none. The state cannot provide this, because a hold's record is deleted when the hold ends.
type HoldHistory func(addresses []crypto.Address) int

// CheckRecipients returns CodeKeylessRecipient and the recipient's location if body would credit or admit an
// address that no key controls: the network's own address, a member's consensus address, or a hold ID.
// Otherwise it returns Applied. The block rules already reject assets and the zero address.
//
// This is node policy for client submissions and estimates. Such a transaction remains valid in a block.
// The history argument may be nil, and is consulted only for recipients that have no account.
func CheckRecipients(net *Network, r Reader, body *Body, history HoldHistory) (Code, Location, error) {
	steps := steps(body)
	switch o := body.Op.(type) {
	case *AdmitAccount:
		steps = []step{{to: o.Account}}
	case *AdmitFor:
		steps = []step{{to: o.Account}}
	}
	newHolds := newHoldIDs(net, body)
	var unknown []crypto.Address
	for i := range steps {
		m := &steps[i]
		if err := m.resolve(r); err != nil {
			return 0, Location{}, err
		}
		if m.to.IsZero() {
			continue
		}
		keyless, exists, err := inspectRecipient(net, r, m.to)
		switch {
		case err != nil:
			return 0, Location{}, err
		case keyless || newHolds[m.to]:
			return CodeKeylessRecipient, m.at("recipient", m.to), nil
		case !exists:
			unknown = append(unknown, m.to)
		}
	}
	if history != nil && len(unknown) > 0 {
		if i := history(unknown); i >= 0 {
			at := slices.IndexFunc(steps, func(m step) bool { return m.to == unknown[i] })
			return CodeKeylessRecipient, steps[at].at("recipient", unknown[i]), nil
		}
	}
	return Applied, Location{}, nil
}

// inspectRecipient reports whether the state shows that no key controls address, and whether address has an
// account. An account does not prove that a key exists, because under PolicyOpen a payment to any new address
// creates an account.
func inspectRecipient(net *Network, r Reader, address crypto.Address) (keyless, exists bool, err error) {
	account, exists, err := readRecord(r, KeyAccount(address), DecodeAccount)
	if err != nil || account.Window.Next > 0 || len(account.Authority.Keys) > 0 {
		return false, exists, err
	}
	for _, key := range [][]byte{KeyHold(address), KeyKeyOwner(ConsensusAddress(address))} {
		if value, err := r.Get(key); err != nil || value != nil {
			return value != nil, exists, err
		}
	}
	return address == net.VerifyingContract(), exists, nil
}

// newHoldIDs returns the IDs of the holds that body would create.
func newHoldIDs(net *Network, body *Body) map[crypto.Address]bool {
	var count int
	switch o := body.Op.(type) {
	case *CreateHold:
		count = 1
	case *Settle:
		count = len(o.Holds)
	default:
		return nil
	}
	ids := make(map[crypto.Address]bool, count)
	for i := range count {
		ids[net.HoldID(body.Sender, body.Nonce, uint32(i))] = true
	}
	return ids
}
