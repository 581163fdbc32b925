package node

import (
	"encoding/json"
	"fmt"
	"net/http"
	"time"

	"github.com/prometheus/client_golang/prometheus/promhttp"

	"github.com/tallystick/tallystick/node/retention"
)

const (
	// quietHeartbeats is how many heartbeats old the newest block may be while all
	// is well, and quietSlack what a slow round may add.
	quietHeartbeats = 3
	quietSlack      = 5 * time.Second
	// indexSlack is how many blocks the receipt index may be behind while
	// blocks come fast.
	indexSlack = 2

	notStarted = "not started yet"
)

// Health is the body of /healthz and /readyz.
type Health struct {
	// OK is true with status 200, false with 503.
	OK bool `json:"ok"`
	// Height is the highest height that the node answers for.
	Height uint64 `json:"height"`
	// Reasons say why not, one each; empty when OK.
	Reasons []string `json:"reasons"`
}

// operatorHandler serves /metrics, /healthz and /readyz.
//
// /healthz says whether the process is worth keeping: it answers, and its
// consensus has not stopped. /readyz says whether to send it clients.
func (n *Node) operatorHandler() http.Handler {
	mux := http.NewServeMux()
	metrics := promhttp.InstrumentMetricHandler(n.registry, promhttp.HandlerFor(n.registry, promhttp.HandlerOpts{
		MaxRequestsInFlight: metricsConnections,
	}))
	mux.HandleFunc("GET /metrics", func(w http.ResponseWriter, r *http.Request) {
		n.bytes.handOn()
		metrics.ServeHTTP(w, r)
	})
	mux.HandleFunc("GET /healthz", func(w http.ResponseWriter, _ *http.Request) { n.report(w, n.unhealthy()) })
	mux.HandleFunc("GET /readyz", func(w http.ResponseWriter, _ *http.Request) { n.report(w, n.unready()) })
	return mux
}

// report answers with the reasons against, if any.
func (n *Node) report(w http.ResponseWriter, reasons []string) {
	h := Health{OK: len(reasons) == 0, Height: uint64(n.index.Height()), Reasons: append([]string{}, reasons...)}
	w.Header().Set("Content-Type", "application/json")
	w.Header().Set("Cache-Control", "no-store")
	if !h.OK {
		w.WriteHeader(http.StatusServiceUnavailable)
	}
	_ = json.NewEncoder(w).Encode(h) // a client that has gone needs no answer
}

// unhealthy lists the reasons to end this process.
func (n *Node) unhealthy() []string {
	select {
	case <-n.failed:
		return []string{n.failure.Error()}
	default:
	}
	if p := n.panicked.Load(); p != nil && n.app.Outdated() == nil {
		return []string{"consensus stopped: " + *p}
	}
	return nil
}

// unready lists the reasons not to send this node any clients. It answers even if a commit is stuck.
func (n *Node) unready() []string {
	reasons := n.unhealthy()
	if n.quiet.Load() {
		reasons = append(reasons, "stopping")
	}
	if why := n.commitStuck(); why != "" {
		reasons = append(reasons, why)
	}
	return append(reasons, n.monitor.condition.Get().unready...)
}

// notServing lists the reasons for unready that can only be found by waiting for a lock or the disk.
func (n *Node) notServing(now syncStatus, votesHeld string) (reasons []string) {
	if err := n.app.Outdated(); err != nil {
		reasons = append(reasons, err.Error())
	}
	if !n.chain.IsRunning() {
		return append(reasons, notStarted)
	}
	if now.state == behind {
		reasons = append(reasons, now.reason)
	}
	if at, has := n.store.Height(), n.index.Height(); at > has+indexSlack {
		reasons = append(reasons, fmt.Sprintf("the receipt index is at height %d of %d", has, at))
	}
	if want := len(n.configuredPeers()); want > 0 && n.chain.Switch().Peers().Size() == 0 {
		reasons = append(reasons, fmt.Sprintf("none of the %d configured peers is connected", want))
	}
	if n.store.Height() == 0 && !retention.IsGap(now.reason) {
		reasons = append(reasons, "this node has no block yet")
	}
	if why := n.keyRotated(); why != "" {
		reasons = append(reasons, why)
	} else if votesHeld != "" && now.state == stalled {
		reasons = append(reasons, votesHeld)
	}
	return reasons
}
