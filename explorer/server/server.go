// Package server serves the explorer's pages, REST API and live updates over HTTP. It adds
// per-address limits, security headers, compression and ETags.
//
// If the server has a key file, every request needs a key. Package signin puts the key into the request's context, and
// packages api, web and query decide what the key can see.
package server

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"net/http"
	"net/netip"
	"runtime/debug"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/tallystick/tallystick/explorer"
	"github.com/tallystick/tallystick/explorer/api"
	"github.com/tallystick/tallystick/explorer/limit"
	"github.com/tallystick/tallystick/explorer/live"
	"github.com/tallystick/tallystick/explorer/query"
	"github.com/tallystick/tallystick/explorer/respond"
	"github.com/tallystick/tallystick/explorer/signin"
	"github.com/tallystick/tallystick/explorer/web"
	"github.com/tallystick/tallystick/rpc/accesslog"
	"github.com/tallystick/tallystick/rpc/apikey"
	"github.com/tallystick/tallystick/rpc/budget"
	"github.com/tallystick/tallystick/rpc/ratelimit"
)

// Options configure a server.
type Options struct {
	Queries *query.Reader
	// Proofs supplies receipt proofs. If it is nil, no proofs are available.
	Proofs explorer.Prover
	// Mempool supplies pending transactions. If it is nil, the node counts as unavailable.
	Mempool explorer.Mempool
	Limits  Limits
	// Memory bounds the memory of large answers. An embedded explorer shares its node's. If it is nil, the server has its own.
	Memory *budget.Budget
	// TrustedProxies returns the networks whose X-Forwarded-For header is trusted; nil trusts none. It
	// is called concurrently, and its result can change over time.
	TrustedProxies func() []netip.Prefix
	// BasePath is the path under which a reverse proxy publishes the explorer, such as /ledger. It is empty by default.
	BasePath string
	// KeysFile is the path of an optional API key file. If it is set, every request needs a key with the read scope.
	// While the file is missing or invalid, the server logs the error and rejects every request.
	KeysFile string
	// KeysRequired makes the server treat an empty KeysFile like a missing file.
	KeysRequired bool
	// AccessLog records the requests if keys are required. It is optional.
	AccessLog *accesslog.Log
	// AllowedOrigins lists the web origins whose scripts may read the API. "*" allows all.
	AllowedOrigins []string
	// AddressBook is the path of an optional address book. Pages and exports show its names only to clients in the
	// networks AddressBookViewers or, if that list is empty, to unbound keys. A bound key sees only its own names, in
	// statements and exports. If the file is missing or invalid, the server logs the error and shows no names.
	AddressBook        string
	AddressBookViewers []netip.Prefix
	// OperatorName is the name at the top of a printable statement. It is optional.
	OperatorName string
	// NetworkID names the network on the sign-in page, and on other pages while the index is empty or unavailable.
	NetworkID string
	// WalletRPC is the node URL that the Add network button gives to wallets. If it is empty, there is no such button.
	WalletRPC string
	// Version is the release number.
	Version string
	Log     *slog.Logger
}

// Limits bound the load that clients can cause. A zero field uses the default.
type Limits struct {
	// Rate is the requests per second allowed from one address, or -1 for no limit. Burst is how many
	// requests the address can make at once.
	Rate, Burst int
	// Connections limits open connections, including live streams. It is capped at a quarter of the open-file
	// limit, because a validator needs the other file descriptors for consensus. AddressConnections is the
	// limit per address, except for trusted proxies.
	Connections, AddressConnections int
	// Streams and AddressStreams limit live streams, in total and per address.
	Streams, AddressStreams int
	// Concurrent and AddressConcurrent limit requests in progress, in total and per address. Further
	// requests wait.
	Concurrent, AddressConcurrent int
	// Exports and AddressExports limit exports in progress, in total and per address. Further exports
	// are rejected.
	Exports, AddressExports int
}

// withDefaults replaces zero fields with their defaults.
func (l Limits) withDefaults() Limits {
	l.Rate, l.Burst = cmp.Or(l.Rate, 50), cmp.Or(l.Burst, 200)
	l.Connections, l.AddressConnections = ratelimit.Connections(cmp.Or(l.Connections, 8192)), cmp.Or(l.AddressConnections, 256)
	l.Streams, l.AddressStreams = cmp.Or(l.Streams, 4096), cmp.Or(l.AddressStreams, 64)
	l.Concurrent, l.AddressConcurrent = cmp.Or(l.Concurrent, 64), cmp.Or(l.AddressConcurrent, 16)
	l.Exports, l.AddressExports = cmp.Or(l.Exports, 16), cmp.Or(l.AddressExports, 2)
	return l
}

// Timeouts of the server.
const (
	requestTimeout  = 30 * time.Second // does not apply to streams and exports
	shutdownTimeout = 5 * time.Second
)

