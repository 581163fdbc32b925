package server

import (
	"context"
	"errors"
	"io/fs"
	"log/slog"
	"net/http"
	"net/netip"
	"os"
	"slices"
	"sync/atomic"
	"time"

	"github.com/tallystick/tallystick/client/addressbook"
	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/explorer/api"
	"github.com/tallystick/tallystick/internal/awake"
	"github.com/tallystick/tallystick/rpc/apikey"
	"github.com/tallystick/tallystick/rpc/ratelimit"
)

// bookInterval is how often the server checks whether the address book has changed.
const bookInterval = 5 * time.Second

// maySeeNames reports whether a request may see all names in the address book. A bound key never may. If viewers are
// configured, an unbound key must also come from their networks.
func (s *Server) maySeeNames(r *http.Request) bool {
	if s.book.current.Load() == nil || apikey.BindingOf(r.Context()) != nil {
		return false
	}
	if len(s.o.AddressBookViewers) == 0 {
		return apikey.FromContext(r.Context()) != nil
	}
	client, known := ratelimit.KnownClient(r, s.o.TrustedProxies())
	return known && slices.ContainsFunc(s.o.AddressBookViewers, func(p netip.Prefix) bool { return p.Contains(client) })
}

// withNames adds the names that an export may contain to its request: all names for a viewer, and the names of its
// own accounts for a bound key.
func (s *Server) withNames(r *http.Request) *http.Request {
	if s.book == nil {
		return r
	}
	book, own := s.book.current.Load(), apikey.BindingOf(r.Context())
	// An allowed origin may read the ledger, but without keys, it must not get the names through a viewer's browser.
	fromOtherSite := s.gate == nil && r.Header.Get("Origin") != ""
	if own == nil && (fromOtherSite || !s.maySeeNames(r)) {
		return r
	}
	return r.WithContext(api.WithNames(r.Context(), func(account crypto.Address) (name string) {
		if own.Allows(account) { // a nil binding allows every account
			name, _ = book.Name(account)
		}
		return name
	}))
}

// bookFile follows an address book's file, so that changing a name does not require restarting a validator. It
// implements web.AddressBook.
type bookFile struct {
	path    string
	log     *slog.Logger
	current atomic.Pointer[addressbook.Book] // nil while the file is missing or invalid

	// New sets these fields, and afterwards only the goroutine that runs watch uses them.
	loaded  fs.FileInfo // the file when it was last parsed; nil if it could not be read
	problem string      // the last error, which is logged only once
}

// watch follows the file until ctx ends.
func (f *bookFile) watch(ctx context.Context) {
	for awake.Sleep(ctx, bookInterval) {
		f.reload()
	}
}

// reload reads the file if it has changed or could not be read. A stale name could mislead a viewer, so an
// invalid file removes all names.
func (f *bookFile) reload() {
	info, err := os.Stat(f.path) // Load reports the error
	if err == nil && f.loaded != nil && unchanged(info, f.loaded) {
		return
	}
	book, err := addressbook.Load(f.path)
	f.current.Store(book)
	f.loaded = info
	if _, unreadable := errors.AsType[*fs.PathError](err); unreadable { // new permissions do not change the file
		f.loaded = nil
	}
	switch {
	case err == nil:
		f.problem = ""
		f.log.Info("explorer: loaded the address book", "path", f.path)
	case err.Error() != f.problem:
		f.problem = err.Error()
		f.log.Error("explorer: cannot load the address book; the pages show no names until you correct the file", "err", err)
	}
}

func unchanged(a, b fs.FileInfo) bool {
	return os.SameFile(a, b) && a.Size() == b.Size() && a.ModTime().Equal(b.ModTime())
}

func (f *bookFile) Name(a crypto.Address) (string, bool) { return f.current.Load().Name(a) }

func (f *bookFile) Search(text string) []crypto.Address { return f.current.Load().Search(text) }
