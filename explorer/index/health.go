package index

import (
	"errors"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/promauto"

	"github.com/tallystick/tallystick/explorer"
	"github.com/tallystick/tallystick/explorer/store"
	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/rpc/wire"
)

// metrics are the index's Prometheus metrics.
type metrics struct {
	height, lag, differences prometheus.Gauge
	blocks, txs, errors      prometheus.Counter
	compared, found          prometheus.Counter
	commit                   prometheus.Histogram
}

func newMetrics(r prometheus.Registerer) *metrics {
	const space = "tally_explorer"
	factory := promauto.With(r) // registers the metrics unless r is nil
	gauge := func(name, help string) prometheus.Gauge {
		return factory.NewGauge(prometheus.GaugeOpts{Namespace: space, Name: name, Help: help})
	}
	counter := func(name, help string) prometheus.Counter {
		return factory.NewCounter(prometheus.CounterOpts{Namespace: space, Name: name, Help: help})
	}
	return &metrics{
		height:      gauge("height", "The last block in the explorer's index."),
		lag:         gauge("lag_blocks", "Number of blocks by which the explorer's index lags its node."),
		differences: gauge("differences", "Number of records that currently differ from the node's proven state. Alert if above 0."),
		blocks:      counter("blocks_total", "Blocks indexed."),
		txs:         counter("transactions_total", "Transactions indexed."),
		errors:      counter("errors_total", "Number of times indexing restarted after an error."),
		compared:    counter("compared_total", "Records compared with proofs of the node's state."),
		found:       counter("differences_total", "Differences found."),
		commit: factory.NewHistogram(prometheus.HistogramOpts{
			Namespace: space, Name: "commit_seconds", Help: "Duration of one database transaction.", Buckets: prometheus.ExponentialBuckets(0.001, 4, 8),
		}),
	}
}

func (m *metrics) committed(height, head ledger.Height, blocks, txs int, took time.Duration) {
	m.height.Set(float64(height))
	m.lag.Set(max(0, float64(head)-float64(height)))
	m.blocks.Add(float64(blocks))
	m.txs.Add(float64(txs))
	m.commit.Observe(took.Seconds())
}

// errInconsistent means that a block's events contradict the indexed data.
var errInconsistent = errors.New("the events do not add up")

// problem is an error with a summary that is safe to show publicly.
type problem struct {
	summary string
	error
}

func (p *problem) Unwrap() error { return p.error }

// sourceError marks an error as a failure to reach the source, unless it already has a summary.
func sourceError(err error) error {
	if _, ok := errors.AsType[*problem](err); ok {
		return err
	}
	return &problem{"no node is responding", err}
}

// Problem returns a public summary of Err, without addresses, paths or internal state. It returns
// "" if there is no error.
func (x *Index) Problem() string {
	err := x.Err()
	if err == nil {
		return ""
	}
	for cause, summary := range map[error]string{
		ErrOtherNetwork:     "its database belongs to another network",
		explorer.ErrPruned:  "its node has pruned the next block, so it needs an archive that contains the block",
		explorer.ErrArchive: "the archive that has the next block cannot be read",
		store.ErrBusy:       "another process is writing to its database",
		store.ErrReadOnly:   "its database is read-only",
		errInconsistent:     "the next block is inconsistent with the previous blocks",

		explorer.ErrInvalidResponse: "its node sent an invalid response",
		wire.ErrUnknownEvent:        "the next block has an event type that this release does not know, so the explorer must be upgraded",
	} {
		if errors.Is(err, cause) {
			return summary
		}
	}
	if p, ok := errors.AsType[*problem](err); ok {
		return p.summary
	}
	return "the next block could not be written"
}
