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

// maxDebitEvents is the number of examined events at which a page of debits ends. It bounds the work spent on
// large receipts that do not match.
const maxDebitEvents = 4 * ledger.MaxLegs

// debitFilter selects the legs that paid an asset from an account, in blocks whose time is at least `since`. For a
// deposit asset, it also selects those in the others with the same reserve asset, because they can pay the same bills.
type debitFilter struct {
	account, asset crypto.Address
	reserveAsset   crypto.Address // zero unless the asset is a deposit asset
	since          ledger.UnixTime
	payees         map[crypto.Address]bool // nil for any payee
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

// matches reports whether the filter selects a leg in the events.
func (f debitFilter) matches(state ledger.Reader, events []wire.Event) (bool, error) {
	others := map[crypto.Address]bool{}
	for i := range events {
		switch leg, ok := events[i].Leg(); {
		case !ok || leg.From != f.account || f.payees != nil && !f.payees[leg.To]:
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

// listDebits returns the part of an account's history that matches the filter. It never reads a payee's history,
// because the cursors or the time taken would then reveal that history to a bound key.
func (a *API) listDebits(_ context.Context, req *jsonrpc.Request, query debitQuery) (any, error) {
	f, p := query.filter, query.page
	top := a.node.Height()
	q := PlaceQuery{Account: &f.account, Asset: &f.asset, From: ledger.FirstPlace(1), To: ledger.LastPlace(top), Descending: true, Limit: p.limit + 1}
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

// debitPage examines up to limit positions of the query.
func (a *API) debitPage(b *apikey.Binding, state ledger.Reader, f debitFilter, q PlaceQuery, limit int) (jsonrpc.RawResult, error) {
	places, partly, err := a.retainedPlaces(q)
	if err != nil {
		return nil, err
	}
	page, examined := newHistoryPage(limit), 0
	page.more = partly
	for i, at := range places {
		if i == limit || page.full() || examined >= maxDebitEvents {
			page.more = true
			break
		}
		page.last = historyCursor{place: at}
		if at.Index == ledger.OwnEvents {
			continue
		}
		done, err := a.indexedResults(at)
		if err != nil {
			return nil, err
		}
		if done.Time < f.since {
			page.more = false
			break
		}
		// Only visible events count, or the end of a page would reveal the size of other customers' transactions.
		events := visible.Receipt(b, done.Receipts[0]).Events
		examined += len(events)
		matches, err := f.matches(state, events)
		if err != nil {
			return nil, err
		}
		if matches {
			if err := page.add(b, &q, at, done, 0); err != nil {
				return nil, err
			}
		}
	}
	return page.json(), nil
}
