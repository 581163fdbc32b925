package ledger

import "github.com/tallystick/tallystick/crypto"

// Clawback moves funds out of the `From` account's available balance and into the `To` account, regardless of
// the source account's freezes and status. Only the issuer may send this operation, and the asset must have
// FlagClawback. Held amounts cannot be clawed back.
type Clawback struct {
	Asset     crypto.Address `json:"asset"`
	From      crypto.Address `json:"from"`
	To        crypto.Address `json:"to"` // must differ from From
	Amount    Amount         `json:"amount"`
	Reason    uint16         `json:"reason"` // an issuer-defined reason code, above 0
	Reference string         `json:"reference,omitempty"`
}

func (o *Clawback) fields(v *visitor) {
	v.address("asset", &o.Asset)
	v.address("from", &o.From)
	v.address("to", &o.To)
	v.amount("amount", &o.Amount)
	small(v, "reason", &o.Reason)
	v.reference(&o.Reference)
	v.refuse(o.From == o.To || o.Reason == 0, CodeInvalidField)
}

func (o *Clawback) recipients() []crypto.Address { return []crypto.Address{o.To} }

func (o *Clawback) steps(crypto.Address) []step {
	return []step{{from: o.From, to: o.To, asset: o.Asset}}
}

// apply checks, in order, that the asset exists, the sender is its issuer, the asset allows clawback and is not
// paused by the members, the recipient can receive the asset, and the source account has enough funds. Neither
// the issuer's own pause nor retirement prevents clawback. A missing or closed account has a zero balance.
func (o *Clawback) apply(s *state, b *Body) Code {
	c, code := s.issued(o.Asset, b.Sender)
	switch {
	case code != Applied:
		return code
	case c.value.Flags&FlagClawback == 0:
		return CodeNotClawback
	case c.value.Status.pausedByNetwork():
		return CodeAssetPaused
	}
	if code := s.receiving(o.To); code != Applied {
		return code
	}
	if code := s.mayHold(o.Asset, o.To); code != Applied {
		return code
	}
	if code := s.debit(o.From, o.Asset, o.Amount); code != Applied {
		return code
	}
	s.credit(o.To, o.Asset, o.Amount)
	s.emit(Event{
		Type: EventClawback, Asset: o.Asset, From: o.From, To: o.To, Amount: o.Amount,
		Number: uint64(o.Reason), Reference: o.Reference,
	})
	return Applied
}
