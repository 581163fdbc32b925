//go:build long

package node

import (
	"fmt"
	"io"
	"log/slog"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/tallystick/tallystick/config"
	"github.com/tallystick/tallystick/node/api"
	"github.com/tallystick/tallystick/node/devnet/devnettest"
	"github.com/tallystick/tallystick/rpc/apikey"
)

func TestValidatorWithOpenServersVotesAndClosesOnlyThem(t *testing.T) {
	net, log := newTestnet(t, 1), &logText{}
	net.log = slog.New(slog.NewTextHandler(log, nil))
	net.o.Configure = func(i int, c *config.Config) {
		devnettest.Quick(i, c)
		c.RPC.Listen, c.Explorer.Listen = "192.0.2.1:0", "192.0.2.1:0" // reserved addresses, so a node that opens them fails to start
	}
	n := net.start(0)
	net.ready(0)
	height := net.commit(0, 0)
	if rpc, explorer := n.RPCAddress(), n.readers().ExplorerAddress(); rpc != "" || explorer != "" {
		t.Fatalf("JSON-RPC listens on %q, and the explorer on %q", rpc, explorer)
	}
	net.until("the explorer does not hold back pruning", func() bool { return n.readers().Needs()["the explorer"].Above >= height })
	for path, want := range map[string]string{"/healthz": "", "/readyz": "", "/metrics": "tallystick_node_unsafe_settings 2"} {
		response, err := http.Get("http://" + n.MetricsAddress() + path)
		noErrors(t, err)
		body, err := io.ReadAll(response.Body)
		noErrors(t, err, response.Body.Close())
		if response.StatusCode != http.StatusOK || !strings.Contains(string(body), want) {
			t.Errorf("%s: status %d, or no %q in:\n%s", path, response.StatusCode, want, body)
		}
	}

	corrected := net.configuration(0)
	corrected.RPC.Listen, corrected.Explorer.Listen = "127.0.0.1:0", "127.0.0.1:0"
	noErrors(t, n.api.Reload(corrected))
	for _, want := range []string{"listen on 127.0.0.1", "rpc.public = true", "explorer.public = true", "JSON-RPC stays closed until you restart"} {
		if !strings.Contains(log.String(), want) {
			t.Errorf("the log lacks %q:\n%s", want, log)
		}
	}
	net.stop()
	net.o.Configure = func(_ int, c *config.Config) { *c = corrected }
	if n = net.start(0); n.RPCAddress() == "" || n.readers().ExplorerAddress() == "" {
		t.Error("a server is still closed")
	}
}

func TestValidatorWithKeysOverPlainHTTPVotesAndReloads(t *testing.T) {
	net, log := newTestnet(t, 1), &logText{}
	net.log = slog.New(slog.NewTextHandler(log, nil))
	put(t, string(net.files.Home(0)), "keys.toml", nil, 0o600)
	c := net.configuration(0)
	c.RPC.KeysFile, c.RPC.Listen, c.Explorer.Listen = "keys.toml", "192.0.2.1:0", "192.0.2.1:0" // a node that opens them fails to start
	net.o.Configure = func(_ int, settings *config.Config) { *settings = c }
	n := net.start(0)
	net.ready(0)
	net.commit(0, 0)
	net.exports(0, "tallystick_node_unsafe_settings 2")
	noErrors(t, n.api.Reload(c)) // the operator can still change peers
	c.RPC.TrustedProxies = []string{"192.0.2.2"}
	noErrors(t, n.api.Reload(c))
	for _, want := range []string{"without TLS", "JSON-RPC stays closed until you restart", "web server stays closed until you restart"} {
		if !strings.Contains(log.String(), want) {
			t.Errorf("the log lacks %q:\n%s", want, log)
		}
	}
}

