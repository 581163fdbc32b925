package native

import (
	"context"
	"encoding/json"

	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/internal/jsonfile"
	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/rpc/apikey"
	"github.com/tallystick/tallystick/rpc/jsonrpc"
	"github.com/tallystick/tallystick/rpc/visible"
	"github.com/tallystick/tallystick/rpc/wire"
)

const (
	// maxDebitEvents is the number of examined events at which a page of debits ends. It bounds the work spent on
	// large receipts that do not match.
	maxDebitEvents = 4 * ledger.MaxLegs
	// unreadEvents is how much a receipt counts if it has been loaded, but has no events that can match.
	unreadEvents = 16
	// sievedPerItem is the number of transactions that a page with a sieve may examine for each item of its limit.
	sievedPerItem = 16
)

// debitFilter selects the legs that paid an asset from an account, in blocks whose time is at least `since`. For a
// deposit asset, it also selects those in the others with the same reserve asset, because they can pay the same bills.
type debitFilter struct {
	account, asset crypto.Address
	reserveAsset   crypto.Address // zero unless the asset is a deposit asset
	since          ledger.UnixTime
	payees         map[crypto.Address]bool // nil for any payee
	sieve          wire.Sieve              // nil for any amount and reference
}

// debitQuery has the parameters of ledger_listDebits.
type debitQuery struct {
	filter debitFilter
	page   page[*historyCursor]
}

func takeDebitQuery(req *jsonrpc.Request) (q debitQuery) {
	q.filter = debitFilter{account: takeOwnAccount(req), asset: req.Address(), since: ledger.UnixTime(takeWholeNumber(req))}
	q.page = takeHistoryPage(req)
	q.filter.payees = takePayees(req)
	q.filter.sieve = takeSieve(req)
	return q
}

// takePayees rejects an empty list, which could mean either no payee or any.
func takePayees(req *jsonrpc.Request) map[crypto.Address]bool {
	raw := req.Take()
	if raw == nil {
		return nil
	}
	var list []string
	switch {
	case raw[0] == '[' && jsonfile.Count(raw) > wire.MaxDebitPayees:
		req.Fail("has more than %d elements", wire.MaxDebitPayees)
	case json.Unmarshal(raw, &list) != nil:
		req.Fail("is not a list of strings")
	case len(list) == 0:
		req.Fail("is empty")
	}
	payees := make(map[crypto.Address]bool, len(list))
	for _, text := range list {
		payees[req.AddressOf(text)] = true
	}
	return payees
}

func takeSieve(req *jsonrpc.Request) wire.Sieve {
	sieve := req.Bytes()
	if sieve != nil && (len(sieve) == 0 || len(sieve) > wire.MaxSieveBytes) {
		req.Fail("has %d bytes", len(sieve))
	}
	return wire.Sieve(sieve)
}

// legsIn returns the account's legs among some events.
func (f debitFilter) legsIn(events []ledger.Event) (legs []ledger.Leg) {
	for i := range events {
		if leg, ok := events[i].Leg(); ok && leg.From == f.account {
			legs = append(legs, leg)
		}
	}
	return legs
}

// matches reports whether the filter selects one of the account's legs.
func (f debitFilter) matches(state ledger.Reader, legs []ledger.Leg) (bool, error) {
	others := map[crypto.Address]bool{}
	for _, leg := range legs {
		switch {
		case f.payees != nil && !f.payees[leg.To], f.sieve != nil && !f.sieve.Passes(leg):
		case leg.Asset == f.asset:
			return true, nil
		case !f.reserveAsset.IsZero():
			others[leg.Asset] = true
		}
	}
	for asset := range others {
		if d, _, err := ledger.ReadDeposit(state, asset); err != nil || d.ReserveAsset == f.reserveAsset {
			return err == nil, err
		}
	}
	return false, nil
}

// listDebits returns the part of an account's history that matches the filter.
func (a *API) listDebits(_ context.Context, req *jsonrpc.Request, query debitQuery) (any, error) {
	f, p := query.filter, query.page
	top := a.node.Height()
	first, err := a.node.HeightSince(f.since)
	if err != nil {
		return nil, err
	}
	q := PlaceQuery{Account: &f.account, Asset: &f.asset, From: ledger.FirstPlace(first), To: ledger.LastPlace(top), Descending: true}
	if p.after != nil {
		if p.after.place.Height > top {
			return nil, unknownHeight(p.after.place.Height, top)
		}
		var ok bool
		if q.To, ok = p.after.rest(); !ok {
			return newHistoryPage(p.limit).json(), nil
		}
	}
	state, err := a.node.State() // after the height, so that it has every asset that the page can meet
	if err != nil {
		return nil, err
	}
	d, isDeposit, err := ledger.ReadDeposit(state, f.asset)
	if err != nil {
		return nil, err
	}
	if isDeposit {
		f.reserveAsset, q.Asset = d.ReserveAsset, &crypto.Address{}
	}
	return a.debitPage(req.Binding(), state, f, q, p.limit)
}

// debitPage returns up to limit items from the newest positions of the query.
func (a *API) debitPage(b *apikey.Binding, state ledger.Reader, f debitFilter, q PlaceQuery, limit int) (jsonrpc.RawResult, error) {
	span, searched := limit, f.payees
	if b != nil {
		searched = nil // the cursors and the time taken would reveal a payee's history
	} else if f.sieve != nil {
		span *= sievedPerItem
	}
	q.Limit = span + 1
	var cutShort bool
	places, partly, err := retainedPlaces(q, func(q PlaceQuery) (places []ledger.Place, err error) {
		places, cutShort, err = a.debitPlaces(q, searched)
		return places, err
	})
	if err != nil {
		return nil, err
	}
	page, examined := newHistoryPage(limit), 0
	page.more = partly || cutShort
	for i, at := range places {
		if i == span || page.full() || examined >= maxDebitEvents {
			page.more = true
			break
		}
		page.last = historyCursor{place: at}
		cost, err := a.addDebit(page, b, state, f, at)
		if err != nil {
			return nil, err
		}
		examined += cost
	}
	return page.json(), nil
}

// addDebit adds the transaction at a position to the page if it matches, and returns the number of examined events.
func (a *API) addDebit(page *historyPage, b *apikey.Binding, state ledger.Reader, f debitFilter, at ledger.Place) (examined int, err error) {
	if at.Index == ledger.OwnEvents {
		return 0, nil
	}
	sender, events, err := a.node.DebitEvents(f.account, at)
	if err != nil || len(events) == 0 {
		return unreadEvents, err
	}
	// Only visible events count, or the end of a page would reveal the size of other customers' transactions.
	for i := range events {
		if visible.Any(b, sender) || visible.Event(b, &events[i]) {
			examined++
		}
	}
	if matches, err := f.matches(state, f.legsIn(events)); err != nil || !matches {
		return examined, err
	}
	done, err := a.indexedResults(at)
	if err != nil {
		return 0, err
	}
	return examined, page.addReceipt(b, at, done)
}
