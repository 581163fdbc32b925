package ledger

import "github.com/tallystick/tallystick/crypto"

// step is a uniform view of one part of an operation: a leg, a capture, a
// new hold, or the whole of a single-step operation. It serves diagnostics and
// node policy; block execution does not use it.
type step struct {
	list  string // JSON name of the list that contains the step; empty if there is none
	index int    // position in that list

	from, to, asset crypto.Address // for a capture, zero until resolve is called
	hold, captor    crypto.Address // zero unless the step is a capture
}

// steps lists the steps of b in execution order. It returns nil if the operation moves
// no funds.
func steps(b *Body) []step {
	if o, moves := b.Op.(interface {
		steps(sender crypto.Address) []step
	}); moves {
		return o.steps(b.Sender)
	}
	return nil
}

// resolve fills in the payer, recipient and asset of a capture from its hold.
func (m *step) resolve(r Reader) error {
	if m.hold.IsZero() {
		return nil
	}
	h, _, err := ReadHold(r, m.hold)
	m.from = h.From
	m.to = h.To
	m.asset = h.Asset
	return err
}