// Server is the explorer's HTTP server.
type Server struct {
	o      Options
	pages  http.Handler
	api    *api.API
	hub    *live.Hub
	book   *bookFile         // nil if there is no address book
	limits *ratelimit.Limits // nil if there is no rate limit

	// These fields are nil if the server requires no keys.
	gate                                      *signin.Gate
	connectionQuota, streamQuota, exportQuota *apikey.Quota

	requests, exports *limit.Limit
	requestShares     *limit.Shares
}

// New returns a server. Call Serve to start it.
func New(o Options) *Server {
	o.Log = cmp.Or(o.Log, slog.New(slog.DiscardHandler))
	if o.TrustedProxies == nil {
		o.TrustedProxies = func() []netip.Prefix { return nil }
	}
	o.Limits, o.Memory = o.Limits.withDefaults(), cmp.Or(o.Memory, budget.New(budget.DefaultBytes))
	s := &Server{o: o, requests: limit.New(o.Limits.Concurrent, o.Limits.AddressConcurrent), exports: limit.New(o.Limits.Exports, o.Limits.AddressExports)}
	s.requestShares = limit.NewShares(o.Limits.Concurrent)
	if o.Limits.Rate > 0 {
		s.limits = ratelimit.NewLimits(o.Limits.Rate, o.Limits.Burst)
	}
	s.hub = live.New(live.Options{
		Queries: o.Queries, MaxStreams: o.Limits.Streams, MaxPerAddress: o.Limits.AddressStreams,
		Address: s.addressOf, Refuse: api.Problem, Memory: o.Memory, Log: o.Log,
	})
	s.api = api.New(api.Options{
		Queries: o.Queries, Proofs: o.Proofs, Mempool: o.Mempool, Events: s.hub, Version: o.Version, BasePath: o.BasePath, Log: o.Log,
	})
	pages := web.Options{
		Queries: o.Queries, Proofs: o.Proofs, Mempool: o.Mempool, OpenAPI: s.api.OpenAPI(),
		BasePath: o.BasePath, OperatorName: o.OperatorName, NetworkID: o.NetworkID, WalletRPC: o.WalletRPC, Log: o.Log,
	}
	if o.AddressBook != "" {
		s.book = &bookFile{path: o.AddressBook, log: o.Log}
		s.book.reload()
		pages.AddressBook, pages.MaySeeNames = s.book, s.maySeeNames
	}
	s.pages = web.New(pages)
	if o.KeysFile != "" || o.KeysRequired {
		s.enableKeys()
	}
	return s
}

// Serve accepts connections until ctx ends, and then returns nil. It returns an error if the
// listener fails. It always closes the listener.
func (s *Server) Serve(ctx context.Context, listener net.Listener) error {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	var background sync.WaitGroup
	background.Go(func() { s.hub.Run(ctx) })
	if s.book != nil {
		background.Go(func() { s.book.watch(ctx) })
	}
	if s.gate != nil {
		background.Go(func() { s.gate.Watch(ctx) })
	}
	server := ratelimit.NewServer(s.refuseRebinding(listener.Addr()), ratelimit.ServerOptions{Connections: s.o.Limits.Connections, Context: ctx, Log: s.o.Log})
	ended := make(chan error, 1)
	// The outer listener accepts one more connection than its limit, before it evicts another.
	byAddress := &limitedListener{listener, limit.New(s.o.Limits.Connections+1, s.o.Limits.AddressConnections), s.o.TrustedProxies}
	go func() { ended <- server.Serve(byAddress) }()
	select {
	case err := <-ended:
		cancel()
		background.Wait()
		return fmt.Errorf("explorer on %s: %w", listener.Addr(), err)
	case <-ctx.Done():
	}
	background.Wait() // stopping the hub ends every stream
	stop, done := context.WithTimeout(context.Background(), shutdownTimeout)
	defer done()
	err := server.Shutdown(stop)
	if errors.Is(err, context.DeadlineExceeded) { // disconnect the remaining clients
		return server.Close()
	}
	return err
}

// ServeHTTP implements http.Handler.
func (s *Server) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	r = withoutBasePath(r, s.o.BasePath)
	head := w.Header()
	head.Set("Content-Security-Policy", web.Policy)
	head.Set("X-Content-Type-Options", "nosniff")
	head.Set("Referrer-Policy", "no-referrer")
	head.Set("Cross-Origin-Opener-Policy", "same-origin")
	isAPI := api.Handles(r)
	if isAPI && s.crossOrigin(w, r) {
		return
	}
	if s.gate != nil {
		s.gate.RequireKey(w, r, isAPI, func(w http.ResponseWriter, r *http.Request, key *apikey.Key) { s.serveWithinQuotas(w, r, isAPI, key) })
	} else if !respond.OverLimit(w, isAPI, s.addressLimit(r)) {
		ratelimit.Pin(r.Context())
		s.route(w, r, isAPI)
	}
}

