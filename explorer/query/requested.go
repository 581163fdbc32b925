package query

import (
	"slices"

	"github.com/tallystick/tallystick/client/describe"
	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/explorer/store"
	"github.com/tallystick/tallystick/ledger"
)

// Requested is the first payment that a pending or refused transaction asks for. Anyone can request any payment, so
// it has no ID or reference, and is decoded from the transaction instead of being indexed.
type Requested struct {
	AssetRef                 // the symbol is empty if the asset is unknown
	From     *crypto.Address `json:"from" doc:"Null for an issue"`
	To       *crypto.Address `json:"to" doc:"Null for a redemption"`
	Amount   ledger.Amount   `json:"amount"`
	Legs     uint64          `json:"legs" doc:"The number of requested payments, of which this is the first"`
}

// RefusedBatch reports whether Requested may be only one of a refused transaction's payments, so that the reason can concern
// other parties. A settlement can also have captures and holds, which Requested does not count.
func (t Transaction) RefusedBatch() bool {
	return t.Requested != nil && (t.Requested.Legs > 1 || t.Kind == ledger.KindSettle.String())
}

// requestedLegs returns the amounts that an operation asks to pay or reserve. It omits captures, which name neither
// an asset nor a payee.
func requestedLegs(op ledger.Operation) []ledger.Leg {
	switch o := op.(type) {
	case *ledger.Issue:
		return []ledger.Leg{{To: o.To, Asset: o.Asset, Amount: o.Amount}}
	case *ledger.IssueFor:
		return []ledger.Leg{{To: o.To, Asset: o.Asset, Amount: o.Amount}}
	case *ledger.Redeem:
		return []ledger.Leg{{From: o.From, Asset: o.Asset, Amount: o.Amount}}
	case *ledger.Clawback:
		return []ledger.Leg{{From: o.From, To: o.To, Asset: o.Asset, Amount: o.Amount}}
	case *ledger.CreateHold:
		return []ledger.Leg{{From: o.From, To: o.To, Asset: o.Asset, Amount: o.Amount}}
	}
	return describe.Legs(op)
}

// requestedBy returns nil if the body is nil or requests no payment. It does not name the asset.
func requestedBy(body *ledger.Body) *Requested {
	if body == nil {
		return nil
	}
	legs := requestedLegs(body.Op)
	if len(legs) == 0 || legs[0].Amount.IsZero() { // a zero transfer cancels a nonce
		return nil
	}
	l := legs[0]
	return &Requested{AssetRef{Asset: l.Asset}, notZero(l.From), notZero(l.To), l.Amount, uint64(len(legs))}
}

// reading.requested is like requestedBy, but names the asset.
func (q *reading) requested(body *ledger.Body) *Requested {
	r := requestedBy(body)
	if r != nil {
		r.AssetRef = q.refs(r.Asset)[r.Asset]
	}
	return r
}

// A page of a list decodes every refused transaction of up to smallBytes, and larger ones up to a total of largeBytes.
const (
	smallBytes = 2 << 10
	largeBytes = 2 << 20
)

// addRequested sets Requested in the refused transactions that the key sees in full. It does not name the assets.
func (q *reading) addRequested(list []Transaction) {
	var positions []any
	refused, budget := map[int64]*Transaction{}, uint64(largeBytes)
	for i := range list {
		t := &list[i]
		if t.Code == 0 || t.Partial || t.SizeBytes > max(smallBytes, budget) {
			continue
		}
		if t.SizeBytes > smallBytes {
			budget -= t.SizeBytes
		}
		positions, refused[t.position()] = append(positions, t.position()), t
	}
	for part := range slices.Chunk(positions, batchSize) {
		net, query := q.network(), "SELECT position, raw FROM transactions WHERE position IN ("+store.Marks(len(part))+")"
		var position int64
		var raw []byte
		for range q.rows("refused transactions", query, part, &position, &raw) {
			t := refused[position]
			t.Requested = requestedBy(decodeBody(net, t.Sender, raw))
		}
	}
}
