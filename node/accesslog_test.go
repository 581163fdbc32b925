//go:build long

package node

import (
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/tallystick/tallystick/config"
	"github.com/tallystick/tallystick/rpc/apikey"
	"github.com/tallystick/tallystick/tools/recovery"
)

func TestAccessLogIsOnByDefaultAndNeverStopsTheNode(t *testing.T) {
	t.Parallel()
	net := newTestnet(t, 1)
	home, c := string(net.files.Home(0)), net.configuration(0)
	put(t, home, "keys.toml", []byte(apikey.Key{Name: "clerk", Scopes: apikey.Read, Hash: apikey.HashOf("secret")}.Entry()), 0o600)
	c.RPC.KeysFile, c.Explorer.Listen = "keys.toml", "127.0.0.1:0"
	net.o.Configure = func(_ int, settings *config.Config) { *settings = c }
	callBoth := func(n *Node) {
		for _, r := range [][3]string{
			{http.MethodPost, n.RPCAddress(), `{"jsonrpc":"2.0","id":1,"method":"ledger_status"}`},
			{http.MethodGet, n.readers().ExplorerAddress() + "/api/v1/openapi.json", ""},
		} {
			net.until(r[1]+" responds", func() bool {
				request, err := http.NewRequest(r[0], "http://"+r[1], strings.NewReader(r[2]))
				noErrors(t, err)
				request.Close, request.Header = true, http.Header{"Authorization": {"Bearer secret"}, "Content-Type": {"application/json"}}
				response, err := http.DefaultClient.Do(request)
				return err == nil && response.Body.Close() == nil && response.StatusCode == http.StatusOK
			})
		}
	}

	obstacle := put(t, home, "access-log", nil, 0o600) // permissions would not stop root
	n := net.start(0)
	awaitUnwritable := func(value string) {
		net.until("the metric is "+value, func() bool {
			_, metrics := get(t, "http://"+n.MetricsAddress()+"/metrics")
			return strings.Contains(metrics, "\ntallystick_access_log_unwritable "+value+"\n")
		})
	}
	net.ready(0)
	awaitUnwritable("1")
	callBoth(n)
	net.reach(0, net.commit(0, 0)+1)
	noErrors(t, os.Remove(obstacle))
	awaitUnwritable("0")
	callBoth(n)
	net.stop()
	file := filepath.Join(home, "access-log", "node.jsonl")
	text, err := os.ReadFile(file)
	for _, want := range []string{`"reason":"unwritable"`, `"server":"rpc","key":"clerk"`, `"server":"explorer","key":"clerk"`} {
		if !strings.Contains(string(text), want) {
			t.Errorf("the log lacks %s: %v\n%s", want, err, text)
		}
	}

	backup, _, err := recovery.Backup(t.Context(), home, filepath.Join(t.TempDir(), "backup"), quietly)
	noErrors(t, err)
	for _, f := range backup.Files {
		if strings.Contains(f.Path, "access-log") || strings.HasSuffix(f.Path, ".jsonl") {
			t.Errorf("the backup has %s", f.Path)
		}
	}

	noErrors(t, os.Remove(file))
	c.Log.Access = config.AccessLogOff
	callBoth(net.start(0))
	net.stop()
	if files, _ := filepath.Glob(filepath.Join(home, "*", "*.jsonl")); len(files) > 0 {
		t.Errorf("the log is off, but the home has %v", files)
	}
}
