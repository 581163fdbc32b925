package monitor

import (
	"context"
	"slices"
	"time"

	"github.com/cometbft/cometbft/p2p"
	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/collectors"

	"github.com/tallystick/tallystick/internal/awake"
)

// PeerAwayMetric names a gauge that has a value for each configured peer that is disconnected.
const PeerAwayMetric = "tallystick_node_peer_away_since_seconds"

// NewRegistry creates a node's metrics registry. Nodes in one process cannot share the global one.
func NewRegistry(version string) *prometheus.Registry {
	r := prometheus.NewRegistry()
	build := prometheus.NewGauge(prometheus.GaugeOpts{
		Name: "tallystick_build_info", Help: "Always 1; the label is the version of the binary.",
		ConstLabels: prometheus.Labels{"version": version},
	})
	build.Set(1)
	r.MustRegister(build, collectors.NewGoCollector(), collectors.NewProcessCollector(collectors.ProcessCollectorOpts{}))
	return r
}

func (m *Monitor) registerMetrics() {
	gauge := func(name, help string, value func() float64) {
		m.Registry.MustRegister(prometheus.NewGaugeFunc(prometheus.GaugeOpts{Name: "tallystick_node_" + name, Help: help}, value))
	}
	oneIf := func(b bool) float64 {
		if b {
			return 1
		}
		return 0
	}
	m.peerAway = prometheus.NewGaugeVec(prometheus.GaugeOpts{
		Name: PeerAwayMetric, Help: "Time since which a configured peer has been disconnected, in Unix seconds; never earlier than this node's start.",
	}, []string{"node"})
	m.recoveries = prometheus.NewGaugeVec(prometheus.GaugeOpts{
		Name: "tallystick_admin_recovery_effect_timestamp_seconds",
		Help: "Time at which a pending recovery replaces the keys of a member's admin account, in Unix seconds; own is true for this node's member.",
	}, []string{"member", "admin", "own"})
	m.Registry.MustRegister(m.peerAway, m.recoveries, m.signing)
	gauge("index_height", "Height that the receipt index has reached.", func() float64 { return float64(m.Data.Index.Height()) })
	gauge("peers_connected", "Configured peers that are connected.", func() (connected float64) {
		for _, id := range m.Peers() {
			connected += oneIf(m.connected(id))
		}
		return connected
	})
	gauge("peers_configured", "Peers in the configuration.", func() float64 { return float64(len(m.Peers())) })
	gauge("catching_up", "1 while the network may have newer blocks than this node.", func() float64 { return oneIf(m.condition.Get().catchingUp) })
	gauge("ready", "1 while /readyz returns 200.", func() float64 { return oneIf(len(m.Unready()) == 0) })
	gauge("votes_held", "1 while this validator's voting is paused or its signer is disconnected or failing.", func() float64 {
		return oneIf(m.condition.Get().votingPaused)
	})
	gauge("commit_blocked_seconds", "How long the current commit has made no progress; 0 if none is blocked.",
		func() float64 { return m.commits.Blocked().Seconds() })
	gauge("unsupported_upgrade_height",
		"Height of a scheduled upgrade that this binary does not support; 0 if there is none.",
		func() float64 { return float64(m.condition.Get().unsupportedUpgrade) })
	gauge("seconds_since_commit", "Time since this node last committed a block.", func() float64 { return time.Since(m.Sync.LastCommit()).Seconds() })
}

func (m *Monitor) connected(id string) bool { return m.Engine.Switch().Peers().Has(p2p.ID(id)) }

// WatchPeers updates PeerAwayMetric until ctx ends.
func (m *Monitor) WatchPeers(ctx context.Context) {
	var before []string
	for awake.Sleep(ctx, checkInterval) {
		away := slices.DeleteFunc(m.Peers(), m.connected)
		for _, id := range before {
			if !slices.Contains(away, id) {
				m.peerAway.DeleteLabelValues(id)
			}
		}
		for _, id := range away {
			if !slices.Contains(before, id) {
				m.peerAway.WithLabelValues(id).Set(float64(time.Now().Unix()))
			}
		}
		before = away
	}
}
