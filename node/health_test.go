//go:build long

package node

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"log/slog"
	"net"
	"net/http"
	"regexp"
	"slices"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/tallystick/tallystick/config"
	"github.com/tallystick/tallystick/node/blockreaders"
	"github.com/tallystick/tallystick/node/devnet/devnettest"
	"github.com/tallystick/tallystick/node/monitor"
	"github.com/tallystick/tallystick/node/setup/layout"
)

func get(t testing.TB, url string) (int, string) {
	t.Helper()
	response, err := http.Get(url)
	if err != nil {
		t.Fatal(err)
	}
	defer response.Body.Close()
	body, err := io.ReadAll(response.Body)
	if err != nil {
		t.Fatal(err)
	}
	return response.StatusCode, string(body)
}

func healthOf(t testing.TB, n *Node, path string) monitor.Health {
	t.Helper()
	status, body := get(t, "http://"+n.MetricsAddress()+path)
	var h monitor.Health
	if err := json.Unmarshal([]byte(body), &h); err != nil {
		t.Fatalf("%s: %v in %q", path, err, body)
	}
	if path == "/readyz" && !slices.Equal(h.Causes.Reasons(), h.Reasons) {
		t.Errorf("the causes %+v do not match the reasons %q", h.Causes, h.Reasons)
	}
	if h.OK != (status == http.StatusOK) || h.OK != (len(h.Reasons) == 0) || h.Reasons == nil {
		t.Errorf("%s: status %d with %s", path, status, body)
	}
	return h
}

// isReady waits until node i reports ready. A node can be briefly unready after its machine has paused.
func (n *testnet) isReady(i int) {
	n.t.Helper()
	n.until("the node is ready", func() bool {
		h := healthOf(n.t, n.nodes[i], "/readyz")
		return h.OK && h.Height > 0
	})
}

func TestProfilerCanBeEnabled(t *testing.T) {
	t.Parallel()
	net := newTestnet(t, 1)
	usual := net.o.Configure
	net.o.Configure = func(i int, c *config.Config) {
		usual(i, c)
		c.Metrics.Pprof = true
	}
	net.startAll()
	base := "http://" + net.nodes[0].MetricsAddress() + "/debug/pprof/"
	if status, body := get(t, base+"goroutine?debug=1"); status != http.StatusOK || !strings.Contains(body, "receiveRoutine") {
		t.Errorf("status %d: %.200s", status, body)
	}
	if status, body := get(t, base+"cmdline"); status != http.StatusNotFound {
		t.Errorf("the command line is served: status %d: %s", status, body)
	}
}

func TestRunningNodeIsHealthyAndReadyAndExportsMetrics(t *testing.T) {
	t.Parallel()
	net := newTestnet(t, 1)
	net.startAll()
	n := net.nodes[0]
	if h := healthOf(t, n, "/healthz"); !h.OK || h.Height == 0 {
		t.Errorf("%+v", h)
	}
	net.isReady(0)
	net.reach(0, n.Height()+1) // CometBFT sets its validator metrics only after a commit
	if status, _ := get(t, "http://"+n.MetricsAddress()+"/debug/pprof/"); status != http.StatusNotFound {
		t.Errorf("the profiler is served by default: status %d", status)
	}
	status, body := get(t, "http://"+n.MetricsAddress()+"/metrics")
	for _, metric := range []string{
		"cometbft_consensus_height", "cometbft_mempool_size", "cometbft_consensus_validators", "tallystick_app_height",
		"tallystick_node_index_height", "tallystick_build_info{version=\"test\"} 1", "go_goroutines",
	} {
		if status != http.StatusOK || !strings.Contains(body, metric) {
			t.Errorf("status %d, no %s", status, metric)
		}
	}
	net.until("the metrics say that it is ready", func() bool {
		_, body := get(t, "http://"+n.MetricsAddress()+"/metrics")
		return strings.Contains(body, "tallystick_node_ready 1\n")
	})
	_, body = get(t, "http://"+n.MetricsAddress()+"/metrics")
	for _, metric := range []string{`votes_held 0`, `clock_offset_seconds 0`, `disk_available_bytes [1-9][0-9.e+]*`} {
		if !regexp.MustCompile(`(?m)^tallystick_node_` + metric + `$`).MatchString(body) {
			t.Errorf("no %s", metric)
		}
	}
	if status, _ := get(t, "http://"+n.MetricsAddress()+"/debug/pprof/"); status != http.StatusNotFound {
		t.Errorf("profiles are served to anybody: status %d", status)
	}
}