func TestValidatorWithPathsThatAreNotLocalVotesAndKeepsItsData(t *testing.T) {
	const bucket, keywords = "s3://bank:geheim@bucket/x", "host=db password=geheim"
	net, log := newTestnet(t, 1), &logText{}
	home := string(net.files.Home(0))
	restart := func(prefix string) *Node {
		net.stop()
		net.o.Configure = func(i int, c *config.Config) {
			devnettest.Quick(i, c)
			c.Storage.Archive, c.Explorer.Database, c.Explorer.Listen = prefix+bucket, prefix+keywords, "127.0.0.1:0"
		}
		n := net.start(0)
		net.ready(0)
		return n
	}
	archiving := func(n *Node, want bool) {
		t.Helper()
		net.until(fmt.Sprintf("archiving is %t", want), func() bool {
			families, _ := n.registry.Gather()
			for _, f := range families {
				if f.GetName() == "tallystick_archive_failing" {
					return (f.Metric[0].GetGauge().GetValue() == 0) == want
				}
			}
			return false
		})
	}
	restart("./") // stores the data under the same names as 0.8.0
	net.commit(0, 0)
	net.until("the archive exists", func() bool {
		_, err := os.Stat(filepath.Join(home, bucket, "genesis.json"))
		return err == nil
	})

	net.stop()
	net.log = slog.New(slog.NewTextHandler(log, nil))
	n := restart("")
	height := net.commit(0, 1)
	archiving(n, false)
	net.until("the closed explorer holds back pruning", func() bool {
		r, listed := n.readers().Needs()["the explorer"]
		return listed && r.Above == 0 && !r.Starting
	})
	if text := log.String(); strings.Contains(text, "geheim") || !strings.Contains(text, "put ./ before") || n.readers().ExplorerAddress() != "" {
		t.Errorf("the explorer listens on %q, and the log is:\n%s", n.readers().ExplorerAddress(), text)
	}
	remote := net.configuration(0)
	remote.RPC.KeysFile = bucket + "/keys.toml"
	if err := n.api.Reload(remote); err == nil || strings.Contains(err.Error(), "geheim") {
		t.Errorf("reload with a URL as the key file: %v", err)
	}
	if _, err := api.New(api.Options{Config: remote, Home: net.files.Home(0)}); err == nil || strings.Contains(err.Error(), "geheim") {
		t.Errorf("start with a URL as the key file: %v", err)
	}

	n = restart("./")
	archiving(n, true)
	net.until("the explorer continues", func() bool { return n.readers().Needs()["the explorer"].Above >= height })
}

func TestExplorerRequiresTheKeysOfJSONRPCUnlessItIsPublic(t *testing.T) {
	net := newTestnet(t, 1)
	for _, name := range []string{"first", "second"} {
		put(t, string(net.files.Home(0)), name+".toml", []byte(apikey.Key{Name: name, Scopes: apikey.Read, Hash: apikey.HashOf(name)}.Entry()), 0o600)
	}
	c := net.configuration(0)
	c.Explorer.Listen, c.Explorer.AllowedOrigins = "127.0.0.1:0", []string{"https://app.example"}
	net.o.Configure = func(_ int, settings *config.Config) { *settings = c }
	n := net.start(0)
	expect := func(secret string, want int) {
		t.Helper()
		net.until(fmt.Sprintf("the key %q gets status %d", secret, want), func() bool {
			r, err := http.NewRequest(http.MethodGet, "http://"+n.readers().ExplorerAddress()+"/api/v1/openapi.json", nil)
			noErrors(t, err)
			r.Close, r.Header = true, http.Header{"Authorization": {"Bearer " + secret}, "Origin": c.Explorer.AllowedOrigins}
			response, err := http.DefaultClient.Do(r)
			return err == nil && response.Body.Close() == nil && response.StatusCode == want && response.Header.Get("Access-Control-Allow-Origin") != ""
		})
	}
	restart := func() {
		net.stop()
		n = net.start(0)
	}
	expect("", 200)

	for _, name := range []string{"first", "second"} {
		c.RPC.KeysFile = name + ".toml"
		noErrors(t, n.api.Reload(c))
		expect("", 401)
		expect(name, 200)
	}
	expect("first", 401)
	mistyped := c
	mistyped.Explorer.KeysFile = "missing.toml"
	errorContains(t, n.api.Reload(mistyped), "explorer.keys_file")
	restart()
	expect("", 401)
	expect("second", 200)

	c.RPC.KeysFile = "" // a lost setting opens neither server
	restart()
	expect("", 503)

	c.RPC.KeysFile, c.Explorer.Public = "first.toml", true // the inherited keys have left no marker
	restart()
	expect("", 200)
}
