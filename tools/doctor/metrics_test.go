//go:build long

package doctor

import (
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"testing"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/promhttp"

	"github.com/tallystick/tallystick/node/comet/screen"
	"github.com/tallystick/tallystick/node/monitor/statesize"
)

// mustParse parses lines of the Prometheus text format.
func mustParse(lines string) metrics {
	m, err := parseMetrics([]byte(lines + "\n"))
	if err != nil {
		panic(err)
	}
	return m
}

// scrape returns the evidence from a ready node whose /metrics is served by a handler.
func scrape(t *testing.T, handler http.Handler) (*evidence, error) {
	mux := http.NewServeMux()
	mux.Handle("/metrics", handler)
	mux.HandleFunc("/readyz", func(w http.ResponseWriter, _ *http.Request) { w.Write([]byte(`{"ok":true}`)) })
	server := httptest.NewServer(mux)
	defer server.Close()
	e := &evidence{}
	return e, e.queryMetrics(t.Context(), server.URL)
}

func TestFindingsShowAMembersNameUnescapedWhateverTheOtherLabels(t *testing.T) {
	const name = `Bank "Zürich" \ Co",own="true"} 7`
	registry := prometheus.NewRegistry()
	for metric, value := range map[string]float64{screen.Metric: 3, statesize.BudgetUsedMetric: 9, "tallystick_validator_missed_blocks": 99} {
		labels := prometheus.Labels{"a": "first", "admin": "0xA", "member": name, "own": "false"}
		registry.MustRegister(prometheus.NewGaugeFunc(prometheus.GaugeOpts{Name: metric, ConstLabels: labels}, func() float64 { return value }))
	}
	e, err := scrape(t, promhttp.HandlerFor(registry, promhttp.HandlerOpts{}))
	if err != nil {
		t.Fatal(err)
	}
	r := &Report{Findings: slices.Concat(faultyMembers(e), stateGrowth(e), missingOwnVotes(e))}
	if len(r.Findings) != 2 || !r.finds("", "from "+name+" (3 since") || !r.finds("", name+" (0xA) used 9") {
		t.Error(r.Text())
	}
}

func TestErrorPageIsNotTakenForMetricsWithoutProblems(t *testing.T) {
	_, err := scrape(t, http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		http.Error(w, "Limit of concurrent requests reached (64), try again later.", http.StatusServiceUnavailable)
	}))
	if err == nil || !strings.Contains(err.Error(), "unexpected metrics") {
		t.Errorf("got %v", err)
	}
}
