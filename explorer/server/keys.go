package server

import (
	"context"
	"crypto/sha256"
	"errors"
	"io/fs"
	"log/slog"
	"os"
	"sync/atomic"
	"time"

	"golang.org/x/time/rate"

	"github.com/tallystick/tallystick/internal/awake"
	"github.com/tallystick/tallystick/internal/textfile"
	"github.com/tallystick/tallystick/rpc/apikey"
)

const (
	// keysInterval is how often the server checks the key file's metadata.
	keysInterval = 2 * time.Second
	// hashInterval is how often the server hashes a key file whose metadata has not changed. Hashing the largest
	// file at every check would take a noticeable part of a validator's CPU time.
	hashInterval = time.Minute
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
	site    string                                           // starts each log message
	path    string                                           // empty if the setting was lost, so that no key is ever valid
	load    func(string, *slog.Logger) ([]apikey.Key, error) // apikey.Load, except in tests
	log     *slog.Logger
	current atomic.Pointer[grants] // nil while the file is missing or invalid

	// New sets these fields, and afterwards only the goroutine that runs watch uses them.
	loaded  fingerprint // zero if the next reload must read the file
	info    fs.FileInfo // the file's metadata at the time `hashed`
	hashed  time.Time
	problem string // the last error, which is logged only once
}

// find returns the grant for a secret.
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
		return nil, deniedExpired
	case !g.key.Scopes.Has(apikey.Read):
		return nil, deniedScope
	}
	return g, nil
}

// watch calls a file's reload method at every interval, until ctx ends.
func watch(ctx context.Context, interval time.Duration, reload func()) {
	for awake.Sleep(ctx, interval) {
		reload()
	}
}

// reload reads the file if it has changed. A missing or invalid file revokes every key, because the edit that
// broke the file may have been meant to revoke one.
func (f *keyFile) reload() {
	if f.path == "" || !f.changed() {
		return
	}
	keys, stable, err := f.read()
	if !stable { // a half-written file would end the sessions of the keys that it lacks
		keys, _, err = f.read()
	}
	if err != nil {
		f.replace(nil)
		if err.Error() != f.problem {
			f.log.Error(f.site+": cannot load the API key file; every request is rejected until you correct the file", "err", err)
		}
		f.problem = err.Error()
		return
	}
	f.replace(f.grantsFor(keys))
	f.problem = ""
	f.log.Info(f.site+": loaded the API keys", "path", f.path, "keys", len(keys))
}

// changed reports whether the file may differ from the one that is loaded.
func (f *keyFile) changed() bool {
	info, err := os.Stat(f.path)
	if err != nil {
		return true
	}
	// Modification times are coarse, so a write shortly after the previous one can leave the metadata unchanged.
	settled := f.hashed.Sub(info.ModTime()) > keysInterval
	loaded := f.loaded != fingerprint{}
	if loaded && settled && sameMetadata(info, f.info) && time.Since(f.hashed) < hashInterval {
		return false
	}
	f.info, f.hashed = info, time.Now()
	return !loaded || fingerprintOf(f.path) != f.loaded
}

func sameMetadata(a, b fs.FileInfo) bool {
	return os.SameFile(a, b) && a.Size() == b.Size() && a.Mode() == b.Mode() && a.ModTime().Equal(b.ModTime())
}

// read loads the file, and reports whether the file stayed the same meanwhile.
func (f *keyFile) read() (keys []apikey.Key, stable bool, err error) {
	f.loaded = fingerprintOf(f.path)
	keys, err = f.load(f.path, slog.New(slog.DiscardHandler)) // the start-up check logs the warnings
	stable = fingerprintOf(f.path) == f.loaded
	if _, unreadable := errors.AsType[*fs.PathError](err); unreadable || !stable {
		f.loaded = fingerprint{}
	}
	return keys, stable, err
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

// fingerprint identifies a file's content and permissions. The size and the modification time would not suffice:
// replacing a key keeps the size, and tools such as rsync set the time.
type fingerprint struct {
	sum  [sha256.Size]byte
	mode fs.FileMode
}

// fingerprintOf returns zero if it cannot read the file.
func fingerprintOf(path string) fingerprint {
	text, info, err := textfile.ReadRegular(path, apikey.MaxFileBytes)
	if err != nil {
		return fingerprint{}
	}
	return fingerprint{sha256.Sum256(text), info.Mode()}
}
