package node

import (
	"math"
	"sync"
	"time"

	"github.com/cometbft/cometbft/blocksync"
	cometconfig "github.com/cometbft/cometbft/config"
	"github.com/cometbft/cometbft/consensus"
	"github.com/cometbft/cometbft/mempool"
	cometnode "github.com/cometbft/cometbft/node"
	"github.com/cometbft/cometbft/p2p"
	"github.com/cometbft/cometbft/proxy"
	"github.com/cometbft/cometbft/state"
	"github.com/cometbft/cometbft/statesync"
	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/collectors"

	"github.com/tallystick/tallystick/node/watchdog"
)

// newRegistry makes a node's own registry: nodes in one process would panic on
// registering the same metrics in one.
func newRegistry(version string) *prometheus.Registry {
	r := prometheus.NewRegistry()
	r.MustRegister(collectors.NewGoCollector(), collectors.NewProcessCollector(collectors.ProcessCollectorOpts{}))
	build := prometheus.NewGauge(prometheus.GaugeOpts{
		Name: "tallystick_build_info", Help: "1, with the program's version.",
		ConstLabels: prometheus.Labels{"version": version},
	})
	build.Set(1)
	r.MustRegister(build)
	return r
}

// defaultRegistry guards Prometheus's two global variables while they are
// borrowed.
var defaultRegistry sync.Mutex

// cometMetrics has CometBFT register its metrics in r. It knows the global
// registry only, so that is r for as long as it takes.
func (n *Node) cometMetrics() cometnode.MetricsProvider {
	r := n.registry
	provide := cometnode.DefaultMetricsProvider(&cometconfig.InstrumentationConfig{Prometheus: true, Namespace: "cometbft"})
	return func(chainID string) (*consensus.Metrics, *p2p.Metrics, *mempool.Metrics, *state.Metrics,
		*proxy.Metrics, *blocksync.Metrics, *statesync.Metrics) {
		defaultRegistry.Lock()
		defer defaultRegistry.Unlock()
		registerer, gatherer := prometheus.DefaultRegisterer, prometheus.DefaultGatherer
		prometheus.DefaultRegisterer, prometheus.DefaultGatherer = r, r
		defer func() { prometheus.DefaultRegisterer, prometheus.DefaultGatherer = registerer, gatherer }()
		cs, peers, pool, st, app, blocks, snapshots := provide(chainID)
		n.bytes = newByteCounters(peers)
		return cs, peers, pool, st, app, blocks, snapshots
	}
}

// diskAvailable returns by how many bytes the data directory can grow, or NaN if that is unknown.
func (n *Node) diskAvailable() float64 {
	free, total, known := diskSpace(n.home.DataDir())
	if !known {
		return math.NaN()
	}
	return float64(free) - float64(reserve(total))
}

// registerMetrics registers the node's own metrics. They must not block, because they are needed
// most when a commit is stuck.
func (n *Node) registerMetrics() {
	gauge := func(name, help string, value func() float64) {
		n.registry.MustRegister(prometheus.NewGaugeFunc(prometheus.GaugeOpts{Name: "tallystick_node_" + name, Help: help}, value))
	}
	truth := func(b bool) float64 {
		if b {
			return 1
		}
		return 0
	}
	n.clocks = newNodeGauge(ClockMetric, "How far the clock of a node is ahead of most others', for each that has been wrong for a while.")
	n.away = newNodeGauge(AwayMetric, "Since when a configured peer is not connected, in Unix seconds; at the earliest since this node's start.")
	n.registry.MustRegister(n.clocks, n.away, n.monitor.signing)
	gauge("index_height", "Height that the receipt index has reached.", func() float64 { return float64(n.index.Height()) })
	gauge("peers_connected", "Configured peers that are connected.", func() (connected float64) {
		for _, id := range n.configuredPeers() {
			connected += truth(n.chain.Switch().Peers().Has(p2p.ID(id)))
		}
		return connected
	})
	gauge("peers_configured", "Peers in the configuration.", func() float64 { return float64(len(n.configuredPeers())) })
	gauge("catching_up", "1 while the network may have newer blocks than the node.", func() float64 { return truth(n.monitor.condition.Get().catchingUp) })
	gauge("ready", "1 while /readyz answers 200.", func() float64 { return truth(len(n.unready()) == 0) })
	gauge("reload_failed", "1 while the last configuration that the node was told to read again was refused.", func() float64 { return truth(n.reloadFailed()) })
	gauge("tls_certificate_expiry_seconds", "When the TLS certificate ends, in Unix seconds; 0 without TLS.", n.certificate.expiry)
	gauge("votes_held", "1 while this validator's voting is paused or its signer is disconnected.", func() float64 { return truth(n.monitor.condition.Get().votesHeld) })
	gauge("clock_offset_seconds", "How far this machine's clock is ahead of the median of the nodes' clocks.", func() float64 { return clockDifferences(n.clocksAhead())[ownClock].Seconds() })
	gauge("disk_available_bytes", "Bytes that the node's directory can grow by before the node stops.", watchdog.NewSampler(math.NaN(), sampleWithin, n.diskAvailable).Get)
	gauge("commit_blocked_seconds", "How long the current commit has made no progress; 0 if none is blocked.", func() float64 { return n.monitor.commits.Blocked().Seconds() })
	gauge("unsupported_upgrade_height", "Height of a scheduled upgrade that this binary does not support; 0 if there is none.", func() float64 { return float64(n.monitor.condition.Get().unsupportedUpgrade) })
	gauge("seconds_since_commit", "Time since the last block was committed here.", func() float64 { return time.Since(n.lastBlock()).Seconds() })
}
