package ledger

import "github.com/tallystick/tallystick/crypto"

// CreateHold reserves funds in the payer's account (From) for the payee (To). The payer must authorise it. The
// hold's ID is the result of HoldID with index 0.
type CreateHold Hold

func (o *CreateHold) fields(v *visitor) { (*Hold)(o).fields(v) }

// CaptureHold pays all or part of a hold to its payee. If the hold has an arbiter, only the arbiter may send
// this operation; otherwise only the payee may. A hold can be captured in parts, and ends when nothing remains.
type CaptureHold struct {
	Hold      crypto.Address `json:"hold"`
	Amount    Amount         `json:"amount"`              // above 0, at most the remainder
	Reference string         `json:"reference,omitempty"` // at most MaxReferenceBytes of text
}

func (o *CaptureHold) fields(v *visitor) {
	v.address("hold", &o.Hold)
	v.amount("amount", &o.Amount)
	v.reference(&o.Reference)
}

// ReleaseHold ends a hold and returns the remainder to the payer. The payee, the arbiter or the issuer of an
// asset with FlagClawback may send this operation.
type ReleaseHold struct {
	Hold crypto.Address `json:"hold"`
}

func (o *ReleaseHold) fields(v *visitor) {
	v.address("hold", &o.Hold)
}

func (o *CreateHold) recipients() []crypto.Address { return []crypto.Address{o.To} }

func (o *CreateHold) authorisers(sender crypto.Address) []crypto.Address {
	if o.From == sender {
		return nil
	}
	return []crypto.Address{o.From}
}

func (o *CreateHold) steps(crypto.Address) []step {
	return []step{{from: o.From, to: o.To, asset: o.Asset}}
}

func (o *CreateHold) apply(s *state, b *Body) Code {
	return s.createHold(s.net.HoldID(b.Sender, b.Nonce, 0), b.Sender, (*Hold)(o))
}

func (o *CaptureHold) steps(sender crypto.Address) []step {
	return []step{{hold: o.Hold, captor: sender}}
}

func (o *CaptureHold) apply(s *state, b *Body) Code {
	return s.captureHold(o.Hold, b.Sender, o.Amount, o.Reference)
}

// apply checks, in order, that the hold exists and has not expired, and that the sender may release it. It
// ignores the status of the accounts and the asset, so that funds can always be returned.
func (o *ReleaseHold) apply(s *state, b *Body) Code {
	c, code := s.openHold(o.Hold)
	if code != Applied {
		return code
	}
	if !s.mayRelease(&c.value, b.Sender) {
		return CodeNotHoldParty
	}
	s.unschedule(holdDue(o.Hold, c.value.Expiry))
	s.endHold(c, HoldReleased)
	return Applied
}
