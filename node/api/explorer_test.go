package api

import (
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/tallystick/tallystick/config"
	"github.com/tallystick/tallystick/node/setup/nodehome"
	"github.com/tallystick/tallystick/rpc"
	"github.com/tallystick/tallystick/rpc/jsonrpc"
)

func TestReloadWarnsThatNewExplorerKeysAreNotInEffect(t *testing.T) {
	keys := filepath.Join(t.TempDir(), "keys.toml")
	if err := os.WriteFile(keys, nil, 0o600); err != nil {
		t.Fatal(err)
	}
	var log strings.Builder
	c := config.Default()
	c.Explorer.Listen = "127.0.0.1:0"
	s, err := New(Options{
		Config: c, SetPeers: func([]string) {}, Home: nodehome.Dir(t.TempDir()), Registry: prometheus.NewRegistry(), Log: slog.New(slog.NewTextHandler(&log, nil)),
	})
	if err != nil {
		t.Fatal(err)
	}
	s.RPC = new(rpc.Server)
	if s.RPC.Server, err = jsonrpc.NewServer(jsonrpc.Options{}); err != nil {
		t.Fatal(err)
	}
	c.RPC.KeysFile, c.Explorer.KeysFile = keys, keys
	if err := s.Reload(c); err != nil {
		t.Fatal(err)
	}
	for _, want := range []string{`level=ERROR msg="the new explorer.keys_file is not in effect`, "shows the whole ledger"} {
		if !strings.Contains(log.String(), want) {
			t.Errorf("the log lacks %q:\n%s", want, &log)
		}
	}
}

func TestReloadAdvisesARestartIfTheExplorersKeysFileSettingIsRestored(t *testing.T) {
	home, c := nodehome.Dir(t.TempDir()), config.Default()
	if err := os.WriteFile(home.KeysRequiredFile("explorer"), nil, 0o600); err != nil {
		t.Fatal(err)
	}
	c.Explorer.Listen = "127.0.0.1:0"
	running := c.Explorer
	c.RPC.KeysFile, c.Explorer.KeysFile = "keys.toml", "keys.toml"
	var log strings.Builder
	warnOfReloadedExplorer(running, c, home, slog.New(slog.NewTextHandler(&log, nil)))
	if got := log.String(); strings.Count(got, "\n") != 1 || !strings.Contains(got, "restart the node") {
		t.Errorf("want only the advice to restart:\n%s", got)
	}
}
