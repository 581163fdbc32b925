// Package server serves the explorer over HTTP: its pages, its REST API and its live
// updates, with what all of them need in front: a limit for each address, headers
// for security, compression, and ETags, so that what has not changed is not sent
// again.
package server

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"net/http"
	"net/netip"
	"runtime/debug"
	"strconv"
	"strings"
	"time"

	"golang.org/x/net/netutil"

	"github.com/tallystick/tallystick/explorer"
	"github.com/tallystick/tallystick/explorer/api"
	"github.com/tallystick/tallystick/explorer/limit"
	"github.com/tallystick/tallystick/explorer/live"
	"github.com/tallystick/tallystick/explorer/query"
	"github.com/tallystick/tallystick/explorer/web"
	"github.com/tallystick/tallystick/rpc/ratelimit"
)

// Options are what a server needs.
type Options struct {
	Queries *query.Reader
	// Proofs proves receipts; without it none is provable.
	Proofs explorer.Prover
	Limits Limits
	// TrustedProxies tells the networks whose X-Forwarded-For says who asks; nil is
	// none. It may tell others later, and is called from many goroutines.
	TrustedProxies func() []netip.Prefix
	// Version is the program's.
	Version string
	Log     *slog.Logger
}

// Limits bound what clients can make the server do. Zero stands for the default.
type Limits struct {
	// Rate is how many requests a second one address may make, and Burst how many at
	// once after a pause; -1 for Rate is no limit.
	Rate, Burst int
	// Connections bounds open connections, live streams among them, and
	// AddressConnections those of one address that is no trusted proxy. All of them
	// are never more than a quarter of the files that the process may open: in a
	// validator's, consensus needs the others.
	Connections, AddressConnections int
	// Streams bounds live streams, and AddressStreams those of one address.
	Streams, AddressStreams int
	// Concurrent bounds the requests that are answered at the same time, and
	// AddressConcurrent those of one address; more wait.
	Concurrent, AddressConcurrent int
	// Exports bounds exports at the same time, and AddressExports those of one
	// address; more are refused.
	Exports, AddressExports int
}

// withDefaults fills in what is zero.
func (l Limits) withDefaults() Limits {
	for _, d := range []struct {
		at    *int
		value int
	}{{&l.Rate, 50}, {&l.Burst, 200}, {&l.Connections, 8192}, {&l.AddressConnections, 256}, {&l.Streams, 4096}, {&l.AddressStreams, 64}, {&l.Concurrent, 64}, {&l.AddressConcurrent, 16},
		{&l.Exports, 16}, {&l.AddressExports, 2}} {
		if *d.at == 0 {
			*d.at = d.value
		}
	}
	l.Connections = ratelimit.Connections(l.Connections)
	return l
}

// Timeouts of the server.
const (
	headerWithin  = 10 * time.Second
	readWithin    = 30 * time.Second
	answerWithin  = 30 * time.Second // of everything but streams and exports
	sendWithin    = 20 * time.Second // how long a client may take for an answer that is made
	writeWithin   = 90 * time.Second // from the request on; what takes longer says so itself
	idleWithin    = 2 * time.Minute
	stopWithin    = 5 * time.Second
	maxHeaderSize = 32 << 10
)

// Server is the explorer's HTTP side.
type Server struct {
	o      Options
	pages  http.Handler
	api    *api.API
	hub    *live.Hub
	limits *ratelimit.Limits // nil: none

	answers, exports *limit.Limit
}

// New makes a server, which answers once it is served.
func New(o Options) *Server {
	if o.Log == nil {
		o.Log = slog.New(slog.DiscardHandler)
	}
	if o.TrustedProxies == nil {
		o.TrustedProxies = func() []netip.Prefix { return nil }
	}
	o.Limits = o.Limits.withDefaults()
	s := &Server{o: o, answers: limit.New(o.Limits.Concurrent, o.Limits.AddressConcurrent), exports: limit.New(o.Limits.Exports, o.Limits.AddressExports)}
	if o.Limits.Rate > 0 {
		s.limits = ratelimit.NewLimits(o.Limits.Rate, o.Limits.Burst)
	}
	s.hub = live.New(live.Options{
		Queries: o.Queries, MaxStreams: o.Limits.Streams, MaxPerAddress: o.Limits.AddressStreams,
		Address: s.addressOf, Refuse: api.Problem, Log: o.Log,
	})
	s.api = api.New(api.Options{Queries: o.Queries, Proofs: o.Proofs, Events: s.hub, Version: o.Version, Log: o.Log})
	s.pages = web.New(web.Options{Queries: o.Queries, Proofs: o.Proofs, OpenAPI: s.api.OpenAPI(), Log: o.Log})
	return s
}

