package native

import (
	"slices"

	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/ledger"
)

// A payment is in the histories of both its payer and its payee. A payer with a million payments is best searched through
// the few payees of a check, and a customer of a busy merchant through its own debits. Each page chooses again.

const (
	// alwaysSearchedPayees is the number of payees whose histories any page may read.
	alwaysSearchedPayees = 256
	// placesPerPayee is how many positions a larger page must examine for each payee, to be worth seeking its history.
	placesPerPayee = 8
	// fewPlaces cost less to examine than to compare with the debits of a busy payer.
	fewPlaces = 100
)

// debitPlaces is like Chain.Places for a query of debits, but may omit the positions that involve none of the payees. It
// lists the payees' histories instead if they are shorter, so anyone who can pay them can only undo that saving.
func (a *API) debitPlaces(q PlaceQuery, payees map[crypto.Address]bool) ([]ledger.Place, error) {
	if len(payees) == 0 || len(payees) > max(alwaysSearchedPayees, q.Limit/placesPerPayee) {
		return a.node.Places(q)
	}
	received, err := a.payeePlaces(q, payees)
	if err != nil || len(received) < min(q.Limit, fewPlaces) {
		return received, err
	}
	complete := len(received) < q.Limit
	q.Limit = min(q.Limit, len(received)+1)
	paid, err := a.node.Places(q)
	if err != nil || len(paid) < q.Limit {
		return paid, err
	}
	if last := q.Limit - 1; complete || received[last].Compare(paid[last]) < 0 {
		return received, nil
	}
	return paid, nil
}

// payeePlaces returns the newest positions in any of the payees' histories, within the query's range and limit.
func (a *API) payeePlaces(q PlaceQuery, payees map[crypto.Address]bool) (places []ledger.Place, err error) {
	q.Asset = nil
	for payee := range payees {
		q.Account = &payee
		found, err := a.node.Places(q)
		if err != nil {
			return nil, err
		}
		if places = append(places, found...); len(places) < 2*q.Limit {
			continue
		}
		if places = newest(places, q.Limit); len(places) == q.Limit {
			q.From = places[q.Limit-1]
		}
	}
	return newest(places, q.Limit), nil
}

// newest returns up to limit distinct positions, newest first. It reuses the slice.
func newest(places []ledger.Place, limit int) []ledger.Place {
	slices.SortFunc(places, func(a, b ledger.Place) int { return b.Compare(a) })
	places = slices.Compact(places)
	return places[:min(len(places), limit)]
}
