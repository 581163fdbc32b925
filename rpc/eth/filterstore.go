package eth

import (
	"sync"
	"time"

	"github.com/tallystick/tallystick/rpc/apikey"
	"github.com/tallystick/tallystick/rpc/jsonrpc"
)

// Filter limits. Bound keys have a separate store with the same limits, so that customers cannot use up the
// filters of a member's own systems.
const (
	MaxFilters        = 10_000
	MaxFilterWords    = 200_000         // addresses and topics of all filters and subscriptions together
	MaxKeyFilters     = 64              // filters of one bound key
	MaxKeyFilterWords = 2_000           // addresses and topics of one bound key
	FilterTTL         = 5 * time.Minute // a filter that is not polled for this long expires
	sweepInterval     = 10 * time.Second
)

// filterStore holds polled filters, and counts the memory that they and the subscriptions' filters use.
type filterStore struct {
	mu      sync.Mutex // guards the fields below
	byID    map[filterID]*polledFilter
	words   int
	byOwner map[apikey.Hash]filterUsage // has no zero values
	swept   time.Time
	now     func() time.Time
}

// filterID identifies a filter. It includes the owner, so another owner's filter looks like an unknown one.
type filterID struct {
	owner apikey.Hash
	id    string
}

type filterUsage struct{ filters, words int }

func newFilterStore(now func() time.Time) *filterStore {
	return &filterStore{byID: map[filterID]*polledFilter{}, byOwner: map[apikey.Hash]filterUsage{}, now: now}
}

// ownedFilters is one owner's part of a store.
type ownedFilters struct {
	*filterStore
	owner apikey.Hash // a bound key, or zero for all other callers together
}

// filtersOf returns the filters that a caller can use.
func (a *API) filtersOf(req *jsonrpc.Request) ownedFilters {
	if req.Binding() == nil {
		return ownedFilters{filterStore: a.filters}
	}
	return ownedFilters{a.boundFilters, req.Key().Hash}
}

// add stores a filter and returns its id.
func (f ownedFilters) add(filter *polledFilter) (id string, err error) {
	f.mu.Lock()
	defer f.mu.Unlock()
	if err := f.acquire(filterUsage{1, filter.words}); err != nil {
		return "", err
	}
	id = jsonrpc.NewID()
	filter.polled = f.now()
	f.byID[filterID{f.owner, id}] = filter
	return id, nil
}

// reserve sets aside capacity for a subscription's filter. Call release when the subscription ends.
func (f ownedFilters) reserve(words int) (release func(), err error) {
	f.mu.Lock()
	defer f.mu.Unlock()
	if err := f.acquire(filterUsage{0, words}); err != nil {
		return nil, err
	}
	return func() {
		f.mu.Lock()
		defer f.mu.Unlock()
		f.count(f.owner, filterUsage{0, -words})
	}, nil
}

// acquire adds to the owner's usage, unless that would exceed a limit. The caller holds mu.
func (f ownedFilters) acquire(more filterUsage) error {
	f.sweep()
	used := f.byOwner[f.owner]
	switch {
	case f.owner != apikey.Hash{} && (used.filters+more.filters > MaxKeyFilters || used.words+more.words > MaxKeyFilterWords):
		return jsonrpc.KindFilters.With("this API key has reached its limit of %d filters, or of %d addresses and topics in them",
			MaxKeyFilters, MaxKeyFilterWords)
	case len(f.byID)+more.filters > MaxFilters || f.words+more.words > MaxFilterWords:
		return jsonrpc.KindFilters.Plain()
	}
	f.count(f.owner, more)
	return nil
}

// poll returns the filter with this id, and resets its expiry. It returns nil if the filter does not exist.
func (f ownedFilters) poll(id string) *polledFilter {
	f.mu.Lock()
	defer f.mu.Unlock()
	key, now := filterID{f.owner, id}, f.now()
	filter := f.byID[key]
	if filter == nil || now.Sub(filter.polled) > FilterTTL {
		f.drop(key)
		return nil
	}
	filter.polled = now
	return filter
}

func (f ownedFilters) remove(id string) (found bool) {
	f.mu.Lock()
	defer f.mu.Unlock()
	return f.drop(filterID{f.owner, id})
}

// count records a change in an owner's usage. The caller holds mu.
func (s *filterStore) count(owner apikey.Hash, change filterUsage) {
	s.words += change.words
	used := s.byOwner[owner]
	used = filterUsage{used.filters + change.filters, used.words + change.words}
	if used == (filterUsage{}) {
		delete(s.byOwner, owner)
	} else {
		s.byOwner[owner] = used
	}
}

// sweep removes expired filters. The caller holds mu.
func (s *filterStore) sweep() {
	now := s.now()
	if now.Sub(s.swept) < sweepInterval {
		return
	}
	s.swept = now
	for id, filter := range s.byID {
		if now.Sub(filter.polled) > FilterTTL {
			s.drop(id)
		}
	}
}

// drop removes a filter, and returns false if it does not exist. The caller holds mu.
func (s *filterStore) drop(id filterID) bool {
	filter := s.byID[id]
	if filter == nil {
		return false
	}
	delete(s.byID, id)
	s.count(id.owner, filterUsage{-1, -filter.words})
	return true
}
