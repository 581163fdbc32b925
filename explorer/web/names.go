package web

import (
	"context"
	"sync"
	"time"

	"github.com/tallystick/tallystick/client/describe"
	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/explorer/query"
)

const (
	// namesTTL is how long member names are cached. Members change rarely.
	namesTTL = 5 * time.Second
	// lookupTimeout bounds one name lookup.
	lookupTimeout = 2 * time.Second
)

// nameQueries is the part of *query.Reader that the names type uses.
type nameQueries interface {
	AssetRef(context.Context, crypto.Address) (query.AssetRef, error)
	Hold(context.Context, crypto.Address) (*query.Hold, error)
	Members(context.Context) ([]query.Member, error)
}

// The names type resolves addresses to display names.
type names struct {
	q nameQueries

	mu        sync.Mutex // guards the fields below
	members   map[crypto.Address]string
	refreshed time.Time
}

// Asset implements describe.Names.
func (n *names) Asset(a crypto.Address) (describe.AssetName, bool) {
	ctx, cancel := context.WithTimeout(context.Background(), lookupTimeout)
	defer cancel()
	asset, err := n.q.AssetRef(ctx, a) // on failure, the amount is shown in smallest units
	return describe.AssetName{Symbol: asset.Symbol, Decimals: asset.Decimals}, err == nil
}

// Hold implements describe.Names.
func (n *names) Hold(a crypto.Address) (asset crypto.Address, ok bool) {
	ctx, cancel := context.WithTimeout(context.Background(), lookupTimeout)
	defer cancel()
	h, err := n.q.Hold(ctx, a)
	if err != nil {
		return asset, false // the amount is shown in smallest units
	}
	return h.Asset, true
}

// Account implements describe.Names. While one caller reloads the member names, other callers use the cached
// names, so that a slow database does not delay every page.
func (n *names) Account(a crypto.Address) string {
	if n.due() {
		ctx, cancel := context.WithTimeout(context.Background(), lookupTimeout)
		defer cancel()
		if list, err := n.q.Members(ctx); err == nil {
			n.replace(list)
		}
	}
	n.mu.Lock()
	defer n.mu.Unlock()
	return n.members[a]
}

// names.due reports whether the member names need refreshing; only one caller per namesTTL gets true. A failed
// refresh is not retried until namesTTL has passed.
func (n *names) due() bool {
	n.mu.Lock()
	defer n.mu.Unlock()
	now := time.Now()
	if now.Sub(n.refreshed) <= namesTTL {
		return false
	}
	n.refreshed = now
	return true
}

func (n *names) replace(list []query.Member) {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.members = map[crypto.Address]string{}
	for _, m := range list {
		n.members[m.Member] = m.Name
	}
}
