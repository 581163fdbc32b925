package eth

import (
	"context"
	"errors"
	"math"
	"sync"
	"time"

	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/rpc/jsonrpc"
	"github.com/tallystick/tallystick/rpc/native"
)

// FilterBlocks is the number of blocks that one poll of a filter scans.
const FilterBlocks = 1000

// polledFilter is a filter that clients poll with eth_getFilterChanges. It stores only its criteria and its
// position, never its results.
type polledFilter struct {
	logs    *Filter // nil unless it is a log filter
	pending bool    // it reports pending transactions instead of blocks
	full    bool    // it reports whole transactions instead of hashes
	words   int

	mu     sync.Mutex    // held during a poll; guards the two fields below
	height ledger.Height // the next block to report
	number uint64        // sequence number of the last admission reported

	polled time.Time // guarded by filterStore.mu
}

func (a *API) newFilter(_ context.Context, req *jsonrpc.Request, f *Filter) (id string, err error) {
	filter := &polledFilter{logs: f, height: a.node.Height() + 1, words: f.Words()}
	if !f.From.Latest {
		filter.height = max(filter.height, f.From.Height)
	}
	return a.filtersOf(req).add(filter)
}

func (a *API) newBlockFilter(_ context.Context, req *jsonrpc.Request) (any, error) {
	return a.filtersOf(req).add(&polledFilter{height: a.node.Height() + 1})
}

func (a *API) newPendingTransactionFilter(_ context.Context, req *jsonrpc.Request, full bool) (id string, err error) {
	_, newest := a.node.Admitted(math.MaxUint64, 1)
	return a.filtersOf(req).add(&polledFilter{pending: true, full: full, number: newest})
}

// takePolledFilter takes the ID of one of the caller's filters, and returns the filter.
func (a *API) takePolledFilter(req *jsonrpc.Request) *polledFilter {
	id := native.TakeID(req)
	if req.Err != nil {
		return nil
	}
	filter := a.filtersOf(req).poll(id)
	if filter == nil {
		req.Err = jsonrpc.KindNoFilter.Plain()
	}
	return filter
}

// getFilterChanges returns the results since the last poll, and advances the filter past them if they are
// accepted for sending.
func (a *API) getFilterChanges(ctx context.Context, req *jsonrpc.Request, f *polledFilter) (any, error) {
	a = a.metered(req.Memory())
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.pending {
		texts, upTo, err := a.pendingTexts(f.number, f.full)
		if err != nil {
			return nil, err
		}
		return advance(ctx, req, texts, &f.number, upTo)
	}
	hashes := []crypto.Hash{}
	top := a.node.Height()
	last := min(top, f.height+FilterBlocks-1)
	logs, height, err := a.holderChanges(ctx, f.logs, f.height, last)
	if err != nil {
		return nil, err
	}
	for ; height <= last && len(logs) <= maxLogs; height++ {
		if f.logs != nil && (f.logs.Never() || above(f.logs, height)) {
			height = top + 1
			break
		}
		if f.logs == nil {
			s, err := a.summary(height)
			if err != nil || s == nil {
				return nil, err
			}
			hashes = append(hashes, s.Hash)
			continue
		}
		if logs, err = a.appendBlockLogs(ctx, logs, f.logs, height); err != nil {
			return nil, err
		}
	}
	if f.logs == nil {
		return advance(ctx, req, hashes, &f.height, height)
	}
	return a.advancePastLogs(ctx, req, logs, f, height)
}

// appendBlockLogs appends the matching logs of a block. It reads them from the feed, whose segments all filters share.
func (a *API) appendBlockLogs(ctx context.Context, logs []*Log, f *Filter, height ledger.Height) ([]*Log, error) {
	for first, more := 0, true; more; {
		segment, err := a.native.Feed.Segment(ctx, height, first)
		if err != nil {
			return nil, native.PrunedError(err)
		}
		if err := a.memory.Fit(segment.WorkBytes()); err != nil {
			return nil, err
		}
		all, err := a.logsOfSegment(segment)
		if err != nil {
			return nil, err
		}
		for log := range all.matching(f) {
			logs = append(logs, log.Log)
			a.memory.Add(logBytes)
		}
		first, more = first+len(segment.Receipts), segment.After > 0
	}
	return logs, nil
}

// advancePastLogs is advance for a log filter.
func (a *API) advancePastLogs(ctx context.Context, req *jsonrpc.Request, logs []*Log, f *polledFilter, next ledger.Height) (any, error) {
	list, err := a.logList(req, logs)
	if err != nil {
		return nil, err
	}
	return advance(ctx, req, list, &f.height, next)
}

// holderChanges searches the history index if a filter names holders. It returns the logs of the blocks before next,
// which is `from` if the index does not help. The caller reads the rest from the feed.
func (a *API) holderChanges(ctx context.Context, f *Filter, from, to ledger.Height) (logs []*Log, next ledger.Height, err error) {
	logs = []*Log{}
	if f == nil || f.Never() {
		return logs, from, nil
	}
	if above(f, to) {
		to = f.To.Height
	}
	if holders, named := f.Parties(); !named || len(holders) > maxLogSubjects || from > to {
		return logs, from, nil
	}
	search := &logSearch{a: a, f: f, from: from, to: to, found: logs}
	queries, indexed, err := search.queries()
	if err != nil || !indexed {
		return logs, from, err
	}
	err = search.lookUp(ctx, queries)
	if _, refused := errors.AsType[*jsonrpc.Error](err); refused { // a poll must not fail at the limits of a search
		return logs, from, nil
	}
	return search.found, to + 1, err
}

// advance ends a poll. It moves the filter's position only if the changes are accepted for sending. The caller holds
// the filter's lock, so that a concurrent poll cannot repeat them.
func advance[P any](ctx context.Context, req *jsonrpc.Request, changes any, position *P, next P) (any, error) {
	result, err := req.Accept(ctx, changes)
	if err == nil {
		*position = next
	}
	return result, err
}

// takeLogFilter is like takePolledFilter, but requires a log filter and returns its criteria.
func (a *API) takeLogFilter(req *jsonrpc.Request) *Filter {
	filter := a.takePolledFilter(req)
	switch {
	case filter == nil:
		return nil
	case filter.logs == nil:
		req.Err = jsonrpc.KindNoFilter.With("filter not found: this filter is not a log filter")
	}
	return filter.logs
}

func (a *API) uninstallFilter(_ context.Context, req *jsonrpc.Request, id string) (found bool, err error) {
	return a.filtersOf(req).remove(id), nil
}
