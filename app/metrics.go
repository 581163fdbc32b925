package app

import (
	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/promauto"

	"github.com/tallystick/tallystick/ledger"
)

// metrics contains the application's Prometheus metrics. Without a registerer, they are
// still updated but are not exported.
type metrics struct {
	admissions *prometheus.CounterVec // by ledger code name
	rechecks   *prometheus.CounterVec // by ledger code name
	recovered  prometheus.Counter
	admitted   prometheus.Counter     // the child of admissions for accepted transactions
	dropped    *prometheus.CounterVec // by the reason why the transaction is no longer includable
	refused    *prometheus.CounterVec // by the limit that was exceeded
	paced      prometheus.Counter
	rejected   prometheus.Counter
	executions *prometheus.CounterVec // by kind: joined, dropped or late
	results    *prometheus.CounterVec // by ledger code name
	seconds    *prometheus.HistogramVec
}

// blockBuckets covers the durations of block processing steps: 0.5 ms to about 8 s.
var blockBuckets = prometheus.ExponentialBuckets(0.0005, 2, 15)

func newMetrics(r prometheus.Registerer, a *Application) *metrics {
	f := promauto.With(r)
	name := func(n string) string { return "tallystick_app_" + n }
	counter := func(n, help string) prometheus.CounterOpts { return prometheus.CounterOpts{Name: name(n), Help: help} }
	gauge := func(n, help string, value func() float64) {
		f.NewGaugeFunc(prometheus.GaugeOpts{Name: name(n), Help: help}, value)
	}
	gauge("pending_transactions", "Pending transactions in this node's mempool.", func() float64 { return float64(a.pending.len()) })
	gauge("pending_bytes", "Estimated memory of pending transactions: 4 times their size, plus 1,280 bytes each.",
		func() float64 { return float64(a.pending.size()) })
	gauge("pending_largest_member",
		"Pending transactions of the member that has the most. Accounts without a member count as one member.",
		func() float64 { return float64(a.pending.largest()) })
	gauge("pace_bytes", "Weight limit of a paced block (see mempool.pace). A payment weighs about 256 bytes.",
		func() float64 { return float64(a.pacer.estimates().limit) })
	gauge("usual_wait_seconds", "Smoothed time from a transaction's admission to its commit, under normal load.",
		func() float64 { return a.pacer.estimates().usual.Seconds() })
	gauge("signer_cache_bytes", "Estimated memory of the cache of decoded transactions and their signers.", func() float64 { return float64(a.cache.bytes()) })
	gauge("height", "Height of the last committed block.", func() float64 { return float64(a.latest.Load().height) })
	admissions := f.NewCounterVec(counter("admissions_total", "Transactions submitted to this node's mempool, by result code."), []string{"code"})
	return &metrics{
		admissions: admissions, admitted: admissions.WithLabelValues(ledger.Applied.String()),
		rechecks: f.NewCounterVec(
			counter("rechecks_total",
				"Pending transactions revalidated after a block changed state that they depend on, by result code."),
			[]string{"code"}),
		recovered: f.NewCounter(counter("recovered_signatures_total", "Signatures whose signers were recovered. Each takes about 30 to 120 microseconds.")),
		dropped: f.NewCounterVec(
			counter("pending_dropped_total",
				"Pending transactions dropped because they can no longer be included in a block, by reason."),
			[]string{"reason"}),
		refused: f.NewCounterVec(
			counter("pending_refused_total",
				"Transactions rejected because of an account quota, a member quota or a full mempool."),
			[]string{"bound"}),
		paced: f.NewCounter(counter("paced_proposals_total",
			"Blocks proposed by this node that were kept small "+
				"to protect members with little traffic (see mempool.pace).")),
		rejected: f.NewCounter(counter("proposals_rejected_total", "Proposed blocks that this node voted against.")),
		executions: f.NewCounterVec(
			counter("executions_total",
				"Block executions, by kind: joined (started during voting and used), "+
					"dropped (started but discarded) or late (started after the decision)."),
			[]string{"kind"}),
		results: f.NewCounterVec(counter("results_total", "Results of transactions in committed blocks, by code."), []string{"code"}),
		seconds: f.NewHistogramVec(prometheus.HistogramOpts{
			Name: name("step_seconds"), Help: "Duration of each step of block processing.", Buckets: blockBuckets,
		}, []string{"step"}),
	}
}
