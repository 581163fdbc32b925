package query

import (
	"encoding/json"
	"fmt"
	"slices"

	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/explorer/store"
	"github.com/tallystick/tallystick/ledger"
)

// A payment that converts between two deposit assets is shown as one transfer or capture, with a Conversion. The
// transfer of reserves between the two banks is a separate movement, with a Settled. store/deposit.go describes the rows.

// Conversion is the two assets of a payment between customers of different banks. The amount is the same in both.
type Conversion struct {
	Paid     AssetRef `json:"paid" doc:"The deposit asset that the payer paid"`
	Received AssetRef `json:"received" doc:"The deposit asset that the payee received"`
}

// Settled is the converted payment for which one bank paid reserves to another.
type Settled struct {
	ID    string         `json:"id" doc:"The payment ID"`
	Payer crypto.Address `json:"payer"`
	Payee crypto.Address `json:"payee"`
}

// MovementTypes are the values of Movement.Type.
var MovementTypes = slices.DeleteFunc(ledger.MovementTypes(), func(t ledger.EventType) bool {
	return t.Converts() && t != ledger.EventReservesMoved
})

// ShownType returns the type of the movement that an event starts.
func ShownType(t ledger.EventType) ledger.EventType {
	switch t {
	case ledger.EventPaidOut:
		return ledger.EventTransfer
	case ledger.EventHoldPaidOut:
		return ledger.EventHoldCaptured
	}
	return t
}

// hasType returns the condition that the movement m is shown as one of the types.
func hasType(types ...ledger.EventType) string {
	stored := "0" // no movement has this type
	for _, t := range ledger.MovementTypes() {
		if slices.Contains(types, ShownType(t)) {
			stored += fmt.Sprintf(", %d", t)
		}
	}
	return "m.type IN (" + stored + ")"
}

// isConverted is true if the movement m is a converted payment.
var isConverted = fmt.Sprintf("m.type IN (%d, %d)", ledger.EventPaidOut, ledger.EventHoldPaidOut)

// conversionColumn selects the event that has what the row of the movement m lacks: the paidIn of a converted payment,
// or a reservesMoved itself. It is NULL for other movements.
var conversionColumn = fmt.Sprintf("CASE WHEN %s THEN (SELECT c.body FROM events c WHERE c.position = m.position AND c.n = m.n + %d)"+
	" WHEN m.type = %d THEN (SELECT c.body FROM events c WHERE c.position = m.position AND c.n = m.n) END",
	isConverted, store.PaidInOffset, ledger.EventReservesMoved)

// conversionEvent scans conversionColumn. It is zero for NULL.
type conversionEvent struct {
	Asset, Payer, Payee crypto.Address
}

// Scan implements sql.Scanner.
func (c *conversionEvent) Scan(value any) error {
	*c = conversionEvent{}
	if body, ok := value.(string); ok {
		return json.Unmarshal([]byte(body), c)
	}
	return nil
}

// addConversion completes a movement of the stored type. It returns false if the movement's event is missing.
func (m *Movement) addConversion(stored ledger.EventType, e conversionEvent) bool {
	switch {
	case !stored.Converts():
		return true
	case stored == ledger.EventReservesMoved:
		m.Settled, m.Spender = &Settled{paymentID(m.Place, m.Order-1), e.Payer, e.Payee}, nil
	default:
		m.Conversion = &Conversion{Paid: m.AssetRef, Received: AssetRef{Asset: e.Asset}}
	}
	return !e.Asset.IsZero()
}

// receivedIn returns the condition that the movement m is a payment that converted into an asset.
func receivedIn(asset crypto.Address) fragment {
	return sqlOf("("+isConverted+" AND m.asset <> ? AND (SELECT 1 FROM supplies s WHERE s.asset = ? AND s.position = m.position AND s.n = m.n) = 1)",
		asset[:], asset[:])
}

// A viewpoint decides in which of its two assets a converted payment is shown.
type viewpoint struct {
	accounts []crypto.Address // if they include only the payer or only the payee, that side is shown
	asset    *crypto.Address  // otherwise this asset, if it is not nil
	ofPayee  bool             // otherwise the received asset, instead of the paid one
}

// keysViewpoint returns the viewpoint of a request without a filter.
func (q *reading) keysViewpoint() viewpoint { return viewpoint{accounts: q.binding().Accounts()} }

func (v viewpoint) showsReceived(pays, receives bool, received crypto.Address) bool {
	switch {
	case pays != receives:
		return receives
	case v.asset != nil:
		return *v.asset == received
	}
	return v.ofPayee
}

// present names the assets of movements, and shows each conversion from a viewpoint. It removes the references that
// the key cannot see, and skips nil movements.
func (q *reading) present(v viewpoint, movements ...*Movement) {
	q.hideCaseReferences(movements)
	var refs []*AssetRef
	for _, m := range movements {
		if m == nil {
			continue
		}
		refs = append(refs, &m.AssetRef)
		if c := m.Conversion; c != nil {
			refs, m.AssetRef = append(refs, &c.Paid, &c.Received), c.Paid
			if v.showsReceived(slices.Contains(v.accounts, *m.From), slices.Contains(v.accounts, *m.To), c.Received.Asset) {
				m.AssetRef = c.Received
			}
		}
	}
	q.nameRefs(refs)
}

func (q *reading) nameRefs(refs []*AssetRef) {
	nameAssets(q, refs, func(ref **AssetRef) *AssetRef { return *ref })
}

func pointersTo[T any](items []T) []*T {
	pointers := make([]*T, len(items))
	for i := range items {
		pointers[i] = &items[i]
	}
	return pointers
}

// paymentKey returns the key of the movement to which an event belongs. Only a paidIn has a different index.
func (q *reading) paymentKey(event movementKey) movementKey {
	q.find("a payment", "SELECT m.n FROM movements m WHERE m.position = ? AND m.n = ? AND "+isConverted,
		[]any{event.position, event.n - store.PaidInOffset}, &event.n)
	return event
}

// MovementEvents returns the events of a transaction that count as its movements. A conversion counts once: as its
// payment, or as its transfer of reserves if the payment is hidden from a bank's key.
func MovementEvents(events []Event) (moves []Event) {
	for i, e := range events {
		settles := e.Event.Type == ledger.EventReservesMoved && i > 0 && events[i-1].Order == e.Order-1
		if !e.Event.Type.Movement().IsZero() && e.Event.Type != ledger.EventPaidIn && !settles {
			moves = append(moves, e)
		}
	}
	return moves
}
