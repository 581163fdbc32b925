package accesslog

import "github.com/prometheus/client_golang/prometheus"

type metrics struct {
	dropped    *prometheus.CounterVec
	omitted    prometheus.Counter
	unwritable prometheus.Gauge
}

func newMetrics() *metrics {
	m := &metrics{
		dropped: prometheus.NewCounterVec(prometheus.CounterOpts{
			Name: "tallystick_access_log_dropped_lines_total",
			Help: "Lines that the access log has lost, by reason: blocked (the output is too slow), diskFull or unwritable.",
		}, []string{"reason"}),
		omitted: prometheus.NewCounter(prometheus.CounterOpts{
			Name: "tallystick_access_log_omitted_lines_total",
			Help: "Calls that the access log only counted, because they exceeded its limit.",
		}),
		unwritable: prometheus.NewGauge(prometheus.GaugeOpts{
			Name: "tallystick_access_log_unwritable", Help: "1 while the access log cannot be written, or its disk is nearly full.",
		}),
	}
	for _, reason := range []string{reasonBlocked, reasonDiskFull, reasonUnwritable} {
		m.dropped.WithLabelValues(reason) // an alert sees the first increase only if the series exists before it
	}
	return m
}

// Describe implements prometheus.Collector.
func (m *metrics) Describe(to chan<- *prometheus.Desc) { prometheus.DescribeByCollect(m, to) }

// Collect implements prometheus.Collector.
func (m *metrics) Collect(to chan<- prometheus.Metric) {
	m.dropped.Collect(to)
	m.omitted.Collect(to)
	m.unwritable.Collect(to)
}
