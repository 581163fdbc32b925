//go:build long

package node

import (
	"flag"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/tallystick/tallystick/config"
	"github.com/tallystick/tallystick/node/devnet/devnettest"
)

var update = flag.Bool("update", false, "rewrite the generated text in docs/reference/metrics.md")

// A metric is the description that a collector registered. Metrics without a value yet have one too.
type metric struct {
	help   string
	labels []string
}

var (
	// descriptor parses Desc.String, which is the only way to read a prometheus.Desc.
	descriptor = regexp.MustCompile(`fqName: "(\w+)", help: (".*"), unit: .*constLabels: \{(.*)\}, variableLabels: \{(.*)\}\}$`)
	labelName  = regexp.MustCompile(`(\w+)(?:="[^"]*")?`)
)

// registeredMetrics starts a validator with every optional service, and returns its metrics by name.
func registeredMetrics(t *testing.T) map[string]metric {
	t.Helper()
	net := newTestnet(t, 1)
	secret, webhooks, archive := filepath.Join(t.TempDir(), "secret"), filepath.Join(t.TempDir(), "webhooks.toml"), t.TempDir()
	for file, text := range map[string]string{
		secret:   "whsec_" + strings.Repeat("A", 32),
		webhooks: fmt.Sprintf("[[webhook]]\nname = 'erp'\nurl = 'http://%s'\nsecret_file = '%s'\nfrom = 1\n", devnettest.FreeAddress(t), secret),
	} {
		if err := os.WriteFile(file, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	usual := net.o.Configure
	net.o.Configure = func(i int, c *config.Config) {
		usual(i, c)
		c.Webhooks.File, c.Storage.Archive = webhooks, archive
	}
	net.startAll()
	registry := net.nodes[0].registry
	net.until("the background tasks have begun to register their metrics", func() bool {
		metrics := describe(t, registry)
		late := []string{"tally_explorer_height", "tallystick_archive_height", "tallystick_node_clock_offset_seconds"}
		return !slices.ContainsFunc(late, func(name string) bool { return metrics[name].help == "" })
	})
	net.stop() // waits for those tasks
	return describe(t, registry)
}

func describe(t *testing.T, registry *prometheus.Registry) map[string]metric {
	t.Helper()
	descs := make(chan *prometheus.Desc)
	go func() {
		registry.Describe(descs)
		close(descs)
	}()
	metrics := map[string]metric{}
	for desc := range descs {
		match := descriptor.FindStringSubmatch(desc.String())
		if match == nil {
			t.Errorf("cannot parse %s", desc)
			continue
		}
		var m metric
		m.help, _ = strconv.Unquote(match[2]) // String quoted it
		for _, label := range labelName.FindAllStringSubmatch(match[3]+","+match[4], -1) {
			m.labels = append(m.labels, label[1])
		}
		metrics[match[1]] = m
	}
	return metrics
}

func TestMetricsReferenceIsCurrent(t *testing.T) {
	t.Parallel()
	const (
		path    = "../docs/reference/metrics.md"
		command = "go test -tags long ./node -run TestMetricsReference -update"
		begin   = "<!-- Generated from a node's registry by: " + command + " -->\n"
		end     = "<!-- End of generated text -->\n"
	)
	page, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	before, rest, _ := strings.Cut(string(page), begin)
	got, after, found := strings.Cut(rest, end)
	if !found {
		t.Fatalf("%s must contain the markers %q and %q", path, begin, end)
	}
	want := metricsTable(registeredMetrics(t))
	if got == want {
		return
	}
	if !*update {
		t.Fatalf("%s is out of date; run %s", path, command)
	}
	if err := os.WriteFile(path, []byte(before+begin+want+end+after), 0o644); err != nil {
		t.Fatal(err)
	}
}

// metricsTable renders our own metrics as a Markdown table.
func metricsTable(metrics map[string]metric) string {
	table := "\n| Metric | Labels | Description |\n| --- | --- | --- |\n"
	for _, name := range slices.Sorted(maps.Keys(metrics)) {
		if strings.HasPrefix(name, "tally") {
			table += fmt.Sprintf("| `%s` | %s | %s |\n", name, strings.Join(metrics[name].labels, ", "), metrics[name].help)
		}
	}
	return table + "\n"
}

func TestAlertsAndDashboardUseExistingMetrics(t *testing.T) {
	t.Parallel()
	metrics := registeredMetrics(t)
	metrics["tally_explorer_block_age_seconds"] = metric{} // see TestStandaloneExplorerReportsTheAgeOfItsLastBlock
	for _, file := range []string{"alerts.yml", "dashboard.json"} {
		text, err := os.ReadFile("../deploy/" + file)
		names := regexp.MustCompile(`\b(tallystick|tally_explorer|cometbft|process)_[a-z0-9_]+`).FindAllString(string(text), -1)
		if err != nil || len(names) < 10 {
			t.Errorf("%s names %d metrics, %v", file, len(names), err)
		}
		for _, name := range names {
			if _, exists := metrics[name]; !exists {
				t.Errorf("%s asks for %s, which no node has", file, name)
			}
		}
	}
}
