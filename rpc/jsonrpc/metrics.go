package jsonrpc

import (
	"fmt"
	"strconv"
	"time"

	"github.com/prometheus/client_golang/prometheus"
)

// metrics holds the server's counters. Labels have low cardinality: the method
// is one from the table, or "invalid" for a call that never reached a handler.
type metrics struct {
	calls   *prometheus.CounterVec
	errors  *prometheus.CounterVec
	seconds *prometheus.HistogramVec
	notices *prometheus.CounterVec
	ended   *prometheus.CounterVec
}

func newMetrics(r prometheus.Registerer, s *Server) (*metrics, error) {
	const namespace, subsystem = "tallystick", "rpc"
	gauge := func(name, help string, g Semaphore) prometheus.Collector {
		return prometheus.NewGaugeFunc(prometheus.GaugeOpts{Namespace: namespace, Subsystem: subsystem, Name: name, Help: help},
			func() float64 { return float64(g.InUse()) })
	}
	counter := func(name, help string, labels ...string) *prometheus.CounterVec {
		return prometheus.NewCounterVec(prometheus.CounterOpts{Namespace: namespace, Subsystem: subsystem, Name: name, Help: help}, labels)
	}
	m := &metrics{
		calls:  counter("calls_total", "Calls answered, by method.", "method"),
		errors: counter("errors_total", "Calls answered with an error, by method, code and name.", "method", "code", "name"),
		seconds: prometheus.NewHistogramVec(prometheus.HistogramOpts{
			Namespace: namespace, Subsystem: subsystem, Name: "call_seconds",
			Help:    "Time to answer a call by method, including waits for receipts.",
			Buckets: []float64{.0001, .0005, .001, .005, .01, .025, .05, .1, .25, .5, 1, 2.5, 5, 10, 30},
		}, []string{"method"}),
		notices: counter("notices_total", "Notifications sent, by kind of subscription.", "kind"),
		ended: counter("subscriptions_ended_total", "Ended subscriptions, by reason: lagging, blocked (the client stopped reading), "+
			"closed (by the client), or an error name.", "why"),
	}
	if r == nil {
		return m, nil
	}
	for _, c := range []prometheus.Collector{
		m.calls, m.errors, m.seconds, m.notices, m.ended,
		gauge("subscriptions", "Active WebSocket subscriptions.", s.Subscriptions),
		gauge("waiting_calls", "Calls that are waiting for a receipt.", s.WaitingCalls),
		gauge("running_calls", "Calls in progress, excluding those waiting for a receipt.", s.RunningCalls),
		gauge("websockets", "Open WebSockets.", s.WebSockets),
	} {
		if err := r.Register(c); err != nil {
			return nil, fmt.Errorf("rpc: register metrics: %w", err)
		}
	}
	return m, nil
}

func (m *metrics) observe(method string, took time.Duration, e *Error) {
	m.calls.WithLabelValues(method).Inc()
	m.seconds.WithLabelValues(method).Observe(took.Seconds())
	if e != nil {
		m.errors.WithLabelValues(method, strconv.Itoa(e.Code), e.Data.Name).Inc()
	}
}
