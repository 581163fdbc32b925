//go:build long

package node

import (
	"log/slog"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/tallystick/tallystick/node/blockreaders"
	"github.com/tallystick/tallystick/rpc/apikey"
	"github.com/tallystick/tallystick/tools/recovery"
)

func TestUnsettingKeysFileDoesNotDisableAuth(t *testing.T) {
	net := newTestnet(t, 1)
	home, lost := string(net.files.Home(0)), net.configuration(0)
	lost.Explorer.Listen = "127.0.0.1:0"
	keyed := lost
	keyed.RPC.KeysFile, keyed.Explorer.KeysFile = "keys.toml", "keys.toml"
	put(t, home, "keys.toml", []byte(apikey.Key{Name: "staff", Scopes: apikey.Read, Hash: apikey.HashOf("staff")}.Entry()), 0o600)

	var n *Node
	restart := func(withKeys bool, wantLogged ...string) {
		t.Helper()
		net.stop()
		c, log := lost, &logText{}
		if withKeys {
			c = keyed
		}
		_, err := net.files.WriteConfig(0, c)
		noErrors(t, err)
		n, err = New(c, home, Options{BlockReaders: new(blockreaders.Services), Logger: slog.New(slog.NewTextHandler(log, nil))})
		noErrors(t, err)
		net.nodes[0] = n
		noErrors(t, n.Start(t.Context()))
		net.ready(0)
		for _, want := range wantLogged {
			if !strings.Contains(log.String(), want) {
				t.Errorf("the log lacks %q:\n%s", want, log)
			}
		}
	}
	expect := func(secret string, rpcStatus, explorerStatus int) {
		t.Helper()
		check := func(method, address string, want int) {
			t.Helper()
			r, err := http.NewRequest(method, "http://"+address, nil)
			noErrors(t, err)
			r.Close, r.Header = true, http.Header{"Content-Type": {"application/json"}, "Authorization": {"Bearer " + secret}}
			response, err := http.DefaultClient.Do(r)
			noErrors(t, err)
			if response.Body.Close(); response.StatusCode != want {
				t.Errorf("%s with the key %q: status %d, want %d", method, secret, response.StatusCode, want)
			}
		}
		check(http.MethodPost, n.RPCAddress(), rpcStatus)
		check(http.MethodGet, n.readers().ExplorerAddress()+"/api/v1/openapi.json", explorerStatus)
	}

	restart(true)
	errorContains(t, n.api.Reload(lost), "never turns API keys off")
	expect("revoked", 401, 401)
	expect("staff", 200, 200)

	restart(false, `ERROR msg="rpc.keys_file is not set`, `ERROR msg="explorer.keys_file is not set`)
	expect("", 401, 503)
	expect("revoked", 401, 503)
	net.commit(0, 0)
	errorContains(t, n.api.Reload(lost), "never turns API keys off")
	noErrors(t, n.api.Reload(keyed))
	net.until("the explorer has its keys again", func() bool {
		response, err := http.Get("http://" + n.readers().ExplorerAddress() + "/api/v1/openapi.json")
		return err == nil && response.Body.Close() == nil && response.StatusCode == http.StatusUnauthorized
	})
	expect("staff", 200, 200)

	dir := filepath.Join(t.TempDir(), "backup")
	b, _, err := recovery.Backup(t.Context(), home, dir, quietly)
	noErrors(t, err)
	if _, err := b.StoredFile(t.Context(), "keys-required-rpc"); err == nil {
		t.Error("the backup contains the marker")
	}

	// Setting TALLY_RPC_KEYS_FILE to "" explicitly disables API keys, only for the RPC server and only at startup. They
	// stay disabled on later starts without the variable.
	t.Setenv("TALLY_RPC_KEYS_FILE", "")
	errorContains(t, n.api.Reload(lost), "never turns API keys off")
	restart(false, `WARN msg="API keys have been turned off`)
	expect("", 200, 503)
	noErrors(t, os.Unsetenv("TALLY_RPC_KEYS_FILE"))
	t.Setenv("TALLY_EXPLORER_KEYS_FILE", "")
	restart(false)
	expect("", 200, 200)

	// If a reload enables API keys, they are still required after a restart without the setting.
	noErrors(t, n.api.Reload(keyed))
	restart(false)
	expect("", 401, 503)
}