// Serve answers on a listener, which it closes, until ctx ends. It returns nil then,
// and otherwise why it cannot go on.
func (s *Server) Serve(ctx context.Context, listener net.Listener) error {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	followed := make(chan struct{})
	go func() {
		defer close(followed)
		s.hub.Run(ctx)
	}()
	server := &http.Server{
		Handler: s, ReadHeaderTimeout: headerWithin, ReadTimeout: readWithin, WriteTimeout: writeWithin, IdleTimeout: idleWithin, MaxHeaderBytes: maxHeaderSize,
		ErrorLog:    slog.NewLogLogger(s.o.Log.Handler(), slog.LevelDebug),
		BaseContext: func(net.Listener) context.Context { return ctx },
	}
	ended := make(chan error, 1)
	go func() {
		ended <- server.Serve(netutil.LimitListener(&limitedListener{listener, limit.New(s.o.Limits.Connections, s.o.Limits.AddressConnections), s.o.TrustedProxies}, s.o.Limits.Connections))
	}()
	select {
	case err := <-ended:
		cancel()
		<-followed
		return fmt.Errorf("explorer on %s: %w", listener.Addr(), err)
	case <-ctx.Done():
	}
	<-followed // and with it every stream
	stop, done := context.WithTimeout(context.Background(), stopWithin)
	defer done()
	if err := server.Shutdown(stop); err != nil {
		return errors.Join(ignoreLate(err), server.Close())
	}
	return nil
}

// ignoreLate is nil for a client that did not go away in time.
func ignoreLate(err error) error {
	if errors.Is(err, context.DeadlineExceeded) {
		return nil
	}
	return err
}

// ServeHTTP implements http.Handler.
func (s *Server) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	head := w.Header()
	head.Set("Content-Security-Policy", web.Policy)
	head.Set("X-Content-Type-Options", "nosniff")
	head.Set("Referrer-Policy", "no-referrer")
	head.Set("Cross-Origin-Opener-Policy", "same-origin")
	isAPI := r.URL.Path == api.Prefix || strings.HasPrefix(r.URL.Path, api.Prefix+"/")
	if isAPI && s.crossOrigin(w, r) {
		return
	}
	if wait := s.charge(r); wait > 0 {
		s.refuse(w, isAPI, wait)
		return
	}
	switch {
	case r.URL.Path == eventsPath:
		s.api.ServeHTTP(w, r)
	case isAPI && strings.HasSuffix(r.URL.Path, ".csv"):
		s.export(w, r)
	default:
		s.answer(w, r, isAPI)
	}
}

// answer answers with what is made before any of it is sent. A client that does not
// take it keeps its slot until sendWithin is over, so that no more answers are in
// memory than there are slots; and of one address there are never so many that the
// others have none.
func (s *Server) answer(w http.ResponseWriter, r *http.Request, isAPI bool) {
	ctx, cancel := context.WithTimeout(r.Context(), answerWithin)
	defer cancel()
	release, ok := s.answers.Acquire(ctx, s.addressOf(r))
	if !ok {
		api.Problem(w, http.StatusServiceUnavailable, "there are too many requests at the same time: come again later")
		return
	}
	defer release()
	next := s.pages
	if isAPI {
		next = s.api
	}
	respond(w, r.WithContext(ctx), s.guarded(next))
}

// guarded answers a panic and logs it.
func (s *Server) guarded(next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		defer func() {
			if crash := recover(); crash != nil {
				s.o.Log.Error("explorer: a fault, please report it", "path", r.URL.Path, "err", crash, "stack", string(debug.Stack()))
				api.Problem(w, http.StatusInternalServerError, "this is a fault of the explorer, and has been logged")
			}
		}()
		next.ServeHTTP(w, r)
	})
}

// export answers with a part of the index after another, for as long as it takes.
func (s *Server) export(w http.ResponseWriter, r *http.Request) {
	release, ok := s.exports.TryAcquire(s.addressOf(r))
	if !ok {
		w.Header().Set("Retry-After", "10")
		api.Problem(w, http.StatusTooManyRequests, "there are too many exports at the same time, of this address or in all: wait for one to end")
		return
	}
	defer release()
	s.api.ServeHTTP(w, r)
}

// addressOf is the address that a request counts for.
func (s *Server) addressOf(r *http.Request) string {
	return ratelimit.AddressOf(r, s.o.TrustedProxies()).String()
}

// eventsPath is where the live updates are.
const eventsPath = api.Prefix + "/events"

// crossOrigin lets scripts of any web page read the API, which has no secrets and
// takes no credentials. It is true where that was all that was asked.
func (s *Server) crossOrigin(w http.ResponseWriter, r *http.Request) bool {
	head := w.Header()
	head.Set("Access-Control-Allow-Origin", "*")
	head.Set("Access-Control-Expose-Headers", "ETag, Retry-After, "+api.HeightHeader)
	if r.Method != http.MethodOptions {
		return false
	}
	head.Set("Access-Control-Allow-Methods", "GET, HEAD")
	head.Set("Access-Control-Allow-Headers", "Last-Event-ID, If-None-Match")
	head.Set("Access-Control-Max-Age", "86400")
	w.WriteHeader(http.StatusNoContent)
	return true
}

// charge counts a request for its address; above 0 it is how long until there is
// room for one.
func (s *Server) charge(r *http.Request) time.Duration {
	if s.limits == nil {
		return 0
	}
	return ratelimit.Take(s.limits.Of(ratelimit.AddressOf(r, s.o.TrustedProxies())), time.Now())
}

// refuse answers a request that came too soon.
func (s *Server) refuse(w http.ResponseWriter, isAPI bool, wait time.Duration) {
	w.Header().Set("Retry-After", strconv.Itoa(int((wait+time.Second-1)/time.Second)))
	const says = "there were too many requests from this address: wait a moment"
	if isAPI {
		api.Problem(w, http.StatusTooManyRequests, says)
		return
	}
	w.Header().Set("Cache-Control", "no-store")
	http.Error(w, says, http.StatusTooManyRequests)
}