// The peer metrics count only configured peers. They exclude the node's own address and unconfigured inbound peers.
func TestPeerMetricsCountOnlyConfiguredPeers(t *testing.T) {
	t.Parallel()
	net := newTestnet(t, 2)
	net.o.Configure = func(i int, c *config.Config) {
		devnettest.Quick(i, c)
		if i == 0 {
			c.P2P.Peers = []string{net.files.Identities[0].NodeID + "@" + c.P2P.Listen, strings.Repeat("a", 40) + "@" + net.o.Address(2, layout.PeerPorts)}
		}
	}
	net.startAll()
	_, body := get(t, "http://"+net.nodes[0].MetricsAddress()+"/metrics")
	for _, metric := range []string{"peers_connected 0", "peers_configured 1"} {
		if !strings.Contains(body, "tallystick_node_"+metric+"\n") {
			t.Errorf("no %s", metric)
		}
	}
}

// A validator whose peers are offline is healthy but not ready, and reports why.
func TestValidatorWithoutPeersIsNotReady(t *testing.T) {
	t.Parallel()
	net := newTestnet(t, 2)
	n := net.start(0)
	if h := healthOf(t, n, "/healthz"); !h.OK {
		t.Errorf("%+v", h)
	}
	h := healthOf(t, n, "/readyz")
	if h.OK || !slices.ContainsFunc(h.Reasons, func(s string) bool { return strings.Contains(s, "none of the 1 configured peers") }) {
		t.Errorf("%+v", h)
	}
	net.start(1)
	net.ready(0)
	net.isReady(0)
}

func TestHealthReportsFailureReasons(t *testing.T) {
	t.Parallel()
	// Without its peers the node never starts consensus, so the panic handler can read the round state on this goroutine.
	n := newTestnet(t, 4).start(0)
	n.engine.Consensus.Logger.Error("CONSENSUS FAILURE!!!", "err", "first")
	n.engine.Consensus.Logger.Error("CONSENSUS FAILURE!!!", "err", "second")
	if got := fmt.Sprint(n.monitor.Unhealthy()); !strings.Contains(got, "first") || strings.Contains(got, "second") {
		t.Errorf("reasons %s", got)
	}
	if h := healthOf(t, n, "/healthz"); h.OK {
		t.Errorf("%+v", h)
	}
	n.quiet.Store(true)
	if got := n.monitor.Unready(); !slices.Contains(got, "stopping") {
		t.Errorf("reasons %q", got)
	}
}

// If a port is in use, the error names the setting, and the node releases its resources.
func TestStartNamesTheSettingWhosePortIsInUse(t *testing.T) {
	t.Parallel()
	for ports, setting := range map[int]string{0: "rpc.listen", layout.PeerPorts: "p2p.listen", layout.MetricsPorts: "metrics.listen"} {
		testnet := newTestnet(t, 1)
		address := testnet.o.Address(0, ports)
		taken, err := net.Listen("tcp", address)
		if err != nil {
			t.Fatal(err)
		}
		n, err := New(testnet.o.Configuration(0, testnet.files.Identities), string(testnet.files.Home(0)), Options{
			BlockReaders: new(blockreaders.Services),
			Logger:       testnet.log,
		})
		if err != nil {
			t.Fatal(err)
		}
		err = n.Start(t.Context())
		if err == nil || !strings.Contains(err.Error(), setting) || !strings.Contains(err.Error(), address) {
			t.Errorf("%s: %v", setting, err)
		}
		if err := n.Stop(t.Context()); err != nil {
			t.Errorf("%s: stop: %v", setting, err)
		}
		taken.Close()
		testnet.startAll() // the home is unlocked and usable
	}
}

// exports waits until node i's metrics contain text.
func (n *testnet) exports(i int, text string) {
	n.t.Helper()
	n.until("the metrics contain "+text, func() bool {
		_, body := get(n.t, "http://"+n.nodes[i].MetricsAddress()+"/metrics")
		return strings.Contains(body, text)
	})
}

// messageSpy is a log handler that notes whether a message was logged.
type messageSpy struct {
	slog.Handler
	message string
	seen    *atomic.Bool
}

func (s messageSpy) Enabled(_ context.Context, level slog.Level) bool { return level >= slog.LevelWarn }

func (s messageSpy) WithAttrs([]slog.Attr) slog.Handler { return s }

func (s messageSpy) Handle(_ context.Context, r slog.Record) error {
	if r.Message == s.message {
		s.seen.Store(true)
	}
	return nil
}
