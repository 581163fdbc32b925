//go:build long

package node

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/tallystick/tallystick/config"
	"github.com/tallystick/tallystick/node/devnet/devnettest"
	"github.com/tallystick/tallystick/node/setup/nodehome"
)

// A validator restarts behind its network, with three new webhooks, and with the file that release 0.9.0 leaves after a restore.
func TestNewWebhookStartsOnlyWithAFromThatTheNetworkHasReached(t *testing.T) {
	t.Parallel()
	const late = 3
	net := newTestnet(t, 4)
	net.lively()
	net.startAll()
	net.commit(0, 0)
	net.stop(late)
	home := nodehome.Dir(net.files.Home(late))
	noErrors(t, os.WriteFile(filepath.Join(home.DataDir(), "restored"), nil, 0o600))
	net.commit(0, 1)
	net.commit(0, 2)
	missed := net.commit(0, 3)

	dir, tables := t.TempDir(), ""
	for name, from := range map[string]string{"none": "", "missed": fmt.Sprint("from = ", missed), "future": "from = 1000000"} {
		tables += fmt.Sprintf("[[webhook]]\nname = %q\nurl = 'http://%s'\nsecret_file = 'secret'\n%s\n", name, devnettest.FreeAddress(t), from)
	}
	noErrors(t, os.WriteFile(filepath.Join(dir, "secret"), []byte(strings.Repeat("s", 32)), 0o600),
		os.WriteFile(filepath.Join(dir, "webhooks.toml"), []byte(tables), 0o600))
	usual := net.o.Configure
	net.o.Configure = func(i int, c *config.Config) {
		usual(i, c)
		c.Webhooks.File = filepath.Join(dir, "webhooks.toml")
	}
	net.start(late)

	stored := func(name string) string {
		text, _ := os.ReadFile(filepath.Join(home.WebhooksDir(), name+".json")) // it may not exist yet
		return string(text)
	}
	net.until("both heights are checked", func() bool { return stored("missed") != "" && stored("future") != "" })
	if stored("none") != "" || !strings.Contains(stored("missed"), `"cursor":{`) || !strings.Contains(stored("future"), `"cursor":null`) {
		t.Errorf("without from: %s; with a missed block: %s; with a future block: %s", stored("none"), stored("missed"), stored("future"))
	}
	net.stop(0) // the chain now needs the restarted validator's votes
	net.commit(late, 4)
}
