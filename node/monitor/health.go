package monitor

import (
	"cmp"
	"encoding/json"
	"fmt"
	"net/http"
	"net/http/pprof"
	"slices"
	"strings"

	"github.com/prometheus/client_golang/prometheus/promhttp"

	"github.com/tallystick/tallystick/node/monitor/stopcheck"
	"github.com/tallystick/tallystick/node/monitor/syncstatus"
	"github.com/tallystick/tallystick/node/validator/signer"
	"github.com/tallystick/tallystick/rpc/wire"
)

const (
	// maxIndexLag is how many blocks the receipt index may be behind while the node counts as ready.
	maxIndexLag = 2
	// maxScrapes limits concurrent requests for metrics.
	maxScrapes = 64
)

var notStarted = wire.Cause{Name: wire.CauseStarting, Message: "not started yet"}

// Health is the body of /healthz, /readyz, /votingz and /canstopz.
type Health struct {
	OK      bool     `json:"ok"`      // true with status 200, false with 503
	Height  uint64   `json:"height"`  // the highest height that the node serves
	Reasons []string `json:"reasons"` // the problems; empty if OK

	Causes wire.Causes      `json:"causes,omitempty"` // only from /readyz: one for each reason, in the same order
	Answer stopcheck.Answer `json:"answer,omitempty"` // only from /canstopz
}

// Handler serves /metrics, /healthz, /readyz, /votingz and, if enabled, the profiler. /healthz fails if the process should
// be restarted, /readyz if clients should not be sent to this node, and /votingz if the network cannot rely on its vote.
// It also serves /canstopz, which succeeds if the chain would continue without this node.
func (m *Monitor) Handler() http.Handler {
	mux := http.NewServeMux()
	metrics := promhttp.InstrumentMetricHandler(m.Registry, promhttp.HandlerFor(m.Registry, promhttp.HandlerOpts{MaxRequestsInFlight: maxScrapes}))
	mux.HandleFunc("GET /metrics", func(w http.ResponseWriter, r *http.Request) {
		m.Engine.FlushMetrics()
		metrics.ServeHTTP(w, r)
	})
	mux.HandleFunc("GET /healthz", func(w http.ResponseWriter, _ *http.Request) { m.report(w, Health{Reasons: m.Unhealthy()}) })
	mux.HandleFunc("GET /readyz", func(w http.ResponseWriter, _ *http.Request) {
		causes := m.readiness()
		m.report(w, Health{Reasons: causes.Reasons(), Causes: causes})
	})
	mux.HandleFunc("GET /votingz", func(w http.ResponseWriter, _ *http.Request) { m.report(w, Health{Reasons: m.VotingProblems()}) })
	mux.HandleFunc("GET /canstopz", m.serveCanStop)
	if c := m.Data.Config.Metrics; c.Pprof && c.Listen != "" {
		m.Data.Log.Warn("metrics.pprof is enabled: anyone who can reach metrics.listen can profile this node", "listen", c.Listen)
		// pprof.Cmdline is omitted, because a command line can contain secrets.
		mux.HandleFunc("GET /debug/pprof/", pprof.Index)
		mux.HandleFunc("GET /debug/pprof/profile", pprof.Profile)
		mux.HandleFunc("GET /debug/pprof/trace", pprof.Trace)
	}
	return mux
}

// report completes a result from its reasons, and sends it.
func (m *Monitor) report(w http.ResponseWriter, h Health) {
	h.OK, h.Height, h.Reasons = len(h.Reasons) == 0, uint64(m.Data.Index.Height()), append([]string{}, h.Reasons...)
	w.Header().Set("Content-Type", "application/json")
	w.Header().Set("Cache-Control", "no-store")
	if !h.OK {
		w.WriteHeader(http.StatusServiceUnavailable)
	}
	_ = json.NewEncoder(w).Encode(h) // fails only if the client has disconnected
}

// Unhealthy lists the reasons to restart this process.
func (m *Monitor) Unhealthy() []string {
	if err := m.Failure(); err != nil {
		return []string{err.Error()}
	}
	if reason := m.Engine.Panic(); reason != "" && m.App.Outdated() == nil {
		return []string{"consensus stopped: " + reason}
	}
	return nil
}

