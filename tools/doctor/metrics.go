package doctor

import (
	"bytes"
	"sort"

	"github.com/prometheus/common/expfmt"
	"github.com/prometheus/common/model"
)

// metrics holds a node's samples by metric name, each list sorted by its labels. It is nil if they are unavailable.
type metrics map[string]model.Vector

// parseMetrics parses the Prometheus text format.
func parseMetrics(text []byte) (metrics, error) {
	parser := expfmt.NewTextParser(model.UTF8Validation)
	families, err := parser.TextToMetricFamilies(bytes.NewReader(text))
	if err != nil {
		return nil, err
	}
	all := metrics{}
	for name, family := range families {
		if all[name], err = expfmt.ExtractSamples(&expfmt.DecodeOptions{}, family); err != nil {
			return nil, err
		}
		sort.Sort(all[name])
	}
	return all, nil
}

// sample returns the value of a metric without labels, or 0 if it is missing.
func sample(m metrics, name string) float64 {
	if len(m[name]) == 0 {
		return 0
	}
	return float64(m[name][0].Value)
}

// byLabel returns the values of a metric, keyed by one of its labels.
func byLabel(m metrics, name string, label model.LabelName) map[string]float64 {
	out := map[string]float64{}
	for _, s := range m[name] {
		out[string(s.Metric[label])] = float64(s.Value)
	}
	return out
}
