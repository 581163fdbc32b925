package eth

import (
	"context"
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
	logs := []*Log{}
	height := f.height
	for top, first := a.node.Height(), height; height <= top && height < first+FilterBlocks && len(logs) <= maxLogs; height++ {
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
		block, err := a.native.Feed.Block(ctx, height)
		if err != nil {
			return nil, native.PrunedError(err)
		}
		all, err := logsOfBlock(block)
		if err != nil {
			return nil, err
		}
		for _, i := range all.matching(f.logs) {
			logs = append(logs, all.logs[i])
		}
	}
	if f.logs == nil {
		return advance(ctx, req, hashes, &f.height, height)
	}
	return advance(ctx, req, logs, &f.height, height)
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
