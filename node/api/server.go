// Package api runs a node's HTTP listeners: JSON-RPC for clients, and metrics and health checks for
// operators. It reads the API keys and the TLS certificate, and reloads them.
//
// The subpackages serve clients from the node's data: backend answers JSON-RPC queries, explorerhost
// embeds the explorer, and webhook delivers events.
package api

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"net/http"
	"net/netip"
	"sync"
	"sync/atomic"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/tallystick/tallystick/config"
	"github.com/tallystick/tallystick/internal/awake"
	"github.com/tallystick/tallystick/node/setup/nodehome"
	"github.com/tallystick/tallystick/rpc"
	"github.com/tallystick/tallystick/rpc/accesslog"
	"github.com/tallystick/tallystick/rpc/budget"
	"github.com/tallystick/tallystick/rpc/jsonrpc"
	"github.com/tallystick/tallystick/rpc/ratelimit"
)

// drainTimeout is how long clients have to read their responses when the node stops.
const drainTimeout = 2500 * time.Millisecond

// Options configure a Server.
type Options struct {
	Config     config.Config
	Home       nodehome.Dir
	Version    string
	LocalPages bool // also accept requests from pages served on the client's own machine
	Reload     Reload
	SetPeers   func([]string) // applies a reloaded p2p.peers
	Registry   *prometheus.Registry
	Log        *slog.Logger
}

// Server is a node's JSON-RPC server and metrics server.
type Server struct {
	o              Options
	RPC            *rpc.Server    // nil before SetBackend
	AccessLog      *accesslog.Log // nil if it is turned off; the caller must close it once no server uses it
	Memory         *budget.Budget // of the answers of JSON-RPC and the explorer; nil before SetBackend
	calls, metrics endpoint
	certificate    atomic.Pointer[tls.Certificate] // nil for plain HTTP
	reloadFailed   prometheus.Gauge
	reloaded       chan config.Config // see Reloaded

	mu      sync.Mutex     // serialises reloads, and guards the fields below
	current config.Config  // the last configuration that was loaded
	access  jsonrpc.Access // in effect
}

// endpoint is one listening address. Both fields are nil if it is not configured.
type endpoint struct {
	listener net.Listener
	http     *ratelimit.Server
}

// New reads the API keys and the TLS certificate. It opens no port.
func New(o Options) (*Server, error) {
	if err := o.Config.CheckPaths(string(o.Home)); err != nil {
		return nil, err
	}
	access, certificate, err := readFiles(o.Config, o.Home, o.Log)
	if err != nil {
		return nil, err
	}
	access.LocalPages = o.LocalPages
	s := &Server{o: o, current: o.Config, access: access, reloaded: make(chan config.Config, 1)}
	s.reportUnsafeSettings()
	s.openAccessLog()
	s.certificate.Store(certificate)
	if count, names := KeysWithDefaults(o.Config.RPC, o.Home); count > 0 {
		o.Log.Info("some bound API keys have a customer's default operations or limits; see docs/reference/bound-keys.md#defaults",
			"count", count, "keys", names)
	}
	if limit := ratelimit.Connections(o.Config.RPC.MaxConnections); limit < o.Config.RPC.MaxConnections {
		o.Log.Warn("the open file limit is low, so JSON-RPC accepts fewer connections than rpc.max_connections; "+
			"raise it to 65536 (LimitNOFILE in systemd, or ulimit -n)", "connections", limit)
	}
	s.reloadFailed = prometheus.NewGauge(prometheus.GaugeOpts{
		Name: "tallystick_node_reload_failed", Help: "1 if the last configuration reload was rejected, or rpc.keys_file is invalid.",
	})
	o.Registry.MustRegister(s.reloadFailed, prometheus.NewGaugeFunc(prometheus.GaugeOpts{
		Name: "tallystick_node_tls_certificate_expiry_seconds", Help: "Expiry of the TLS certificate, in Unix seconds; 0 without TLS.",
	}, s.certificateExpiry))
	return s, nil
}

