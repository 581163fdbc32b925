package signin

import (
	"context"
	"log/slog"
	"sync/atomic"
	"time"

	"golang.org/x/time/rate"

	"github.com/tallystick/tallystick/rpc/apikey"
)

// grant is the access that one entry of the key file gives.
type grant struct {
	key   apikey.Key
	limit *rate.Limiter // nil if the key has no rate of its own

	// valid ends when the entry is removed or changed. The key's sessions and requests end with it.
	valid  context.Context
	revoke context.CancelFunc
}

func newGrant(k apikey.Key) *grant {
	g := &grant{key: k}
	g.valid, g.revoke = context.WithCancel(context.Background())
	if k.Rate > 0 {
		g.limit = rate.NewLimiter(rate.Limit(k.Rate), k.Burst)
	}
	return g
}

type grants map[apikey.Hash]*grant

// keyFile follows the key file, so that adding or revoking a key requires no restart.
type keyFile struct {
	site    string          // starts each log message
	path    string          // empty if the setting was lost, so that no key is ever valid
	watcher *apikey.Watcher // used by New, and afterwards only by the goroutine that runs Gate.Watch
	log     *slog.Logger
	current atomic.Pointer[grants] // nil while the file is missing or invalid
}

// find returns the grant for a secret. It also returns the grant of a known key that it denies, for the access log.
//
// The lookup is not constant-time, but its timing depends only on the secret's hash.
func (f *keyFile) find(secret string) (*grant, *denial) {
	current := f.current.Load()
	if current == nil {
		return nil, deniedKeyFile
	}
	g := (*current)[apikey.HashOf(secret)]
	switch {
	case g == nil:
		return nil, deniedUnknown
	case g.key.Expired(time.Now()):
		return g, deniedExpired
	case !g.key.Scopes.Has(apikey.Read):
		return g, deniedScope
	}
	return g, nil
}

// reload reads the file if it has changed. A missing or invalid file revokes every key, because the edit that
// broke the file may have been meant to revoke one.
func (f *keyFile) reload() {
	if f.path == "" {
		return
	}
	switch keys, changed, err := f.watcher.Poll(); {
	case err != nil:
		f.replace(nil)
		f.log.Error(f.site+": cannot load the API key file; every request is rejected until you correct the file", "err", err)
	case changed:
		f.replace(f.grantsFor(keys))
		f.log.Info(f.site+": loaded the API keys", "path", f.path, "keys", len(keys))
	}
}

// grantsFor reuses the grants of unchanged keys, which therefore keep their sessions and rate limiters.
func (f *keyFile) grantsFor(keys []apikey.Key) *grants {
	var old grants
	if current := f.current.Load(); current != nil {
		old = *current
	}
	next := make(grants, len(keys))
	for _, k := range keys {
		g := old[k.Hash]
		if g == nil || !g.key.Equal(k) {
			g = newGrant(k)
		}
		next[k.Hash] = g
	}
	return &next
}

// replace puts next into effect, and revokes the grants that it lacks. next may be nil.
func (f *keyFile) replace(next *grants) {
	old := f.current.Swap(next)
	if old == nil {
		return
	}
	for hash, g := range *old {
		if next == nil || (*next)[hash] != g {
			g.revoke()
		}
	}
}
