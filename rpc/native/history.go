package native

import (
	"context"
	"errors"
	"fmt"
	"math"
	"strconv"
	"strings"

	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/rpc/apikey"
	"github.com/tallystick/tallystick/rpc/feed"
	"github.com/tallystick/tallystick/rpc/jsonrpc"
	"github.com/tallystick/tallystick/rpc/visible"
	"github.com/tallystick/tallystick/rpc/wire"
)

const (
	// HistoryBytes is the size at which no more items are added to a history
	// page. The largest receipt is about 3 MiB.
	HistoryBytes = 4 << 20
	// HistoryEvents is the maximum number of block-level events in one item.
	HistoryEvents = 1000
	// maxHistoryPlaces is the number of positions at which a history page ends, even if all are hidden from the key.
	maxHistoryPlaces = 10_000
)

// takeHistoryPage takes the page parameter of a history. The cursor is nil for
// the first page.
func takeHistoryPage(req *jsonrpc.Request) page[*historyCursor] {
	return takePage(req, func(text string) (*historyCursor, bool) {
		cursor, ok := parseHistoryCursor(text)
		return &cursor, ok
	})
}

func (a *API) getHistory(_ context.Context, req *jsonrpc.Request, of subject, p page[*historyCursor]) (any, error) {
	a = a.Metered(req.Memory())
	if of.symbol != "" {
		asset, err := a.getAsset(assetName{symbol: of.symbol})
		if err != nil {
			return nil, err
		}
		if asset == nil {
			return nil, jsonrpc.KindNoSuchAsset.With("no asset has the symbol %s", of.symbol)
		}
		of.Asset = &asset.Asset
	}
	return a.history(nil, of.PlaceQuery, p.limit, p.after)
}

// historyCursor marks the end of a history page. The place field is the last chain position on the page. The
// events field is 0 if that position was returned in full. Otherwise the page ended partway through the
// position's block-level events, and the field is the offset of the next event (see blockEvents).
type historyCursor struct {
	place  ledger.Place
	events int
}

// String formats the cursor as "HEIGHT.ORDER", or as "HEIGHT.0.EVENTS" if the page ended partway through
// block-level events. ORDER is 0 for block-level events, and a transaction's ORDER is its index plus one.
func (c historyCursor) String() string {
	text := fmt.Sprintf("%d.%d", c.place.Height, c.place.Order())
	if c.events > 0 {
		text += "." + strconv.Itoa(c.events)
	}
	return text
}

// parseHistoryCursor is the inverse of String; ok is false for any other text.
func parseHistoryCursor(text string) (c historyCursor, ok bool) {
	parts := strings.Split(text, ".")
	if len(parts) < 2 || len(parts) > 3 {
		return c, false
	}
	height, err := strconv.ParseUint(parts[0], 10, 53)
	order, bad := strconv.ParseUint(parts[1], 10, 32)
	if err != nil || bad != nil {
		return c, false
	}
	c.place = ledger.PlaceAt(ledger.Height(height), uint32(order))
	if len(parts) == 3 {
		events, err := strconv.ParseUint(parts[2], 10, 31)
		if err != nil || order != 0 {
			return c, false
		}
		c.events = int(events)
	}
	return c, c.String() == text
}

// historyCursor.rest returns the newest position that has not been fully returned. ok is false if there is
// none.
func (c historyCursor) rest() (last ledger.Place, ok bool) {
	if c.events > 0 {
		return c.place, true
	}
	return c.place.Previous()
}

