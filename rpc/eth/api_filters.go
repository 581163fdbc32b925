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

// Filter limits. A filter stores only its criteria and its position, never its
// results.
const (
	MaxFilters      = 10_000
	MaxFilterWords  = 200_000         // addresses and topics of all filters and subscriptions together
	FilterPatience  = 5 * time.Minute // a filter that is not polled for this long expires
	FilterBlocks    = 1000            // blocks scanned per poll
	filterSweepRest = 10 * time.Second
)

// polledFilter is a filter that clients poll with eth_getFilterChanges.
type polledFilter struct {
	logs    *Filter // nil unless it is a log filter
	pending bool    // it reports pending transactions instead of blocks
	full    bool    // it reports whole transactions instead of hashes
	words   int

	mu     sync.Mutex    // held during a poll; guards the two fields below
	height ledger.Height // the next block to report
	number uint64        // sequence number of the last admission reported

	asked time.Time // guarded by polledFilters.mu
}

// polledFilters holds the filters of all clients.
type polledFilters struct {
	mu    sync.Mutex // guards the fields below
	byID  map[string]*polledFilter
	words int
	swept time.Time
	now   func() time.Time
}

func newPolledFilters(now func() time.Time) *polledFilters {
	return &polledFilters{byID: map[string]*polledFilter{}, now: now}
}

// add stores a filter and returns its id.
func (f *polledFilters) add(filter *polledFilter) (id string, err error) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.sweep()
	if len(f.byID) >= MaxFilters || f.words+filter.words > MaxFilterWords {
		return "", jsonrpc.KindFilters.Plain()
	}
	id = jsonrpc.NewID()
	filter.asked = f.now()
	f.byID[id] = filter
	f.words += filter.words
	return id, nil
}

// lend reserves capacity for a subscription's filter. Call giveBack when the
// subscription ends.
func (f *polledFilters) lend(words int) (giveBack func(), err error) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.sweep()
	if words > 0 && f.words+words > MaxFilterWords {
		return nil, jsonrpc.KindFilters.Plain()
	}
	f.words += words
	return func() {
		f.mu.Lock()
		defer f.mu.Unlock()
		f.words -= words
	}, nil
}

// sweep removes expired filters. The caller holds mu.
func (f *polledFilters) sweep() {
	now := f.now()
	if now.Sub(f.swept) < filterSweepRest {
		return
	}
	f.swept = now
	for id, filter := range f.byID {
		if now.Sub(filter.asked) > FilterPatience {
			f.drop(id)
		}
	}
}

// drop removes a filter, and returns false if it does not exist. The caller
// holds mu.
func (f *polledFilters) drop(id string) bool {
	filter := f.byID[id]
	if filter == nil {
		return false
	}
	delete(f.byID, id)
	f.words -= filter.words
	return true
}

// ask returns the filter to poll, and resets its expiry.
func (f *polledFilters) ask(id string) (*polledFilter, error) {
	f.mu.Lock()
	defer f.mu.Unlock()
	filter, now := f.byID[id], f.now()
	if filter != nil && now.Sub(filter.asked) > FilterPatience {
		f.drop(id)
		filter = nil
	}
	if filter == nil {
		return nil, jsonrpc.KindNoFilter.Plain()
	}
	filter.asked = now
	return filter, nil
}

func (f *polledFilters) remove(id string) (found bool, err error) {
	f.mu.Lock()
	defer f.mu.Unlock()
	return f.drop(id), nil
}

func (a *API) newFilter(f *Filter) (id string, err error) {
	made := &polledFilter{logs: f, height: a.node.Height() + 1, words: f.Words()}
	if f.FromGiven && !f.From.Latest {
		made.height = max(made.height, f.From.Height)
	}
	return a.filters.add(made)
}

func (a *API) newBlockFilter(_ context.Context, _ *jsonrpc.Request) (any, error) {
	return a.filters.add(&polledFilter{height: a.node.Height() + 1})
}

func (a *API) newPendingTransactionFilter(full bool) (id string, err error) {
	_, newest := a.node.Admitted(math.MaxUint64, 1)
	return a.filters.add(&polledFilter{pending: true, full: full, number: newest})
}

func (a *API) getFilterChanges(ctx context.Context, _ *jsonrpc.Request, id string) (any, error) {
	filter, err := a.filters.ask(id)
	if err != nil {
		return nil, err
	}
	return a.changes(ctx, filter)
}

// changes returns the results since the last poll, and advances the filter past
// them.
func (a *API) changes(ctx context.Context, f *polledFilter) (any, error) {
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.pending {
		hashes, upTo := a.node.Admitted(f.number, pendingBunch)
		texts, err := a.pendingTexts(hashes, f.full)
		if err == nil {
			f.number = upTo
		}
		return texts, err
	}
	hashes, logs, height := []crypto.Hash{}, []*Log{}, f.height
	for top, first := a.node.Height(), height; height <= top && height < first+FilterBlocks && len(logs) <= maxLogs; height++ {
		if f.logs != nil && (f.logs.Never() || above(f.logs, height)) {
			height = top + 1
			break
		}
		block, err := a.native.Feed.Block(ctx, height)
		if err != nil {
			return nil, native.PrunedError(err)
		}
		if f.logs == nil {
			hashes = append(hashes, block.Hash)
			continue
		}
		all, err := logsOfBlock(block)
		if err != nil {
			return nil, err
		}
		for _, i := range all.matching(f.logs) {
			logs = append(logs, all.logs[i])
		}
	}
	f.height = height
	if f.logs == nil {
		return hashes, nil
	}
	return logs, nil
}

func (a *API) getFilterLogs(ctx context.Context, _ *jsonrpc.Request, id string) (any, error) {
	filter, err := a.filters.ask(id)
	if err == nil && filter.logs == nil {
		err = jsonrpc.KindNoFilter.With("filter not found: this one is not of logs")
	}
	if err != nil {
		return nil, err
	}
	return a.logs(ctx, filter.logs)
}
