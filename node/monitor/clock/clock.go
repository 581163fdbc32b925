// Package clock detects nodes whose clocks are wrong. A node whose clock is behind by more than CometBFT's
// tolerance (60 s) rejects valid blocks, and stops when the other nodes commit a block that it rejected.
//
// Peers exchange their times in keepalive messages. The median is taken as the correct time.
package clock

import (
	"cmp"
	"context"
	"log/slog"
	"maps"
	"slices"
	"time"

	"github.com/cometbft/cometbft/p2p"
	"github.com/prometheus/client_golang/prometheus"

	"github.com/tallystick/tallystick/internal/awake"
	"github.com/tallystick/tallystick/node/peers/keepalive"
)

// Metric names a gauge that has a value for each node whose clock has been wrong for a while, including this
// node.
const Metric = "tallystick_node_clock_ahead_seconds"

const (
	// maxSkew is the largest clock offset that is not reported. It is far above the delay of a slow network,
	// and far below CometBFT's tolerance.
	maxSkew = 5 * time.Second
	// minChecks is the number of consecutive checks, a second apart, in which a clock must be wrong. A
	// process that was paused reads its messages late, which briefly looks like skew.
	minChecks = 10
	// warnInterval is how often a warning is repeated.
	warnInterval = 10 * time.Minute
	// maxReportAge is how long a peer's reported time is used.
	maxReportAge = 3 * time.Second
	// ownClock takes the place of this node's ID in maps of clocks.
	ownClock = ""
)

// Monitor compares this machine's clock with those of its peers.
type Monitor struct {
	Self      string // this node's ID
	Peers     func() []p2p.Peer
	Owner     func(nodeID string) string // names the member that runs a node
	Tolerance time.Duration              // CometBFT's block time tolerance
	Log       *slog.Logger
}

// Run exports the metrics and warns about wrong clocks until ctx ends.
func (m Monitor) Run(ctx context.Context, r prometheus.Registerer) {
	ahead := prometheus.NewGaugeVec(prometheus.GaugeOpts{
		Name: Metric, Help: "Seconds by which a node's clock is ahead of the median; present only while that clock is wrong.",
	}, []string{"node"})
	r.MustRegister(ahead, prometheus.NewGaugeFunc(prometheus.GaugeOpts{
		Name: "tallystick_node_clock_offset_seconds", Help: "Seconds by which this machine's clock is ahead of the median of the nodes' clocks.",
	}, func() float64 { return m.Ahead().Seconds() }))
	suspects, exported := suspects{}, map[string]float64{}
	for awake.Sleep(ctx, time.Second) {
		for id, skew := range suspects.observe(m.skews(m.peerOffsets()), time.Now()) {
			m.warn(id, skew.Round(time.Millisecond))
		}
		wrong := suspects.confirmed(m.Self)
		for id := range exported {
			if _, still := wrong[id]; !still {
				ahead.DeleteLabelValues(id)
			}
		}
		for id, seconds := range wrong {
			ahead.WithLabelValues(id).Set(seconds)
		}
		exported = wrong
	}
}

// Ahead returns how far this machine's clock is ahead of the median.
func (m Monitor) Ahead() time.Duration { return m.skews(m.peerOffsets())[ownClock] }

func (m Monitor) warn(id string, skew time.Duration) {
	if id == ownClock {
		m.Log.Warn("this machine's clock differs from its peers': correct it, preferably with NTP; "+
			"a node whose clock is behind by more than the tolerance rejects blocks",
			"ahead", skew, "tolerance", m.Tolerance)
		return
	}
	m.Log.Warn("another node's clock is wrong: notify its operator", "node", m.Owner(id), "ahead", skew)
}

// peerOffsets returns how far each peer's clock is ahead of this machine's.
func (m Monitor) peerOffsets() map[string]time.Duration {
	offsets := map[string]time.Duration{}
	for _, p := range m.Peers() {
		if status := keepalive.PeerStatusOf(p); status != nil && time.Since(status.At) <= maxReportAge {
			offsets[string(p.ID())] = status.ClockOffset
		}
	}
	return offsets
}

// skews returns how far each node's clock is ahead of the median. Another member's nodes count as one clock, so that a
// member cannot outvote the rest. With a single other clock, there is no way to tell which is wrong, so each node suspects
// its own.
func (m Monitor) skews(peerOffsets map[string]time.Duration) map[string]time.Duration {
	byMember, own := map[string][]time.Duration{}, m.Owner(m.Self)
	for id, offset := range peerOffsets {
		member := m.Owner(id)
		byMember[member] = append(byMember[member], offset)
	}
	all := byMember[own]
	for member, offsets := range byMember {
		if member != own {
			all = append(all, medianOf(offsets))
		}
	}
	if len(all) != 1 {
		all = append(all, 0)
	}
	median := medianOf(all)
	out := map[string]time.Duration{ownClock: -median}
	for id, offset := range peerOffsets {
		out[id] = offset - median
	}
	return out
}

func medianOf(offsets []time.Duration) time.Duration {
	slices.Sort(offsets)
	return offsets[(len(offsets)-1)/2]
}

// suspects tracks the clocks that appear wrong, by node ID.
type suspects map[string]suspect

type suspect struct {
	checks int // consecutive checks in which the clock was wrong
	warned time.Time
	skew   time.Duration // at the last check
}

// observe records one check, and returns the skews for which a warning is due.
func (all suspects) observe(skews map[string]time.Duration, now time.Time) map[string]time.Duration {
	maps.DeleteFunc(all, func(id string, _ suspect) bool { return skews[id].Abs() <= maxSkew })
	due := map[string]time.Duration{}
	for id, skew := range skews {
		if skew.Abs() <= maxSkew {
			continue
		}
		s := all[id]
		s.checks, s.skew = s.checks+1, skew
		if s.checks >= minChecks && (s.warned.IsZero() || now.Sub(s.warned) >= warnInterval) {
			s.warned, due[id] = now, skew
		}
		all[id] = s
	}
	return due
}

// confirmed returns the skew in seconds of each clock that has been wrong for minChecks consecutive checks.
// The `self` argument is this node's ID.
func (all suspects) confirmed(self string) map[string]float64 {
	out := map[string]float64{}
	for id, s := range all {
		if s.checks >= minChecks {
			out[cmp.Or(id, self)] = s.skew.Seconds()
		}
	}
	return out
}