// history returns a page of up to limit items that follow the cursor `from`. If `from` is nil, the page starts
// with the newest item. Receipts are reduced to the part that a key with the binding sees.
func (a *API) history(b *apikey.Binding, q PlaceQuery, limit int, from *historyCursor) (jsonrpc.RawResult, error) {
	top := a.node.Height()
	q.From = ledger.FirstPlace(0)
	q.To = ledger.LastPlace(top)
	q.Descending = true
	q.Limit = limit + 1
	page, skip := newHistoryPage(limit), 0
	// A complete search by reference would suggest that a payment on the predecessor was never made. The histories of
	// accounts and assets end with their opening state instead.
	var earlier error
	if p := a.node.Predecessor(); p != nil && q.Reference != "" {
		earlier = &NotKeptError{From: 1, Predecessor: p}
	}
	if from != nil {
		if from.place.Height > top { // a cursor from a node that is ahead; continuing would leave a gap
			return nil, unknownHeight(from.place.Height, top)
		}
		last, ok := from.rest()
		if !ok {
			return page.json(), earlier
		}
		q.To, skip = last, from.events
	}
	err := a.fillHistory(page, b, q, skip)
	if _, gone := errors.AsType[*NotKeptError](err); gone && page.items > 0 { // the next page reports it
		page.more, err = true, nil
	}
	if err == nil && page.items == 0 && !page.more {
		err = earlier
	}
	if err != nil {
		return nil, err
	}
	page.more = page.more || earlier != nil
	return page.json(), nil
}

// fillHistory adds the query's positions to a page. It continues the query if some are hidden from the key, because a
// short page or a needless cursor would reveal them.
func (a *API) fillHistory(page *historyPage, b *apikey.Binding, q PlaceQuery, skip int) error {
	for examined := 0; ; {
		places, partly, err := retainedPlaces(q, a.node.Places)
		if err != nil {
			return err
		}
		for _, at := range places {
			if err := a.addToHistory(page, b, &q, at, skip); err != nil || page.more {
				return err
			}
			skip = 0
		}
		if len(places) < q.Limit && !partly {
			return nil
		}
		last := historyCursor{place: places[len(places)-1]}
		if examined += len(places); examined >= maxHistoryPlaces {
			page.last, page.more = last, true
			return nil
		}
		var ok bool
		if q.To, ok = last.rest(); !ok {
			return nil
		}
	}
}

// addToHistory adds the results at a position unless they are hidden. If the page is full, it sets page.more instead.
func (a *API) addToHistory(page *historyPage, b *apikey.Binding, q *PlaceQuery, at ledger.Place, skip int) error {
	if page.full() && b == nil { // nothing is hidden, so the results are not needed
		page.more = true
		return nil
	}
	done, err := a.indexedResults(at)
	if err != nil {
		return err
	}
	if hidden, err := a.hidden(b, done); hidden || err != nil {
		return err
	}
	if page.more = page.full(); page.more {
		return nil
	}
	return page.add(b, a.Holding, q, at, done, skip)
}

// retainedPlaces runs a descending query. If the query reaches pruned blocks, it returns the retained positions and
// sets partly. The caller must then offer a next page, for which retainedPlaces returns the *NotKeptError.
func retainedPlaces(q PlaceQuery, find func(PlaceQuery) ([]ledger.Place, error)) (places []ledger.Place, partly bool, err error) {
	var pruned error
	for { // pruning can continue between the attempts
		places, err = find(q)
		gone, is := errors.AsType[*NotKeptError](err)
		if is && gone.From > q.From.Height {
			pruned, q.From = gone, ledger.FirstPlace(gone.From)
			continue
		}
		if err == nil && len(places) == 0 {
			err = pruned
		}
		return places, pruned != nil, err
	}
}

// indexedResults returns the results at a position that the history index lists.
func (a *API) indexedResults(at ledger.Place) (*feed.BlockResults, error) {
	done, err := a.node.ResultsAt(at)
	if err == nil && done == nil {
		err = fmt.Errorf("the history index refers to block %d, index %d, which does not exist", at.Height, at.Index)
	}
	return done, err
}

// historyPage is a history page under construction. It is encoded
// incrementally, because receipts vary in size and the page has a size limit.
type historyPage struct {
	limit int
	items int
	last  historyCursor // the cursor after the items
	more  bool          // more items follow
	out   []byte
}

func newHistoryPage(limit int) *historyPage {
	return &historyPage{limit: limit, out: []byte(`{"items":[`)}
}

func (h *historyPage) full() bool { return h.items == h.limit || len(h.out) >= HistoryBytes }

