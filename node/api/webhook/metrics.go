package webhook

import (
	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/promauto"
)

// StuckMetric is a gauge with the labels reason and webhook. It is 1 while a webhook makes
// no progress, and absent otherwise.
const StuckMetric = "tallystick_webhook_stuck"

// Values of StuckMetric's reason label.
const (
	StuckFailing  = "failing"   // stuckAfter consecutive attempts failed
	StuckTooLarge = "too_large" // the receiver answered a single notice with HTTP 413
	StuckPruned   = "pruned"    // the blocks after the cursor are not retained, or there is neither a cursor nor a valid start

	StuckHistoryChanged = "history_changed" // the cursor's block has another hash
)

// stuckAfter is the number of consecutive failures after which a webhook is reported as stuck. That many
// attempts take about 15 seconds, so a receiver that is only restarting is not reported.
const stuckAfter = 5

// registerMetrics registers the metrics in r, unless r is nil.
func (s *Sender) registerMetrics(r prometheus.Registerer) {
	const namespace, subsystem = "tallystick", "webhook"
	f := promauto.With(r)
	for _, w := range s.hooks {
		f.NewGaugeFunc(prometheus.GaugeOpts{
			Namespace: namespace, Subsystem: subsystem, Name: "lag_blocks",
			Help: "Number of blocks that a webhook has yet to process.", ConstLabels: prometheus.Labels{"webhook": w.Name},
		}, w.lag)
	}
	s.attempts = f.NewCounterVec(prometheus.CounterOpts{
		Namespace: namespace, Subsystem: subsystem, Name: "attempts_total",
		Help: "Delivery attempts, by webhook and outcome (taken: the receiver accepted the delivery; failed: it did not).",
	}, []string{"webhook", "outcome"})
	s.stuckGauge = f.NewGaugeVec(prometheus.GaugeOpts{
		Name: StuckMetric, Help: "1 while a webhook makes no progress, by webhook and reason.",
	}, []string{"webhook", "reason"})
}

// lag returns the number of blocks that the webhook has yet to scan or deliver. The cursor alone would overstate it,
// because it advances only every few seconds if no blocks match the webhook's filter.
func (w *hookSender) lag() float64 {
	return max(float64(w.options.Feed.Height())-float64(max(w.height.Load(), w.scanned.Load())), 0)
}

// setStuck publishes why the webhook is stuck. An empty reason clears it.
func (w *hookSender) setStuck(reason string) {
	if reason == w.stuck {
		return
	}
	if reason != "" {
		w.stuckGauge.WithLabelValues(w.Name, reason).Set(1)
	}
	w.stuckGauge.DeleteLabelValues(w.Name, w.stuck)
	w.stuck = reason
}
