package ratelimit

import (
	"cmp"
	"context"
	"crypto/tls"
	"log/slog"
	"net"
	"net/http"
	"time"
)

// The defaults of every server.
const (
	// HeaderTimeout is how long a client has for its TLS handshake, and for a request's headers.
	HeaderTimeout = 10 * time.Second

	readTimeout        = time.Minute      // for a whole request
	writeTimeout       = 90 * time.Second // from the end of the headers; a handler that streams must extend it
	idleTimeout        = 2 * time.Minute
	requestHeaderBytes = 32 << 10
	requestHeaders     = 100 // each takes about 100 bytes of memory, however short it is
	serverConnections  = 64  // enough for a scraper and a few operators
)

// ServerOptions adjust a Server's limits. A zero field uses the default.
type ServerOptions struct {
	// Connections limits open connections. A client's key is unknown until its connection is accepted, so a full server
	// does not wait for idle clients to leave: it evicts the least recently used connection that no request has pinned.
	Connections int
	// Headroom accepts a few more connections while all others are pinned, so that their clients get an answer. The
	// handler must close such a connection after one request; see InHeadroom.
	Headroom bool
	// HeaderBytes limits the headers of one request. Those of all requests together have a fixed limit.
	HeaderBytes                int
	HeaderTimeout, IdleTimeout time.Duration
	// HandlerDeadlines means that the handler sets the deadlines for reading a body and for writing a response.
	HandlerDeadlines bool

	TLS     *tls.Config     // nil for plain HTTP
	Context context.Context // the parent of the requests' contexts; optional
	Log     *slog.Logger    // receives clients' protocol errors at the debug level; optional
}

// Server is an HTTP server that bounds the connections, memory and time that clients can take before they are authenticated.
type Server struct {
	*http.Server
	o ServerOptions
}

// NewServer returns a server for a handler. The product creates all its HTTP servers here.
func NewServer(handler http.Handler, o ServerOptions) *Server {
	s := &http.Server{
		Handler:             handler,
		ReadHeaderTimeout:   cmp.Or(o.HeaderTimeout, HeaderTimeout),
		IdleTimeout:         cmp.Or(o.IdleTimeout, idleTimeout),
		MaxHeaderBytes:      cmp.Or(o.HeaderBytes, requestHeaderBytes),
		MaxHeaderValueCount: requestHeaders,
		ConnContext:         connContext,
		ConnState:           connState,
	}
	if !o.HandlerDeadlines {
		s.ReadTimeout, s.WriteTimeout = readTimeout, writeTimeout
	}
	if o.Context != nil {
		s.BaseContext = func(net.Listener) context.Context { return o.Context }
	}
	if o.Log != nil {
		s.ErrorLog = slog.NewLogLogger(o.Log.Handler(), slog.LevelDebug)
	}
	return &Server{s, o}
}

// Serve is like http.Server.Serve, within the server's limits.
func (s *Server) Serve(inner net.Listener) error {
	var l net.Listener = newListener(inner, cmp.Or(s.o.Connections, serverConnections), s.o.Headroom)
	if s.o.TLS != nil {
		l = tls.NewListener(l, s.o.TLS)
	}
	return s.Server.Serve(l)
}
