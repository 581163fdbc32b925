package ledger

import (
	"slices"

	"github.com/tallystick/tallystick/crypto"
)

// Settle performs delivery versus payment. Either party can pay from an existing hold or create a new hold. The
// operation atomically applies captures, then legs, then new holds. Each item sees the effects of the earlier
// ones. There must be 1 to MaxLegs items in total.
//
// Holds secure an exchange only if they have an arbiter. Otherwise, each payee can capture its hold without delivering.
type Settle struct {
	Captures []Capture `json:"captures,omitempty"`
	Legs     []Leg     `json:"legs,omitempty"`
	Holds    []Hold    `json:"holds,omitempty"` // HoldID derives each ID from the hold's index in this list
}

func (o *Settle) fields(v *visitor) {
	list(v, "captures", captureType, &o.Captures)
	v.optional()
	list(v, "legs", legType, &o.Legs)
	v.optional()
	list(v, "holds", holdType, &o.Holds)
	v.optional()
	v.refuseField(o.legs() == 0, CodeInvalidField, "settle", "must not be empty")
	v.limit("settle", o.legs(), MaxLegs, "captures, legs and holds in total")
}

// Capture is a CaptureHold within a settlement. The account in the `By` field must authorise it, and must be
// the hold's arbiter if there is one, or otherwise its payee.
type Capture struct {
	Hold   crypto.Address `json:"hold"`
	By     crypto.Address `json:"by"`
	Amount Amount         `json:"amount"` // above 0, at most the remainder
}

func (c *Capture) fields(v *visitor) {
	v.address("hold", &c.Hold)
	v.address("by", &c.By)
	v.amount("amount", &c.Amount)
}

// EIP-712 types of a settlement's items.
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

// recipients omits the payees of captured holds, because they already have accounts.
func (o *Settle) recipients() (out []crypto.Address) {
	for i := range o.Legs {
		out = append(out, o.Legs[i].To)
	}
	for i := range o.Holds {
		out = append(out, o.Holds[i].To)
	}
	return out
}

func (o *Settle) steps(crypto.Address) []step {
	out := make([]step, 0, o.legs())
	for i := range o.Captures {
		c := &o.Captures[i]
		out = append(out, step{list: "captures", index: i, hold: c.Hold, captor: c.By})
	}
	for i := range o.Legs {
		l := &o.Legs[i]
		out = append(out, step{list: "legs", index: i, from: l.From, to: l.To, asset: l.Asset})
	}
	for i := range o.Holds {
		h := &o.Holds[i]
		out = append(out, step{list: "holds", index: i, from: h.From, to: h.To, asset: h.Asset})
	}
	return out
}

// apply checks each capture, leg and new hold as it would be checked on its own. For a capture, the status of
// the capturing account is checked before the asset.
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
		if code := s.createHold(id, b.Sender, &o.Holds[i]); code != Applied {
			s.failedStep = len(o.Captures) + len(o.Legs) + i
			return code
		}
	}
	return Applied
}