// Unready lists the reasons not to send this node any clients. It answers even if a commit is stuck.
func (m *Monitor) Unready() []string { return m.readiness().Reasons() }

// readiness returns the causes of Unready.
func (m *Monitor) readiness() wire.Causes {
	return append(m.notRunning(), m.condition.Get().unready...)
}

// notRunning lists the signs that the node has failed, is stopping or is stuck. It never blocks.
func (m *Monitor) notRunning() wire.Causes {
	causes := cause(wire.CauseFailed, strings.Join(m.Unhealthy(), "; "))
	if m.Stopping() {
		causes = append(causes, wire.Cause{Name: wire.CauseStopping, Message: "stopping"})
	}
	return append(causes, m.commitStuck()...)
}

// VotingProblems lists the reasons not to rely on this node's vote, which include those of Unready.
func (m *Monitor) VotingProblems() []string {
	causes := m.readiness()
	if why := m.condition.Get().notVoting; why != "" && !strings.Contains(causes.String(), why) {
		return append(causes.Reasons(), why)
	}
	return causes.Reasons()
}

// notVoting explains why this node's votes are not helping to commit blocks, or returns "".
func (m *Monitor) notVoting(now syncstatus.Status) string {
	return cmp.Or(m.keyRotated().String(), m.NotVoting(), now.Reason)
}

// notServing runs the readiness checks that may block on a lock or the disk, and returns the problems found.
func (m *Monitor) notServing(now syncstatus.Status, paused wire.Causes) (causes wire.Causes) {
	if err := m.App.Outdated(); err != nil {
		causes = cause(wire.CauseUpgradeRequired, err.Error())
	}
	if !m.Engine.Running() {
		return append(causes, notStarted)
	}
	if now.State == syncstatus.Behind {
		causes = append(causes, now.Causes()...)
	}
	mayBatch := now.State == syncstatus.Behind && m.Engine.Syncing() // the index then gets blocks only after their batch
	if at, has := m.Data.Ledger.Height(), m.Data.Index.Height(); at > has+maxIndexLag && !mayBatch {
		causes = append(causes, wire.Cause{Name: wire.CauseIndexLagging, Message: fmt.Sprintf("the receipt index is at height %d of %d", has, at)})
	}
	if want := len(m.Peers()); want > 0 && m.Engine.Switch().Peers().Size() == 0 {
		causes = append(causes, wire.Cause{Name: wire.CauseNoPeers, Message: fmt.Sprintf("none of the %d configured peers is connected", want)})
	}
	if m.Data.Ledger.Height() == 0 && now.Gap == nil {
		causes = append(causes, wire.Cause{Name: wire.CauseNoBlocks, Message: "this node has no block yet"})
	}
	if rotated := m.keyRotated(); rotated != nil {
		causes = append(causes, rotated...)
	} else if len(paused) > 0 && (now.State == syncstatus.Stalled || now.State == syncstatus.Behind && (m.Unsure() || m.Sync.Overdue())) {
		causes = append(causes, paused...)
	}
	return causes
}

// Explain returns the node's problems, for its status.
func (m *Monitor) Explain() wire.Causes {
	if stuck := m.commitStuck(); stuck != nil {
		return stuck // the other checks may be blocked too
	}
	votes := m.keyRotated()
	if votes == nil {
		votes = m.paused()
	}
	return slices.Concat(m.Sync.Explain(), cause(wire.CauseGenesisDiffers, m.Engine.GenesisProblem()), votes)
}

// paused names the obstacles to this validator's votes.
func (m *Monitor) paused() wire.Causes {
	o := m.Obstacles()
	all := wire.Causes{
		{Name: wire.CauseBlocksMissing, Message: o.MissingBlocks},
		{Name: wire.CauseSignerFailing, Message: o.Signer},
		{Name: wire.CauseLostVotes, Message: o.LostVotes, Hint: signer.LostVotesRemedy},
		{Name: wire.CauseVotingPaused, Message: o.Pause},
	}
	return slices.DeleteFunc(all, func(c wire.Cause) bool { return c.Message == "" })
}

// cause returns a list with one cause, or nil if the message is empty.
func cause(name, message string) wire.Causes {
	if message == "" {
		return nil
	}
	return wire.Causes{{Name: name, Message: message}}
}
