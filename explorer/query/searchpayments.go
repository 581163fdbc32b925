package query

import (
	"slices"
	"strconv"

	"github.com/tallystick/tallystick/client/describe"
	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/explorer/store"
	"github.com/tallystick/tallystick/ledger"
)

// search.payment searches for a payment ID.
func (s *search) payment(text string) {
	key, ok := parsePaymentID(text)
	if !ok {
		return
	}
	for _, m := range s.movementsOf([]match{{movementKey: s.paymentKey(key)}}, Page{}, viewpoint{}) {
		amount := describe.WithSymbol(describe.Decimal(m.Amount, m.Decimals), m.Symbol)
		s.add(scoreExact, "payment", m.ID, amount, describe.Spaced(m.Type)+", "+describe.UTC(m.Time))
	}
}

// search.references searches for movements whose reference, or whose hold's reference, starts with text.
func (s *search) references(text string) {
	key := store.ReferenceKey(text)
	if len(key) > 2*ledger.MaxReferenceBytes {
		return
	}
	for _, name := range []string{"reference", "hold_reference"} {
		index, column := "movements_"+name, name+"_key"
		selected, join := "SELECT m.position, m.n, t.hash, t.kind, m."+name+" FROM ", " JOIN transactions t ON t.position = m.position"
		s.referenced(scoreReference, selected+"movements m"+s.db.IndexedBy(index)+join+" WHERE "+s.db.EverySegment(store.Movements)+
			" AND m."+column+" = ? ORDER BY m.segment DESC, m.position DESC, m.n DESC", key)
		longer := s.db.LeastKeys(index, column+", position, n", column+" > ? AND "+column+" <= ? AND "+inTransaction, perSource+1)
		s.referenced(scoreTextPrefix, selected+"("+longer+") d "+s.db.JoinMovement()+join+" ORDER BY d."+column+", d.position, d.n",
			key, append(slices.Clone(key), 0xff))
	}
}

// inTransaction excludes the movements of block-level events.
var inTransaction = "(position & " + strconv.Itoa(store.MaxTransactions) + ") > 0"

// search.referenced adds the movements that a query selects to the search results.
func (s *search) referenced(score float64, query string, args ...any) {
	var position, kind int64
	var n uint32
	var tx crypto.Hash
	var reference string
	for range s.some("references", query, args, &position, &n, store.Bytes(tx[:]), &kind, &reference) {
		s.addHit(Hit{Kind: "reference", ID: tx.String(), Payment: paymentID(placeOf(position, 0), n), Label: reference,
			Note: ledger.Kind(kind).String() + ", applied", Score: score})
		score -= 0.001 // keeps the query's order
	}
}
