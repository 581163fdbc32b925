package native

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"slices"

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
	account      crypto.Address
	asset        crypto.Address // zero for any asset
	reserveAsset crypto.Address // zero unless the asset is a deposit asset
	since        ledger.UnixTime
	payees       map[crypto.Address]bool // nil for any payee
	sieve        wire.Sieve              // nil for any amount and reference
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
		case leg.Asset == f.asset, f.asset.IsZero():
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
	a = a.Metered(req.Memory())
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
	page := newHistoryPage(limit)
	page.more = partly || cutShort || len(places) > span
	if places = places[:min(len(places), span)]; len(places) > 0 {
		page.last = historyCursor{place: places[len(places)-1]}
	}
	places = slices.DeleteFunc(places, func(at ledger.Place) bool { return at.Index == ledger.OwnEvents })
	if err := a.addDebits(page, b, state, f, places); err != nil {
		return nil, err
	}
	return page.json(), nil
}

// addDebits adds the matching transactions to a page. If it stops early, it ends the page at the last one that it has examined.
func (a *API) addDebits(page *historyPage, b *apikey.Binding, state ledger.Reader, f debitFilter, places []ledger.Place) (err error) {
	end, examined, remaining := page.last, 0, len(places)
	var done *ledger.Place // the last position that was fully examined
	failure := a.node.ScanDebits(f.account, places, func(at ledger.Place, sender crypto.Address, events []ledger.Event) bool {
		var matches bool
		if matches, err = f.matches(state, f.legsIn(events)); matches {
			err = a.addReceiptAt(page, b, at)
		}
		if err == nil {
			done = &at
		}
		examined, remaining = examined+debitCost(b, sender, events), remaining-1
		if remaining > 0 && (page.full() || examined >= maxDebitEvents) {
			end, page.more = historyCursor{place: at}, true
			return false
		}
		return err == nil
	})
	if _, gone := errors.AsType[*NotKeptError](cmp.Or(failure, err)); gone && done != nil { // pruned during the scan
		page.last, page.more = historyCursor{place: *done}, true
		return nil
	}
	page.last = end
	return cmp.Or(failure, err)
}

func (a *API) addReceiptAt(page *historyPage, b *apikey.Binding, at ledger.Place) error {
	done, err := a.indexedResults(at)
	if err != nil {
		return err
	}
	return page.addReceipt(b, at, done)
}

// debitCost returns how much a transaction counts towards maxDebitEvents. Only visible events count, or the end of a page
// would reveal the size of other customers' transactions.
func debitCost(b *apikey.Binding, sender crypto.Address, events []ledger.Event) (cost int) {
	if len(events) == 0 {
		return unreadEvents
	}
	for i := range events {
		if visible.Any(b, sender) || visible.Event(b, &events[i]) {
			cost++
		}
	}
	return cost
}
