package jsonrpc

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"net/http"
	"runtime"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/gorilla/websocket"
	"github.com/prometheus/client_golang/prometheus"

	"github.com/tallystick/tallystick/rpc/accesslog"
	"github.com/tallystick/tallystick/rpc/apikey"
	"github.com/tallystick/tallystick/rpc/budget"
)

// Options holds the server's limits and dependencies. A zero field selects the
// default, which is given last in its comment.
type Options struct {
	MaxBodyBytes   int // size of an HTTP body or a WebSocket message; 5 MiB
	MaxBatch       int // calls in one batch; 1000
	MaxWaiting     int // concurrent calls that wait for a receipt; 4096
	MaxConcurrent  int // other concurrent calls; 1024
	MaxConnections int // open WebSockets (the listener limits plain HTTP); 4096

	MaxSubscriptions           int // in total; 10,000
	MaxConnectionSubscriptions int // per WebSocket; 1024

	WaitTimeout time.Duration // the longest wait, at which timeoutMs is capped; 30 s
	ReadTimeout time.Duration // for the body of one HTTP request; 30 s

	// Access holds the initial access rules; SetAccess replaces them.
	Access Access
	// AccessLog records the calls while keys are required. It is optional.
	AccessLog *accesslog.Log

	Timeouts Timeouts

	// Memory bounds the memory of all answers. An explorer in the same process shares it; nil: budget.DefaultBytes.
	Memory *budget.Budget

	Now     func() time.Time      // the clock for rate limits and the expiry of keys and filters; nil: time.Now
	Logger  *slog.Logger          // nil: slog.Default
	Metrics prometheus.Registerer // nil: metrics are collected but not registered
	Version string                // the node's version, shown in the OpenRPC document; "dev"
}

// Limits that are not configurable.
const (
	MaxBatchWaits    = 4        // waiting calls in one batch
	MaxBatchResponse = 32 << 20 // bytes of all results of one batch
	searchesPerCPU   = 4        // concurrent history searches per processor
	DrainFactor      = 8        // an oversized message is drained up to this multiple of the limit
)

func (o Options) withDefaults() (Options, error) {
	for _, limit := range []struct {
		name     string
		value    *int
		fallback int
	}{
		{"MaxBodyBytes", &o.MaxBodyBytes, 5 << 20}, {"MaxBatch", &o.MaxBatch, 1000},
		{"MaxWaiting", &o.MaxWaiting, 4096}, {"MaxConcurrent", &o.MaxConcurrent, 1024},
		{"MaxConnections", &o.MaxConnections, 4096},
		{"MaxSubscriptions", &o.MaxSubscriptions, 10_000},
		{"MaxConnectionSubscriptions", &o.MaxConnectionSubscriptions, 1024},
	} {
		if *limit.value < 0 {
			return o, fmt.Errorf("rpc: %s %d: must be above 0, or 0 for the default of %d", limit.name, *limit.value, limit.fallback)
		}
		*limit.value = cmp.Or(*limit.value, limit.fallback)
	}
	if o.WaitTimeout < 0 || o.ReadTimeout < 0 {
		return o, errors.New("rpc: WaitTimeout and ReadTimeout must not be negative")
	}
	o.WaitTimeout, o.ReadTimeout = cmp.Or(o.WaitTimeout, 30*time.Second), cmp.Or(o.ReadTimeout, 30*time.Second)
	o.Timeouts = o.Timeouts.withDefaults()
	o.Logger, o.Version = cmp.Or(o.Logger, slog.Default()), cmp.Or(o.Version, "dev")
	if o.Memory == nil {
		o.Memory = budget.New(budget.DefaultBytes)
	}
	if o.Now == nil {
		o.Now = time.Now
	}
	return o, nil
}

// Timeouts holds the server's timeouts and intervals. A zero field selects the
// default, which is given last in its comment.
type Timeouts struct {
	Queue   time.Duration // waiting for a concurrency slot; 2 s
	Memory  time.Duration // waiting for memory; budget.Patience
	Write   time.Duration // writing one response; 30 s
	Ping    time.Duration // between two pings of a WebSocket; 30 s
	Silence time.Duration // how long a peer can be silent before it counts as disconnected; 75 s
	Goodbye time.Duration // writing a WebSocket's close message; 1 s
	Notice  time.Duration // writing one notification; 10 s
	Rest    time.Duration // pause after a round of notifications, per active subscription (see Subscriber.Pause); 600 µs
}

func (t Timeouts) withDefaults() Timeouts {
	return Timeouts{
		Queue: cmp.Or(t.Queue, 2*time.Second), Memory: cmp.Or(t.Memory, budget.Patience), Write: cmp.Or(t.Write, 30*time.Second),
		Ping: cmp.Or(t.Ping, 30*time.Second), Silence: cmp.Or(t.Silence, 75*time.Second), Goodbye: cmp.Or(t.Goodbye, time.Second),
		Notice: cmp.Or(t.Notice, 10*time.Second), Rest: cmp.Or(t.Rest, 600*time.Microsecond),
	}
}

