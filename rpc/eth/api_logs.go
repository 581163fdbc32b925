package eth

import (
	"context"
	"fmt"
	"math"

	"github.com/ethereum/go-ethereum/common/hexutil"

	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/rpc/jsonrpc"
	"github.com/tallystick/tallystick/rpc/native"
	"github.com/tallystick/tallystick/rpc/wire"
)

// Limits of one eth_getLogs call, which docs/reference/ethereum.md lists. They do not apply if the range is a single block,
// because no smaller range can be requested.
const (
	maxLogs        = 10_000    // logs returned
	maxLogReceipts = 100_000   // receipts tested against the filter
	maxLogSkimmed  = 5_000_000 // receipts whose logs are only counted, for logIndex
	maxLogBlocks   = 10_000    // blocks read
	maxLogPlaces   = 10_000    // index entries per subject
)

const (
	maxLogSubjects    = 16 // assets or holders looked up in the history index
	receiptsPerLookup = 32 // receipts that can be scanned in the time of one such lookup
)

// The limits, as an error's hint names them.
var (
	limitLogs     = fmt.Sprintf("%d logs", maxLogs)
	limitReceipts = fmt.Sprintf("%d searched transactions", maxLogReceipts)
	limitSkimmed  = fmt.Sprintf("%d transactions that precede the logs in their blocks", maxLogSkimmed)
	limitBlocks   = fmt.Sprintf("%d searched blocks", maxLogBlocks)
	limitPlaces   = fmt.Sprintf("%d transactions of one holder or asset", maxLogPlaces)
	limitOwn      = fmt.Sprintf("%d logs or %d transactions of the API key's accounts", maxLogs, maxLogPlaces)
)

// getLogs returns the logs that match a filter, in chain order.
func (a *API) getLogs(ctx context.Context, req *jsonrpc.Request, f *Filter) (any, error) {
	a = a.metered(req.Memory())
	from, to, err := a.logRange(f)
	if err != nil || f.Never() {
		return []*Log{}, err
	}
	search := &logSearch{a: a, f: f, from: from, to: to, found: []*Log{}}
	queries, indexed, err := search.queries()
	switch {
	case err != nil:
	case indexed:
		err = search.lookUp(ctx, queries)
	default:
		err = search.scan(ctx)
	}
	if err != nil {
		return nil, err
	}
	if to == 0 && len(search.found) > maxLogs { // the list may be incomplete
		g, err := a.wholeGenesis()
		if err != nil {
			return nil, err
		}
		if g != nil {
			return streamLogs(g.logs(f)), nil
		}
	}
	return a.logList(req, search.found)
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

	blocks, receipts, skimmed int // the work so far
}

// queries returns a query of the history index for each holder, or else each asset, that the filter names. ok is false
// if the filter names none or too many, or covers a single small block. The caller must then scan the range.
func (l *logSearch) queries() (queries []native.PlaceQuery, ok bool, err error) {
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
	if l.from < l.to {
		return queries, true, nil
	}
	// Probing for a later receipt is cheaper than reading the block's header.
	later, err := l.a.node.ResultsAt(ledger.Place{Height: l.from, Index: uint32(receiptsPerLookup * len(queries))})
	return queries, later != nil, err
}

// scan searches every transaction in the range.
func (l *logSearch) scan(ctx context.Context) error {
	for height := l.from; height <= l.to; height++ {
		if err := l.addBlock(ctx, height, func() ([]*Log, error) { return l.logsIn(height) }); err != nil {
			return err
		}
	}
	return nil
}

// lookUp searches the transactions that the queries find. If there are too many, it still searches the blocks before
// the excess, because the range that it suggests must be within the other limits too.
func (l *logSearch) lookUp(ctx context.Context, queries []native.PlaceQuery) error {
	var places []ledger.Place
	end, limit := l.to+1, maxLogPlaces+1 // places is complete below the height `end`
	if l.from == l.to {
		limit = math.MaxInt
	}
	for _, q := range queries {
		q.From, q.To = ledger.FirstPlace(l.from), ledger.LastPlace(min(l.to, end))
		q.Limit = limit
		found, err := l.a.node.Places(q)
		if err != nil {
			return err
		}
		if len(found) == limit {
			end = found[limit-1].Height
		}
		places = append(places, found...)
	}
	for places = inChainOrder(places); len(places) > 0 && places[0].Height < end; {
		transactions, later := firstBlock(places)
		if err := l.addBlock(ctx, places[0].Height, func() ([]*Log, error) { return l.logsAt(transactions) }); err != nil {
			return err
		}
		places = later
	}
	if end <= l.to {
		return tooManyLogs(l.from, end, limitPlaces)
	}
	return nil
}

