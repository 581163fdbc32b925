package native

import (
	"slices"

	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/ledger"
)

// A payment is in the histories of both its payer and its payee. A payer with a million payments is best searched through
// the few payees of a check, and a customer of a busy merchant through its own debits. Each page chooses again. It lists
// no more positions of all the payees than it may examine, so whoever can pay them adds at most that cost to a page.

// few is a number of histories or positions that costs less to read than a look at a busy payer's debits.
const few = 100

// debitPlaces is like Chain.Places for a query of debits, but may omit the positions that involve none of the payees.
// cutShort means that older positions may follow, although the result is below the query's limit.
func (a *API) debitPlaces(q PlaceQuery, payees map[crypto.Address]bool) (places []ledger.Place, cutShort bool, err error) {
	paid := func(limit int) ([]ledger.Place, error) {
		debits := q
		debits.Limit = min(limit, q.Limit)
		return a.node.Places(debits)
	}
	if len(payees) == 0 || q.Limit/len(payees) < 2 {
		places, err = paid(q.Limit)
		return places, false, err
	}
	if len(payees) > few {
		if places, err = paid(len(payees)); err != nil || len(places) < len(payees) {
			return places, false, err
		}
	}
	received, cutShort, err := a.payeePlaces(q, payees)
	switch {
	case err != nil || !cutShort && len(received) < few:
		return received, false, err
	case !cutShort: // both lists would be complete, so the shorter one is better
		if places, err = paid(len(received)); err != nil || len(places) < len(received) {
			return places, false, err
		}
	default: // the list that reaches further back is better
		if places, err = paid(q.Limit); err != nil || len(places) < q.Limit || places[q.Limit-1].Compare(received[len(received)-1]) <= 0 {
			return places, false, err
		}
	}
	return received, cutShort, nil
}

// payeePlaces returns the newest positions in any of the payees' histories, without a gap. Each payee has an equal share of
// the query's limit, and the list is cut short where the first one has used it up.
func (a *API) payeePlaces(q PlaceQuery, payees map[crypto.Address]bool) (places []ledger.Place, cutShort bool, err error) {
	q.Asset, q.Limit = nil, q.Limit/len(payees)
	for payee := range payees {
		q.Account = &payee
		found, err := a.node.Places(q)
		if err != nil {
			return nil, false, err
		}
		if places = append(places, found...); len(found) == q.Limit {
			q.From, cutShort = found[q.Limit-1], true
		}
	}
	places = slices.DeleteFunc(places, func(at ledger.Place) bool { return at.Compare(q.From) < 0 })
	slices.SortFunc(places, func(a, b ledger.Place) int { return b.Compare(a) })
	return slices.Compact(places), cutShort, nil
}
