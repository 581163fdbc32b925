package webhook

import (
	"fmt"

	"github.com/prometheus/client_golang/prometheus"
)

// StuckMetric is a gauge with the labels reason and webhook. It is 1 while a webhook makes
// no progress, and absent otherwise.
const StuckMetric = "tallystick_webhook_stuck"

// Values of StuckMetric's reason label.
const (
	StuckFailing  = "failing"   // stuckAfter consecutive attempts failed
	StuckTooLarge = "too_large" // the receiver answered a single notice with HTTP 413
	StuckPruned   = "pruned"    // the blocks after the cursor are not retained
)

// stuckAfter failures take about 15 seconds, so a receiver's restart is not reported.
const stuckAfter = 5

// metrics count by webhook.
type metrics struct {
	attempts *prometheus.CounterVec
	stuck    *prometheus.GaugeVec
}

func newMetrics(r prometheus.Registerer, s *Sender) (*metrics, error) {
	const namespace, subsystem = "tallystick", "webhook"
	m := &metrics{prometheus.NewCounterVec(prometheus.CounterOpts{
		Namespace: namespace, Subsystem: subsystem, Name: "attempts_total",
		Help: "Deliveries sent, by webhook and whether they were taken.",
	}, []string{"webhook", "outcome"}), prometheus.NewGaugeVec(prometheus.GaugeOpts{
		Name: StuckMetric, Help: "1 while a webhook makes no progress, by webhook and reason.",
	}, []string{"webhook", "reason"})}
	if r == nil {
		return m, nil
	}
	collectors := []prometheus.Collector{m.attempts, m.stuck}
	for _, w := range s.hooks {
		collectors = append(collectors, prometheus.NewGaugeFunc(prometheus.GaugeOpts{
			Namespace: namespace, Subsystem: subsystem, Name: "lag_blocks",
			Help: "Blocks that a webhook has not taken yet.", ConstLabels: prometheus.Labels{"webhook": w.Name},
		}, w.lag))
	}
	for _, c := range collectors {
		if err := r.Register(c); err != nil {
			return nil, fmt.Errorf("webhook: register metrics: %w", err)
		}
	}
	return m, nil
}

// lag is how many blocks are above the cursor. Blocks of which nothing is to be
// told leave the cursor for some seconds.
func (w *hookSender) lag() float64 {
	return max(float64(w.options.Feed.Height())-float64(w.height.Load()), 0)
}

// setStuck publishes why the webhook is stuck. An empty reason clears it.
func (w *hookSender) setStuck(reason string) {
	if reason == w.stuck {
		return
	}
	if reason != "" {
		w.metrics.stuck.WithLabelValues(w.Name, reason).Set(1)
	}
	w.metrics.stuck.DeleteLabelValues(w.Name, w.stuck)
	w.stuck = reason
}

func (m *metrics) count(webhook string, err error) {
	outcome := "taken"
	if err != nil {
		outcome = "failed"
	}
	m.attempts.WithLabelValues(webhook, outcome).Inc()
}
