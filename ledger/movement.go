package ledger

import "github.com/tallystick/tallystick/crypto"

// movement is a uniform view of one step of an operation: a leg, a capture, a
// new hold, or the whole of a single-step operation. It serves diagnostics and
// node policy; block execution does not use it.
type movement struct {
	list  string  // JSON name of the list that contains the step; empty if there is none
	index int     // position in that list
	item  fielded // the list element; nil if there is no list

	from, to, asset crypto.Address // for a capture, zero until resolve is called
	hold, captor    crypto.Address // zero unless the step is a capture
}

// movements lists the steps of b in execution order. It returns nil if the
// operation moves no funds.
func movements(b *Body) []movement {
	switch o := b.Op.(type) {
	case *Transfer:
		return (&Settle{Legs: o.Legs}).movements()
	case *Settle:
		return o.movements()
	case *Issue:
		return []movement{{to: o.To, asset: o.Asset}}
	case *Redeem:
		return []movement{{from: o.From, asset: o.Asset}}
	case *Clawback:
		return []movement{{from: o.From, to: o.To, asset: o.Asset}}
	case *CreateHold:
		return []movement{{from: o.From, to: o.To, asset: o.Asset}}
	case *CaptureHold:
		return []movement{{hold: o.Hold, captor: b.Sender}}
	}
	return nil
}

func (o *Settle) movements() []movement {
	out := make([]movement, 0, o.legs())
	for i := range o.Captures {
		c := &o.Captures[i]
		out = append(out, movement{list: "captures", index: i, item: c, hold: c.Hold, captor: c.By})
	}
	for i := range o.Legs {
		l := &o.Legs[i]
		out = append(out, movement{list: "legs", index: i, item: l, from: l.From, to: l.To, asset: l.Asset})
	}
	for i := range o.Holds {
		h := &o.Holds[i]
		out = append(out, movement{list: "holds", index: i, item: h, from: h.From, to: h.To, asset: h.Asset})
	}
	return out
}

// resolve fills in the payer, recipient and asset of a capture from its hold.
func (m *movement) resolve(r Reader) error {
	if m.hold.IsZero() {
		return nil
	}
	h, _, err := ReadHold(r, m.hold)
	m.from, m.to, m.asset = h.From, h.To, h.Asset
	return err
}