// route serves a request that has passed authentication and the rate limit.
func (s *Server) route(w http.ResponseWriter, r *http.Request, isAPI bool) {
	if r.URL.Path == eventsPath {
		s.api.ServeHTTP(w, r)
		return
	}
	memory := s.o.Memory.For(apikey.FromContext(r.Context()))
	defer memory.Release()
	r = r.WithContext(limit.WithMemory(r.Context(), &memory))
	switch {
	case isAPI && isDownload(r.URL.Path):
		s.export(w, r, s.api)
	case web.IsExport(r):
		s.export(w, r, respond.Compress(s.pages))
	default:
		s.serveBuffered(w, r, isAPI)
	}
}

// isDownload reports whether a path of the API is an export.
func isDownload(path string) bool {
	return strings.HasSuffix(path, ".csv") || strings.HasSuffix(path, ".xml")
}

// serveBuffered serves a page or an ordinary API request. The request holds its slot until the client has read
// the response or respond.SendTimeout expires. This limits how many responses are buffered in memory. The limits per
// key and per address keep one client from taking every slot.
func (s *Server) serveBuffered(w http.ResponseWriter, r *http.Request, isAPI bool) {
	ctx, cancel := context.WithTimeout(r.Context(), requestTimeout)
	defer cancel()
	release, ok := s.requests.AcquireWithin(ctx, s.addressOf(r), s.requestShares)
	if !ok {
		api.Problem(w, http.StatusServiceUnavailable, "too many concurrent requests; try again later")
		return
	}
	defer release()
	next := s.pages
	if isAPI {
		next = s.api
	}
	respond.Buffered(w, r.WithContext(ctx), s.guarded(next))
}

// Server.guarded wraps a handler. If the handler panics, the wrapper logs the panic and responds with 500.
func (s *Server) guarded(next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		defer func() {
			if crash := recover(); crash != nil {
				s.o.Log.Error("explorer: internal error, please report it", "path", r.URL.Path, "err", crash, "stack", string(debug.Stack()))
				api.Problem(w, http.StatusInternalServerError, "internal error; the explorer's log has the cause")
			}
		}()
		next.ServeHTTP(w, r)
	})
}

// export streams a download or a printable document, without an overall timeout.
func (s *Server) export(w http.ResponseWriter, r *http.Request, next http.Handler) {
	release, ok := s.exports.TryAcquire(s.addressOf(r))
	if !ok {
		w.Header().Set("Retry-After", "10")
		api.Problem(w, http.StatusTooManyRequests, "too many exports are in progress, from this address or in total; wait for one to finish")
		return
	}
	defer release()
	next.ServeHTTP(w, s.withNames(r))
}

// addressOf identifies the client for the per-address limits. Each API key at an address counts separately, because
// customers and staff can share a gateway.
func (s *Server) addressOf(r *http.Request) string {
	return ratelimit.AddressOf(r, s.o.TrustedProxies()).String() + limit.KeyOf(r.Context())
}

// eventsPath is the path of the live updates.
const eventsPath = api.Prefix + "/events"

// crossOrigin sets CORS headers for an allowed origin. Without them, a browser hides the response from the page, so that
// another site cannot use a visitor's network access to read the ledger. The headers never allow credentials: a site can
// use a key that it has, but not the user's session. crossOrigin reports whether the request was a preflight, which
// needs no further handling.
func (s *Server) crossOrigin(w http.ResponseWriter, r *http.Request) bool {
	head, origin, preflight := w.Header(), r.Header.Get("Origin"), r.Method == http.MethodOptions
	head.Add("Vary", "Origin")
	if origin != "" && s.allowsOrigin(origin) {
		head.Set("Access-Control-Allow-Origin", origin)
		head.Set("Access-Control-Expose-Headers", "ETag, Retry-After, "+api.HeightHeader)
	}
	if preflight {
		head.Set("Access-Control-Allow-Methods", "GET, HEAD")
		head.Set("Access-Control-Allow-Headers", "Authorization, Last-Event-ID, If-None-Match")
		head.Set("Access-Control-Max-Age", "86400")
		w.WriteHeader(http.StatusNoContent)
	}
	return preflight
}

func (s *Server) allowsOrigin(origin string) bool {
	return slices.Contains(s.o.AllowedOrigins, origin) || slices.Contains(s.o.AllowedOrigins, "*")
}

// addressLimit returns the rate limit of a request's address.
func (s *Server) addressLimit(r *http.Request) ratelimit.Choice {
	return ratelimit.ByAddress(s.limits, ratelimit.AddressOf(r, s.o.TrustedProxies()))
}
