package eth

import (
	"context"
	"fmt"
	"iter"
	"slices"

	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/rpc/jsonrpc"
	"github.com/tallystick/tallystick/rpc/native"
)

// Limits of one eth_getLogs call.
const (
	maxLogs        = 10_000  // logs returned
	maxLogReceipts = 100_000 // receipts scanned
	maxLogBlocks   = 10_000  // blocks scanned
	maxLogSubjects = 16      // assets or holders looked up in the history index
	maxLogPlaces   = 10_000  // index entries per subject
	placesAtOnce   = 1_000   // index entries per query
)

// getLogs returns the logs that match a filter, in chain order.
func (a *API) getLogs(ctx context.Context, _ *jsonrpc.Request, f *Filter) ([]*Log, error) {
	from, to, err := a.logRange(f)
	if err != nil || f.Never() {
		return []*Log{}, err
	}
	search := &logSearch{a: a, f: f, from: from, to: to, found: []*Log{}}
	heights, indexed, err := search.candidates()
	switch {
	case err != nil:
	case indexed:
		err = search.collect(ctx, slices.Values(heights))
	default:
		err = search.collect(ctx, search.every)
	}
	return search.found, err
}

// logRange resolves a filter's range of heights. A height above the latest block is an error, worded as in
// Ethereum's execution-apis. An empty result would mislead a client that got the height from a node that is
// further ahead.
func (a *API) logRange(f *Filter) (from, to ledger.Height, err error) {
	if f.Block != nil {
		from, err = a.needHeight(BlockID{Hash: f.Block})
		return from, from, err
	}
	top := a.node.Height()
	place := func(id BlockID) ledger.Height {
		if id.Latest {
			return top
		}
		return id.Height
	}
	from, to = place(f.From), place(f.To)
	switch {
	case from > to && !f.To.Latest:
		return 0, 0, jsonrpc.KindParams.With("invalid block range params: fromBlock %#x is greater than toBlock %#x", from, to)
	case from > top || to > top:
		e := jsonrpc.KindParams.With("block range extends beyond current head block")
		e.Data.Hint = fmt.Sprintf("this node's latest block is %d: retry when eth_blockNumber reaches the requested block", top)
		return 0, 0, e
	}
	return from, to, nil
}

// logSearch is one search for logs.
type logSearch struct {
	a        *API
	f        *Filter
	from, to ledger.Height
	found    []*Log
	receipts int // receipts scanned so far
}

// logSearch.every calls yield with each height in the search range, in order.
func (l *logSearch) every(yield func(ledger.Height) bool) {
	for h := l.from; h <= l.to; h++ {
		if !yield(h) {
			return
		}
	}
}

// candidates returns, in ascending order, the heights with activity for the assets or holders that the filter
// names. ok is false if the filter names no assets or holders, names too many, or covers a single block. The
// caller must then scan every block in the range.
func (l *logSearch) candidates() (heights []ledger.Height, ok bool, err error) {
	if l.from == l.to {
		return nil, false, nil
	}
	var queries []native.PlaceQuery
	if parties, named := l.f.Parties(); named && len(parties) <= maxLogSubjects {
		for i := range parties {
			queries = append(queries, native.PlaceQuery{Account: &parties[i]})
		}
	} else if n := len(l.f.Addresses); n > 0 && n <= maxLogSubjects {
		for _, a := range l.f.Addresses {
			queries = append(queries, native.PlaceQuery{Asset: (*crypto.Address)(&a)})
		}
	} else {
		return nil, false, nil
	}
	for _, q := range queries {
		q.From = ledger.FirstPlace(l.from)
		q.To = ledger.LastPlace(l.to)
		q.Limit = placesAtOnce
		found, err := l.heightsOf(q)
		if err != nil {
			return nil, false, err
		}
		heights = append(heights, found...)
	}
	slices.Sort(heights)
	return slices.Compact(heights), true, nil
}

// heightsOf returns the heights that match a query, in order. It returns an
// error if the query reaches maxLogPlaces entries.
func (l *logSearch) heightsOf(q native.PlaceQuery) (heights []ledger.Height, err error) {
	for range maxLogPlaces / placesAtOnce {
		places, err := l.a.node.Places(q)
		if err != nil {
			return nil, err
		}
		for _, p := range places {
			if n := len(heights); n == 0 || heights[n-1] != p.Height {
				heights = append(heights, p.Height)
			}
		}
		if len(places) < q.Limit {
			return heights, nil
		}
		q.From = places[len(places)-1].Next()
	}
	return nil, tooManyLogs(l.from, heights[len(heights)-1])
}

// collect collects the matching logs from blocks at ascending heights.
func (l *logSearch) collect(ctx context.Context, heights iter.Seq[ledger.Height]) error {
	blocks := 0
	for height := range heights {
		if err := ctx.Err(); err != nil {
			return err
		}
		done, err := l.a.node.BlockResults(height)
		if err != nil || done == nil {
			return err
		}
		blocks, l.receipts = blocks+1, l.receipts+len(done.Receipts)
		logs, err := l.a.matchingLogs(done, nil, l.f)
		if err != nil {
			return err
		}
		l.found = append(l.found, logs...)
		// The limits do not apply if the range is a single block, because no smaller range can be requested.
		if l.from < l.to && (len(l.found) > maxLogs || height < l.to && (blocks >= maxLogBlocks || l.receipts >= maxLogReceipts)) {
			if len(l.found) <= maxLogs {
				height++ // this block was still within the limits
			}
			return tooManyLogs(l.from, height)
		}
	}
	return nil
}

// tooManyLogs returns an error that suggests a smaller range for a search that starts at `from`. first is the
// first height that exceeded the limits.
func tooManyLogs(from, first ledger.Height) *jsonrpc.Error {
	last := max(first-1, from)
	return jsonrpc.KindManyLogs.With(
		"query returned more than %d results, or spans too many blocks. Try with this block range [%#x, %#x].",
		maxLogs, uint64(from), uint64(last))
}
