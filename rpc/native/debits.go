package native

import (
	"context"
	"slices"

	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/rpc/apikey"
	"github.com/tallystick/tallystick/rpc/jsonrpc"
	"github.com/tallystick/tallystick/rpc/visible"
	"github.com/tallystick/tallystick/rpc/wire"
)

// maxDebitEvents is the number of examined events at which a page of debits ends. It bounds the work spent on
// large receipts that do not match.
const maxDebitEvents = 4 * ledger.MaxLegs

// debitFilter selects the transfers of an asset from an account, in blocks whose time is at least `since`.
type debitFilter struct {
	account, asset crypto.Address
	since          ledger.UnixTime
}

func takeDebitFilter(req *jsonrpc.Request) debitFilter {
	return debitFilter{takeOwnAccount(req), req.Address(), ledger.UnixTime(takeWholeNumber(req))}
}

func (f debitFilter) matches(e wire.Event) bool {
	return e.Type == ledger.EventTransfer && e.From == f.account && e.Asset == f.asset
}

// listDebits returns the part of an account's history that matches the filter.
func (a *API) listDebits(_ context.Context, req *jsonrpc.Request, f debitFilter, p page[*historyCursor]) (any, error) {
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
	return a.debitPage(req.Binding(), f, q, p.limit)
}

// debitPage examines up to limit positions of the query.
func (a *API) debitPage(b *apikey.Binding, f debitFilter, q PlaceQuery, limit int) (jsonrpc.RawResult, error) {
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
		if slices.ContainsFunc(events, f.matches) {
			if err := page.add(b, &q, at, done, 0); err != nil {
				return nil, err
			}
		}
	}
	return page.json(), nil
}
