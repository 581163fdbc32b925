package ledger

import (
	"slices"

	"github.com/tallystick/tallystick/crypto"
)

// Settle is delivery versus payment with holds on either side: captures, then
// legs, then new holds, all or nothing. Each sees what stands before it. There
// are 1..MaxLegs items in all.
type Settle struct {
	Captures []Capture `json:"captures,omitempty"`
	Legs     []Leg     `json:"legs,omitempty"`
	Holds    []Hold    `json:"holds,omitempty"` // their IDs: HoldID with their place here as index
}

func (o *Settle) fields(v *visitor) {
	list(v, "captures", captureType, &o.Captures)
	v.optional()
	list(v, "legs", legType, &o.Legs)
	v.optional()
	list(v, "holds", holdType, &o.Holds)
	v.optional()
	v.refuse(o.legs() == 0, CodeInvalidField)
	v.refuse(o.legs() > MaxLegs, CodeLimitExceeded)
}

// Capture is a captureHold within a settlement. The account By must authorise
// it: the payee, or, of a hold with an arbiter, the arbiter.
type Capture struct {
	Hold   crypto.Address `json:"hold"`
	By     crypto.Address `json:"by"`
	Amount Amount         `json:"amount"` // above 0, at most what is left
}

func (c *Capture) fields(v *visitor) {
	v.address("hold", &c.Hold)
	v.address("by", &c.By)
	v.amount("amount", &c.Amount)
}

// The types of the items.
var (
	captureType = typeOf("Capture", new(Capture))
	legType     = typeOf("Leg", new(Leg))
	holdType    = typeOf("Hold", new(Hold))
)

func (o *Settle) legs() int { return len(o.Captures) + len(o.Legs) + len(o.Holds) }

func (o *Settle) authorisers(sender crypto.Address) (out []crypto.Address) {
	for i := range o.Captures {
		out = append(out, o.Captures[i].By)
	}
	for i := range o.Legs {
		out = append(out, o.Legs[i].From)
	}
	for i := range o.Holds {
		out = append(out, o.Holds[i].From)
	}
	return slices.DeleteFunc(out, func(a crypto.Address) bool { return a == sender })
}

// recipients leaves the payees of captured holds out: they have accounts.
func (o *Settle) recipients() (out []crypto.Address) {
	for i := range o.Legs {
		out = append(out, o.Legs[i].To)
	}
	for i := range o.Holds {
		out = append(out, o.Holds[i].To)
	}
	return out
}

// apply of a settlement. Each capture is checked as captureHold is, and before
// the asset whether By may act; each leg and each hold as alone.
func (o *Settle) apply(s *state, b *Body) Code {
	for i := range o.Captures {
		c := &o.Captures[i]
		if code := s.captureHold(c.Hold, c.By, c.Amount, ""); code != Applied {
			s.failedStep = i
			return code
		}
	}
	for i := range o.Legs {
		if code := o.Legs[i].apply(s); code != Applied {
			s.failedStep = len(o.Captures) + i
			return code
		}
	}
	for i := range o.Holds {
		id := s.net.HoldID(b.Sender, b.Nonce, uint32(i))
		if code := s.createHold(id, &o.Holds[i]); code != Applied {
			s.failedStep = len(o.Captures) + len(o.Legs) + i
			return code
		}
	}
	return Applied
}
