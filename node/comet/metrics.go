package comet

import (
	"sync"
	"sync/atomic"

	"github.com/cometbft/cometbft/blocksync"
	cometconfig "github.com/cometbft/cometbft/config"
	"github.com/cometbft/cometbft/consensus"
	"github.com/cometbft/cometbft/mempool"
	cometnode "github.com/cometbft/cometbft/node"
	"github.com/cometbft/cometbft/p2p"
	"github.com/cometbft/cometbft/proxy"
	sm "github.com/cometbft/cometbft/state"
	cometsync "github.com/cometbft/cometbft/statesync"
	"github.com/go-kit/kit/metrics"
	"github.com/prometheus/client_golang/prometheus"
)

// globalRegistry guards Prometheus's global variables while metricsIn replaces them.
var globalRegistry sync.Mutex

// metricsIn makes CometBFT register its metrics in r. CometBFT only uses the global registry, in which two
// nodes in one process would collide, so r temporarily replaces that registry.
func (e *Engine) metricsIn(r *prometheus.Registry) cometnode.MetricsProvider {
	provide := cometnode.DefaultMetricsProvider(&cometconfig.InstrumentationConfig{Prometheus: true, Namespace: "cometbft"})
	return func(chainID string) (*consensus.Metrics, *p2p.Metrics, *mempool.Metrics, *sm.Metrics,
		*proxy.Metrics, *blocksync.Metrics, *cometsync.Metrics) {
		globalRegistry.Lock()
		defer globalRegistry.Unlock()
		registerer, gatherer := prometheus.DefaultRegisterer, prometheus.DefaultGatherer
		prometheus.DefaultRegisterer, prometheus.DefaultGatherer = r, r
		defer func() { prometheus.DefaultRegisterer, prometheus.DefaultGatherer = registerer, gatherer }()
		cs, peers, pool, st, app, blocks, snapshots := provide(chainID)
		e.counters, e.metrics = newByteCounters(peers), sharedMetrics{cs, st, blocks}
		return cs, peers, pool, st, app, blocks, snapshots
	}
}

// sharedMetrics are CometBFT's metrics that our block sync and proposals also update.
type sharedMetrics struct {
	consensus *consensus.Metrics
	state     *sm.Metrics
	blocks    *blocksync.Metrics
}

// FlushMetrics updates the traffic counters. Call it before each scrape.
func (e *Engine) FlushMetrics() { e.counters.flush() }

// byteCounters buffers the four CometBFT counters that every peer message updates. Prometheus looks
// a counter up by its labels on each update, which cost a tenth of an idle validator's CPU time.
type byteCounters []*byteCounter

// newByteCounters replaces the counters in m.
func newByteCounters(m *p2p.Metrics) (all byteCounters) {
	for _, counter := range []*metrics.Counter{
		&m.PeerReceiveBytesTotal, &m.PeerSendBytesTotal, &m.MessageReceiveBytesTotal, &m.MessageSendBytesTotal,
	} {
		c := &byteCounter{Counter: *counter}
		all, *counter = append(all, c), c
	}
	return all
}

// flush adds the buffered sums to CometBFT's counters.
func (all byteCounters) flush() {
	for _, c := range all {
		c.sums.Range(func(_, s any) bool {
			s.(*byteSum).flush()
			return true
		})
	}
}

// byteCounter buffers one CometBFT counter. It is updated only through its With method, which takes the labels.
type byteCounter struct {
	metrics.Counter
	sums sync.Map // label names and values ([4]string) to *byteSum
}

// With implements metrics.Counter.
func (c *byteCounter) With(labels ...string) metrics.Counter {
	var key [4]string
	if len(labels) > len(key) {
		return c.Counter.With(labels...)
	}
	copy(key[:], labels)
	s, known := c.sums.Load(key)
	if !known {
		s, _ = c.sums.LoadOrStore(key, &byteSum{Counter: c.Counter.With(labels...)})
	}
	return s.(*byteSum)
}

// byteSum is the buffered sum for one set of labels.
type byteSum struct {
	metrics.Counter
	bytes atomic.Uint64
}

// Add implements metrics.Counter.
func (s *byteSum) Add(bytes float64) { s.bytes.Add(uint64(bytes)) }

func (s *byteSum) flush() { s.Counter.Add(float64(s.bytes.Swap(0))) }
