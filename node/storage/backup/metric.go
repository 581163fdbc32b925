package backup

import (
	"strings"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/tallystick/tallystick/internal/atomicfile"
	"github.com/tallystick/tallystick/internal/textfile"
)

// LastSuccess is the path of a file with the time of a node's last successful backup. The backup command writes
// the file, and the node exports the time as a Prometheus metric.
type LastSuccess string

var lastSuccessMetric = prometheus.NewDesc("tallystick_backup_last_success_timestamp_seconds",
	"Unix time of this node's last successful backup. Absent until a backup has succeeded, or has failed to replace an earlier one.", nil, nil)

// Record stores the time of a successful backup. The file is world-readable because root may run
// the backup for a node that runs as another user.
func (l LastSuccess) Record(at time.Time) error {
	return atomicfile.WritePublic(string(l), []byte(at.UTC().Format(time.RFC3339)+"\n"))
}

// RecordIfUnknown is like Record, but keeps a time that is already stored.
func (l LastSuccess) RecordIfUnknown(at time.Time) error {
	if _, err := l.read(); err == nil {
		return nil
	}
	return l.Record(at)
}

func (l LastSuccess) read() (time.Time, error) {
	text, err := textfile.Read(string(l), textfile.MaxBytes)
	if err != nil {
		return time.Time{}, err
	}
	return time.Parse(time.RFC3339, strings.TrimSpace(string(text)))
}

// Describe implements prometheus.Collector.
func (LastSuccess) Describe(to chan<- *prometheus.Desc) { to <- lastSuccessMetric }

// Collect implements prometheus.Collector. It reports nothing if the file is missing or damaged.
func (l LastSuccess) Collect(to chan<- prometheus.Metric) {
	if at, err := l.read(); err == nil {
		to <- prometheus.MustNewConstMetric(lastSuccessMetric, prometheus.GaugeValue, float64(at.Unix()))
	}
}