// Server serves JSON-RPC over HTTP POST and WebSocket on "/", and on "/key/…"
// for clients that send their key in the path. It is safe for concurrent use.
// The enclosing http.Server should have a ReadHeaderTimeout but no
// WriteTimeout, because calls can wait and responses have their own deadline.
type Server struct {
	// Concurrency limits. Their current usage can be read at any time.
	WaitingCalls  Semaphore // calls that wait for a receipt
	RunningCalls  Semaphore // other calls
	Searches      Semaphore // calls that may read thousands of blocks or receipts
	Streams       Semaphore // streams that are encoding a piece
	WebSockets    Semaphore // open WebSockets
	Admissions    Semaphore // transactions that are being admitted
	Subscriptions Semaphore
	requests      Semaphore // HTTP requests, from their headers to their response

	// The keys' shares of those limits.
	connectionQuota, requestQuota, waitingQuota, runningQuota, searchQuota, subscriptionQuota *apikey.Quota
	receivedQuota                                                                             *apikey.Quota

	options       Options
	methods       map[string]*Method
	metrics       *metrics
	access        atomic.Pointer[access]
	accessVersion atomic.Uint64 // counts the calls of SetAccess
	upgrader      websocket.Upgrader

	received atomic.Int64  // bytes of requests in progress, except small ones
	admitted atomic.Uint64 // counts admissions; see admissionsPerYield

	stopping context.Context // ends when Shutdown begins
	stop     context.CancelFunc
	workers  workers // run the calls of WebSockets
	calls    tracker // calls that are running
	opened   tracker // WebSockets that are open

	mu    sync.Mutex // guards conns
	conns map[*webSocket]bool
}

// NewServer creates a server, which serves the methods passed to Handle. It
// returns an error if an option is out of range or the metrics cannot be
// registered.
func NewServer(o Options) (*Server, error) {
	o, err := o.withDefaults()
	if err != nil {
		return nil, err
	}
	s := &Server{
		options: o, workers: newWorkers(), conns: map[*webSocket]bool{},
		upgrader:      websocket.Upgrader{CheckOrigin: func(*http.Request) bool { return true }}, // ServeHTTP has checked the origin
		WaitingCalls:  NewSemaphore(o.MaxWaiting),
		RunningCalls:  NewSemaphore(o.MaxConcurrent),
		Searches:      NewSemaphore(min(searchesPerCPU*runtime.GOMAXPROCS(0), o.MaxConcurrent)),
		Streams:       NewSemaphore(runtime.GOMAXPROCS(0)),
		requests:      NewSemaphore(o.MaxWaiting + 4*o.MaxConcurrent),
		WebSockets:    NewSemaphore(o.MaxConnections),
		Admissions:    NewSemaphore(admissionSlots(runtime.GOMAXPROCS(0))),
		Subscriptions: NewSemaphore(o.MaxSubscriptions),
	}
	s.connectionQuota = apikey.NewQuota("connections", o.MaxConnections)
	s.requestQuota = apikey.NewQuota("HTTP requests", cap(s.requests.slots))
	s.waitingQuota = apikey.NewQuota("waiting calls", o.MaxWaiting)
	s.runningQuota = apikey.NewQuota("concurrent calls", (1+queueFactor)*o.MaxConcurrent)
	s.searchQuota = apikey.NewQuota("history searches", (1+queueFactor)*cap(s.Searches.slots))
	s.subscriptionQuota = apikey.NewQuota("subscriptions", o.MaxSubscriptions)
	s.receivedQuota = apikey.NewQuota("bytes of requests in progress", receivedShares*receivedShare(o))
	s.stopping, s.stop = context.WithCancel(context.Background())
	s.SetAccess(o.Access)
	s.metrics, err = newMetrics(o.Metrics, s)
	return s, err
}

// Handle sets the methods to serve. Call it once, before the first request.
func (s *Server) Handle(methods []*Method) { s.methods = MethodIndex(methods) }

// Methods returns the methods that the server serves, sorted by name and without aliases.
func (s *Server) Methods() []*Method {
	var methods []*Method
	for _, name := range slices.Sorted(maps.Keys(s.methods)) {
		if m := s.methods[name]; m != nil && m.Name == name {
			methods = append(methods, m)
		}
	}
	return methods
}

// Options returns the server's options, with defaults applied.
func (s *Server) Options() Options { return s.options }

// Stopping returns a context that ends when Shutdown begins.
func (s *Server) Stopping() context.Context { return s.stopping }

// Shutdown stops the server: new and waiting calls get the error
// "shuttingDown", running calls finish, and WebSockets are closed. If ctx ends
// first, Shutdown drops the remaining connections and returns ctx's error. Call
// it before the http.Server's Shutdown.
func (s *Server) Shutdown(ctx context.Context) error {
	s.stop()
	idle := s.calls.close()
	closed := s.opened.close()
	for _, c := range s.connections() {
		c.finish()
	}
	var err error
	for _, done := range []<-chan struct{}{idle, closed} {
		select {
		case <-done:
		case <-ctx.Done():
			err = fmt.Errorf("rpc: shutdown: %w", ctx.Err())
		}
	}
	for _, c := range s.connections() {
		c.cut()
	}
	return err
}

func (s *Server) connections() []*webSocket {
	s.mu.Lock()
	defer s.mu.Unlock()
	return slices.Collect(maps.Keys(s.conns))
}
