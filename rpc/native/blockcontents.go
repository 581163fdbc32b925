package native

import (
	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/rpc/feed"
	"github.com/tallystick/tallystick/rpc/jsonrpc"
	"github.com/tallystick/tallystick/rpc/wire"
)

// A block's contents are returned in parts, and these constants limit the size of each part. The largest
// transaction with its events is about 4 MiB of JSON.
const (
	contentsBytes  = 2 << 20 // size at which no more transactions are added to a part
	ContentsEvents = 2000    // number of events at which no more are added to a part
	signedBytes    = 1 << 20 // bytes of a signed block per part; each is two hex characters
	maxStateKey    = 256
)

// contents returns the part of a block that starts at the item with index `from`.
func (a *API) contents(number, from uint64) (*wire.BlockContents, error) {
	height := ledger.Height(number)
	out, err := a.node.Header(height)
	if err != nil {
		return nil, err
	}
	done, err := a.node.BlockResults(height)
	if err != nil {
		return nil, err
	}
	if out == nil || done == nil {
		return nil, ErrUnknownHeight
	}
	if done.Opening != nil {
		return out, addOpening(out, done.Opening, from)
	}
	next := from
	for next < uint64(len(done.Events)) && len(out.Events) < ContentsEvents {
		out.Events = append(out.Events, wire.Event{Event: done.Events[next]})
		next++
	}
	if next >= uint64(len(done.Events)) && len(out.Events) < ContentsEvents {
		raw, err := a.node.Raw(height)
		if err != nil {
			return nil, err
		}
		next += addTransactions(out, done, raw, next-uint64(len(done.Events)))
	}
	if next < uint64(len(done.Events)+len(done.Receipts)) {
		out.Next = &next
	}
	return out, nil
}

// addOpening fills a part of a successor's block 0, starting at the event with the number `from`.
func addOpening(out *wire.BlockContents, o feed.Opening, from uint64) error {
	total := uint64(o.Len())
	from = min(from, total)
	next := min(from+ContentsEvents, total)
	if next < total {
		out.Next = &next
	}
	events, err := o.Read(feed.Numbers(int(from), int(next)))
	out.Events = feed.WireEvents(events)
	return err
}

// addTransactions adds transactions, starting at index `from`, until the part is full. It returns the number
// added.
func addTransactions(out *wire.BlockContents, done *feed.BlockResults, raw [][]byte, from uint64) (added uint64) {
	size, events := 0, len(out.Events)
	for i := from; i < uint64(len(done.Receipts)) && i < uint64(len(raw)) && size < contentsBytes && events < ContentsEvents; i++ {
		r := done.Receipts[i]
		out.Transactions = append(out.Transactions, wire.BlockTransaction{Raw: raw[i], Code: r.Code, BodyHash: r.BodyHash, Events: r.Events})
		size = size + 2*len(raw[i]) + 400
		events = events + len(r.Events)
		added = added + 1
	}
	return added
}

// signedBlock returns the part of a signed block that starts at byte offset `from`.
func (a *API) signedBlock(number, from uint64) (*wire.SignedBlock, error) {
	out, err := a.node.SignedBlock(ledger.Height(number))
	if err == nil && out == nil {
		err = ErrUnknownHeight
	}
	if err != nil {
		return nil, err
	}
	end := uint64(len(out.Block))
	from = min(from, end)
	if next := from + signedBytes; next < end {
		end, out.Next = next, &next
	}
	out.Block = out.Block[from:end]
	return out, nil
}

func takeStateKey(req *jsonrpc.Request) []byte {
	raw := req.Bytes()
	if req.Err == nil && (len(raw) == 0 || len(raw) > maxStateKey) {
		req.Fail("has %d bytes: it must have 1 to %d", len(raw), maxStateKey)
	}
	return raw
}
