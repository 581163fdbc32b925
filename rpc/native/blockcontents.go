package native

import (
	"context"
	"slices"

	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/rpc/feed"
	"github.com/tallystick/tallystick/rpc/jsonrpc"
	"github.com/tallystick/tallystick/rpc/wire"
)

// A block's contents are returned in parts, and these constants limit the size of each part. The largest
// transaction with its events is about 10 MiB of JSON.
const (
	contentsBytes  = 2 << 20 // size at which no more transactions are added to a part
	ContentsEvents = 2000    // number of events at which no more are added to a part
	signedBytes    = 1 << 20 // bytes of a signed block per part; each is two hex characters
	maxStateKey    = 256
)

// contents returns the part of a block that starts at the item with index `from`.
func (a *API) contents(_ context.Context, req *jsonrpc.Request, number, from uint64) (*wire.BlockContents, error) {
	a = a.Metered(req.Memory())
	height := ledger.Height(number)
	out, err := a.node.Header(height)
	if err != nil {
		return nil, err
	}
	if out == nil {
		return nil, ErrUnknownHeight
	}
	done, err := a.node.ResultsAt(ledger.FirstPlace(height))
	if err != nil {
		return nil, err
	}
	if done == nil {
		done = &feed.BlockResults{}
	}
	if done.Opening != nil {
		return out, addOpening(out, done.Opening, from)
	}
	next := from
	for next < uint64(len(done.Events)) && len(out.Events) < ContentsEvents {
		out.Events = append(out.Events, wire.Event{Event: done.Events[next]})
		next++
	}
	summary, err := a.node.Summary(height) // also fails if the block's events were pruned meanwhile
	if err != nil {
		return nil, err
	}
	total := uint64(len(done.Events))
	if summary != nil {
		total += uint64(summary.Count)
	}
	if next < total && len(out.Events) < ContentsEvents {
		if err := addTransactions(out, a.node, height, int(next)-len(done.Events), summary.Count); err != nil {
			return nil, err
		}
		next += uint64(len(out.Transactions))
	}
	if next < total {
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

// addTransactions adds transactions, from index `from` up to but excluding `to`, until the part is full.
func addTransactions(out *wire.BlockContents, chain Chain, height ledger.Height, from, to int) error {
	const overheadBytes = 400 // of each transaction in JSON
	raw, err := chain.Raw(height, min(to, from+contentsBytes/overheadBytes+1))
	if err != nil {
		return err
	}
	size, events := 0, len(out.Events)
	return chain.ScanReceipts(height, from, len(raw), func(r *wire.Receipt) bool {
		out.Transactions = append(out.Transactions, wire.BlockTransaction{Raw: raw[r.Index], Code: r.Code, BodyHash: r.BodyHash, Events: slices.Clone(r.Events)})
		size += 2*len(raw[r.Index]) + overheadBytes
		events += len(r.Events)
		return size < contentsBytes && events < ContentsEvents
	})
}

// signedBlock returns the part of a signed block that starts at byte offset `from`.
func (a *API) signedBlock(_ context.Context, req *jsonrpc.Request, number, from uint64) (*wire.SignedBlock, error) {
	a = a.Metered(req.Memory())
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
	noteStateKey(req, raw)
	return raw
}
