package main

import (
	"context"
	"errors"
	"fmt"
	"math"
	"net"
	"net/http"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/promhttp"

	"github.com/tallystick/tallystick/explorer/query"
	"github.com/tallystick/tallystick/rpc/ratelimit"
)

const (
	// scrapeTimeout is below Prometheus's default of 10 s, so that a stalled database does not fail the whole scrape.
	scrapeTimeout = 5 * time.Second
	// maxScrapes limits concurrent requests for metrics, each of which queries the database.
	maxScrapes = 4
)

// serveExplorerMetrics serves a standalone explorer's metrics until ctx ends.
func serveExplorerMetrics(ctx context.Context, listener net.Listener, registry *prometheus.Registry, index *query.Reader) error {
	registry.MustRegister(prometheus.NewGaugeFunc(prometheus.GaugeOpts{
		Name: "tally_explorer_block_age_seconds",
		Help: "The age of the last block in a standalone explorer's index; +Inf if the index is empty or unreadable.",
	}, func() float64 { return lastBlockAge(ctx, index) }))
	mux := http.NewServeMux()
	mux.Handle("GET /metrics", promhttp.HandlerFor(registry, promhttp.HandlerOpts{MaxRequestsInFlight: maxScrapes}))
	server := ratelimit.NewServer(mux, ratelimit.ServerOptions{})
	defer context.AfterFunc(ctx, func() { server.Close() })()
	if err := server.Serve(listener); !errors.Is(err, http.ErrServerClosed) {
		return fmt.Errorf("serve metrics: %w", err)
	}
	return nil
}

// lastBlockAge returns the age of the last indexed block in seconds. Unlike the lag in blocks, it also grows while the
// explorer's node is unreachable or stalled. An unknown age is infinite, so that it raises the alert.
func lastBlockAge(ctx context.Context, index *query.Reader) float64 {
	ctx, cancel := context.WithTimeout(ctx, scrapeTimeout)
	defer cancel()
	status, err := index.Status(ctx)
	if err != nil || status.BlockTime == 0 {
		return math.Inf(1)
	}
	return time.Since(time.Unix(int64(status.BlockTime), 0)).Seconds()
}