// addBlock adds a block's logs, unless that exceeds a limit. read returns the logs of any block except block 0.
func (l *logSearch) addBlock(ctx context.Context, height ledger.Height, read func() ([]*Log, error)) (err error) {
	var logs []*Log
	switch {
	case ctx.Err() != nil:
		return ctx.Err()
	case l.blocks >= maxLogBlocks:
		return tooManyLogs(l.from, height, limitBlocks)
	case l.receipts >= maxLogReceipts:
		return tooManyLogs(l.from, height, limitReceipts)
	case l.skimmed >= maxLogSkimmed:
		return tooManyLogs(l.from, height, limitSkimmed)
	case height == 0:
		logs, err = l.a.genesisLogs(nil, l.f)
		l.a.memory.Add(logBytes * len(logs))
	default:
		logs, err = read()
	}
	l.blocks, l.found = l.blocks+1, append(l.found, logs...)
	if err == nil && l.from < l.to && len(l.found) > maxLogs {
		return tooManyLogs(l.from, height, limitLogs)
	}
	return err
}

// logsIn returns the matching logs of a whole block.
func (l *logSearch) logsIn(height ledger.Height) ([]*Log, error) {
	c := logCollector{filter: l.f, memory: l.a.memory}
	err := l.a.node.ScanReceipts(height, 0, native.WholeBlock, func(r *wire.Receipt) bool {
		l.receipts++
		c.addReceipt(r)
		return true
	})
	return c.logs, err
}

// logsAt returns the matching logs of some transactions of one block.
func (l *logSearch) logsAt(places []ledger.Place) ([]*Log, error) {
	if len(places) == 0 {
		return nil, nil
	}
	l.receipts += len(places)
	height, c := places[0].Height, logCollector{filter: l.f, memory: l.a.memory}
	if n := int(places[len(places)-1].Index) + 1; n <= maxScanGap*len(places) { // one pass is cheaper than two
		l.skimmed += n - len(places)
		err := l.a.node.ScanReceipts(height, 0, n, func(r *wire.Receipt) bool {
			c.addReceipt(r)
			return true
		})
		return c.logs, err
	}
	err := l.a.eachReceipt(places, func(r *wire.Receipt) {
		c.next = 0
		c.addReceipt(r)
	})
	if err != nil || len(c.logs) == 0 {
		return nil, err
	}
	return c.logs, l.renumber(height, c.logs)
}

// renumber changes the indexes of ordered logs from positions in their transactions to positions in the block.
func (l *logSearch) renumber(height ledger.Height, logs []*Log) error {
	n := int(logs[len(logs)-1].TransactionIndex) + 1
	l.skimmed += n
	var index, earlier hexutil.Uint64
	return l.a.node.SkimReceipts(height, n, isApproval, func(_ ledger.Code, count uint32) {
		for ; len(logs) > 0 && logs[0].TransactionIndex == index; logs = logs[1:] {
			logs[0].LogIndex += earlier
		}
		index, earlier = index+1, earlier+hexutil.Uint64(count)
	})
}

// tooManyLogs returns an error that suggests a smaller range for a search that starts at `from`. first is the
// first height that exceeded the limit. Programs match the message, so only the hint names the limit.
func tooManyLogs(from, first ledger.Height, limit string) *jsonrpc.Error {
	e := jsonrpc.KindManyLogs.With(
		"query returned more than %d results, or spans too many blocks. Try with this block range [%#x, %#x].",
		maxLogs, uint64(from), uint64(max(first, from+1)-1))
	e.Data.Hint = "the limit is " + limit + ": " + e.Data.Hint
	return e
}