// SetBackend creates the JSON-RPC server. It must be called before Listen, with the data directory locked.
func (s *Server) SetBackend(b rpc.Backend) (err error) {
	c := s.o.Config.RPC
	keys := KeySetting{s.o.Home, "rpc", c.KeysFile}
	keys.ReportLost(s.o.Log)
	s.access.KeysRequired = keys.Remember(s.o.Log)
	s.Memory = budget.New(budget.DefaultBytes)
	s.RPC, err = rpc.NewServer(b, jsonrpc.Options{
		Access: s.access, MaxBodyBytes: c.MaxBodyBytes, MaxBatch: c.MaxBatch, MaxWaiting: c.MaxWaiting, MaxConcurrent: c.MaxConcurrent,
		MaxConnections: ratelimit.Connections(c.MaxConnections), MaxSubscriptions: c.MaxSubscriptions, MaxConnectionSubscriptions: c.MaxConnectionSubscriptions,
		WaitTimeout: c.WaitTimeout, ReadTimeout: c.ReadTimeout, Memory: s.Memory,
		Logger: s.o.Log.With("module", "rpc"), AccessLog: s.AccessLog, Metrics: s.o.Registry, Version: s.o.Version,
	})
	return err
}

// Listen opens the configured ports, except one that an unsafe setting closes.
func (s *Server) Listen() error {
	c := s.o.Config
	if c.Closed(string(s.o.Home), config.ServiceRPC) {
		c.RPC.Listen = ""
	}
	if err := s.calls.listen("rpc.listen", c.RPC.Listen); err != nil {
		return err
	}
	return s.metrics.listen("metrics.listen", c.Metrics.Listen)
}

func (e *endpoint) listen(setting, address string) (err error) {
	if address != "" {
		e.listener, err = Listen(setting, address)
	}
	return err
}

// Listen opens a TCP port. Its error names the setting that the address came from.
func Listen(setting, address string) (net.Listener, error) {
	l, err := net.Listen("tcp", address)
	if err != nil {
		return nil, fmt.Errorf("%s = %s: %w: stop the process that uses this address, or choose another", setting, address, err)
	}
	return l, nil
}

// Serve handles requests in the background. The handler passed as `operator` serves the metrics port. The
// `fail` function is called if a server ends before Shutdown.
func (s *Server) Serve(operator http.Handler, fail func(error)) {
	serve := func(e *endpoint, name string, handler http.Handler, o ratelimit.ServerOptions) {
		if e.listener == nil {
			return
		}
		o.IdleTimeout, o.Log = s.o.Config.RPC.IdleTimeout, s.o.Log
		e.http = ratelimit.NewServer(handler, o)
		go func() {
			if err := e.http.Serve(e.listener); !errors.Is(err, http.ErrServerClosed) {
				fail(fmt.Errorf("%s server on %s: %w", name, e.address(), err))
			}
		}()
	}
	calls := ratelimit.ServerOptions{
		Connections: ratelimit.Connections(s.o.Config.RPC.MaxConnections), Headroom: true,
		HeaderBytes: http.DefaultMaxHeaderBytes, HandlerDeadlines: true,
	}
	if s.certificate.Load() != nil {
		calls.TLS = s.tlsConfig()
	}
	serve(&s.calls, "JSON-RPC", s.RPC, calls)
	serve(&s.metrics, "metrics", operator, ratelimit.ServerOptions{})
}

// Shutdown answers the calls that are waiting for a block or receipt, lets running calls finish and closes
// the ports. It disconnects clients that are still connected after drainTimeout.
func (s *Server) Shutdown(ctx context.Context) (err error) {
	ctx, cancel := awake.WithTimeout(ctx, drainTimeout)
	defer cancel()
	if s.calls.http != nil {
		err = s.RPC.Shutdown(ctx)
	}
	for _, e := range []endpoint{s.calls, s.metrics} {
		if e.http == nil && e.listener != nil {
			e.listener.Close()
		} else if e.http != nil && e.http.Shutdown(ctx) != nil {
			err = errors.Join(err, e.http.Close())
		}
	}
	if errors.Is(err, context.DeadlineExceeded) {
		return nil
	}
	return err
}

// RPCAddress returns the host:port of JSON-RPC, or "" if it is not listening.
func (s *Server) RPCAddress() string { return s.calls.address() }

// MetricsAddress returns the host:port of metrics and health checks, or "" if it is not listening.
func (s *Server) MetricsAddress() string { return s.metrics.address() }

func (e *endpoint) address() string {
	if e.listener == nil {
		return ""
	}
	return e.listener.Addr().String()
}

// LocalURL returns the URL at which a valid listen address is reached from the same machine.
func LocalURL(scheme, listen string) string {
	host, port, _ := net.SplitHostPort(listen)
	if ip, err := netip.ParseAddr(host); err == nil && ip.IsUnspecified() {
		host = "127.0.0.1"
	}
	return scheme + "://" + net.JoinHostPort(host, port)
}
