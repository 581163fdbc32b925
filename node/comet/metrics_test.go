package comet

import (
	"testing"

	"github.com/cometbft/cometbft/p2p"
	kit "github.com/go-kit/kit/metrics/prometheus"
	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/testutil"
)

// When metrics are gathered, buffered byte counts reach CometBFT's counters exactly once, with their labels.
func TestByteCountersAreFlushedExactlyOnce(t *testing.T) {
	vector := prometheus.NewCounterVec(prometheus.CounterOpts{Name: "sent"}, []string{"peer_id", "chID"})
	m := p2p.NopMetrics()
	m.PeerSendBytesTotal = kit.NewCounter(vector)
	all := newByteCounters(m)
	for range 3 {
		m.PeerSendBytesTotal.With("peer_id", "a", "chID", "1").Add(10)
		m.PeerSendBytesTotal.With("peer_id", "a", "chID", "2").Add(1)
	}
	for range 2 {
		all.flush()
		if one, two := testutil.ToFloat64(vector.WithLabelValues("a", "1")), testutil.ToFloat64(vector.WithLabelValues("a", "2")); one != 30 || two != 3 {
			t.Errorf("the channels of a peer have %v and %v bytes, want 30 and 3", one, two)
		}
	}
}

// Two nodes in one process must each get CometBFT's metrics in their own registry.
func TestMetricsGoToTheNodesRegistry(t *testing.T) {
	const name = "cometbft_p2p_message_send_bytes_total"
	for range 2 {
		e, registry := new(Engine), prometheus.NewRegistry()
		_, peers, _, _, _, _, _ := e.metricsIn(registry)("test")
		peers.MessageSendBytesTotal.With("message_type", "vote").Add(10)
		e.FlushMetrics()
		if n, err := testutil.GatherAndCount(registry, name); err != nil || n != 1 {
			t.Errorf("the node's registry has %d series: %v", n, err)
		}
	}
	if n, err := testutil.GatherAndCount(prometheus.DefaultGatherer, name); err != nil || n != 0 {
		t.Errorf("the global registry has %d series: %v", n, err)
	}
}