func (h *historyPage) json() jsonrpc.RawResult {
	if !h.more {
		return append(h.out, `],"next":null}`...)
	}
	return append(h.out, `],"next":"`+h.last.String()+`"}`...)
}

// add appends the results at a position. For block-level events, skip is the offset of the first
// event. The page must not be full.
func (h *historyPage) add(b *apikey.Binding, holdings visible.Holdings, q *PlaceQuery, at ledger.Place, done *feed.BlockResults, skip int) error {
	if len(done.Receipts) > 0 {
		return h.addReceipt(b, at, done)
	}
	read, err := q.blockEvents(b, done)
	if err != nil {
		return err
	}
	for !h.full() {
		some, next, err := read(skip)
		if err != nil || len(some) == 0 {
			return err
		}
		item := &wire.HistoryItem{Height: uint64(at.Height), BlockHash: done.Hash, BlockTime: uint64(done.Time)}
		if item.Events, err = visible.BlockEvents(b, holdings, feed.WireEvents(some)); len(item.Events) > 0 {
			err = h.write(historyCursor{at, next}, item)
		}
		if err != nil || next == 0 {
			return err
		}
		skip = next
	}
	h.more = true
	return nil
}

// addReceipt is add for the position of a transaction.
func (h *historyPage) addReceipt(b *apikey.Binding, at ledger.Place, done *feed.BlockResults) error {
	receipt := visible.Receipt(b, done.Receipts[0])
	return h.write(historyCursor{place: at}, &wire.HistoryItem{
		Height: uint64(at.Height), Index: &receipt.Index, Hash: &receipt.Hash,
		BlockHash: done.Hash, BlockTime: uint64(done.Time), Receipt: receipt, Events: []wire.Event{},
	})
}

// eventReader returns up to HistoryEvents events from an offset, and the offset of the next event, or 0 if none remain.
type eventReader func(offset int) (events []ledger.Event, next int, err error)

// blockEvents returns a reader of the block-level events that concern the query. An offset counts the matching events
// before it. In a successor's block 0, an unbound key's offset is an event number instead, so that a page does not list
// all matching events. Event numbers would reveal to a bound key how many other accounts exist.
func (q *PlaceQuery) blockEvents(b *apikey.Binding, done *feed.BlockResults) (eventReader, error) {
	switch o := done.Opening; {
	case o != nil && b == nil:
		return func(offset int) (events []ledger.Event, next int, err error) {
			numbers, err := o.Find(q.subject(), uint32(offset), HistoryEvents+1)
			if err != nil {
				return nil, 0, err
			}
			if len(numbers) > HistoryEvents {
				numbers, next = numbers[:HistoryEvents], int(numbers[HistoryEvents])
			}
			events, err = o.Read(numbers)
			return events, next, err
		}, nil
	case o != nil:
		numbers, err := o.Find(q.subject(), 0, math.MaxInt)
		return func(offset int) ([]ledger.Event, int, error) {
			some, next := itemAt(numbers, offset)
			events, err := o.Read(some)
			return events, next, err
		}, err
	}
	var matches []uint32 // block 0 can have an event of one asset for every account, so only those of an item are copied
	for i := range done.Events {
		if q.Concerns(&done.Events[i]) {
			matches = append(matches, uint32(i))
		}
	}
	return func(offset int) ([]ledger.Event, int, error) {
		some, next := itemAt(matches, offset)
		events := make([]ledger.Event, len(some))
		for i, at := range some {
			events[i] = done.Events[at]
		}
		return events, next, nil
	}, nil
}

// itemAt returns up to HistoryEvents elements from an offset, and the offset of the next element, or 0 if none remain.
func itemAt[T any](list []T, offset int) (some []T, next int) {
	if some = list[min(offset, len(list)):]; len(some) > HistoryEvents {
		return some[:HistoryEvents], offset + HistoryEvents
	}
	return some, 0
}

func (h *historyPage) write(last historyCursor, item *wire.HistoryItem) (err error) {
	if h.items > 0 {
		h.out = append(h.out, ',')
	}
	h.items, h.last = h.items+1, last
	h.out, err = item.AppendJSON(h.out)
	return err
}
