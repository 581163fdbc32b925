package monitor

import (
	"cmp"
	"context"
	"net/http"
	"time"

	"github.com/tallystick/tallystick/node/monitor/stopcheck"
	"github.com/tallystick/tallystick/node/monitor/watchdog"
)

// DefaultStopWait and maxStopWait are the default and the limit of the time for which /canstopz waits for votes.
const (
	DefaultStopWait = 2 * time.Minute
	maxStopWait     = 24 * time.Hour
)

// serveCanStop reports whether the chain would continue without this node.
func (m *Monitor) serveCanStop(w http.ResponseWriter, r *http.Request) {
	wait, err := time.ParseDuration(cmp.Or(r.URL.Query().Get("wait"), DefaultStopWait.String()))
	if err != nil || wait <= 0 {
		http.Error(w, "wait must be a positive duration, such as 90s", http.StatusBadRequest)
		return
	}
	wait = min(wait, maxStopWait)
	ctx, cancel := context.WithTimeout(r.Context(), wait)
	defer cancel()
	// The check needs the lock of consensus, which holds it for minutes while an external signer is unreachable.
	blocked := Health{Answer: stopcheck.Unknown, Reasons: []string{"consensus is not responding; check this node's signer and disk"}}
	m.report(w, watchdog.NewSampler(blocked, wait+sampleWithin, func() Health { return m.canStop(ctx) }).Get())
}

func (m *Monitor) canStop(ctx context.Context) Health {
	answer, reason := stopcheck.Node{
		App: m.App, Ledger: m.Data.Ledger, Engine: m.Engine, Sync: m.Sync, ClockAhead: m.ClockAhead, KeyChanged: m.KeyChanged,
		Problem: func() string { return m.notRunning().String() },
	}.Check(ctx)
	h := Health{Answer: answer}
	if answer != stopcheck.Yes {
		h.Reasons = []string{reason}
	}
	return h
}
