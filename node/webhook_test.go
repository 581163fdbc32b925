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

// A node loses its data and joins again. The webhook that was configured at that time must not resume at the next block,
// whereas a webhook that is added later does.
func TestWebhookThatLostItsCursorStopsAfterAJoin(t *testing.T) {
	t.Parallel()
	const lost = 3
	net := newTestnet(t, 4)
	net.lively()
	net.startAll()
	last := net.commit(0, 0)
	for i := range lost {
		net.snapshot(i, last)
	}
	net.stop(lost)
	home := nodehome.Dir(net.files.Home(lost))
	noErrors(t, os.RemoveAll(home.DataDir()))
	if _, err := net.join(lost); err != nil {
		t.Fatal(err)
	}

	dir, tables := t.TempDir(), ""
	noErrors(t, os.WriteFile(filepath.Join(dir, "secret"), []byte(strings.Repeat("s", 32)), 0o600))
	net.o.Configure = func(i int, c *config.Config) {
		devnettest.Quick(i, c)
		c.Webhooks.File = filepath.Join(dir, "webhooks.toml")
	}
	for _, name := range []string{"old", "new"} {
		tables += fmt.Sprintf("[[webhook]]\nname = %q\nurl = 'http://%s'\nsecret_file = 'secret'\n", name, devnettest.FreeAddress(t))
		noErrors(t, os.WriteFile(filepath.Join(dir, "webhooks.toml"), []byte(tables), 0o600))
		net.startWithoutPeers(lost)
	}
	for name, want := range map[string]string{"old": `"cursor":null`, "new": `"cursor":{`} {
		if stored, err := os.ReadFile(filepath.Join(home.WebhooksDir(), name+".json")); !strings.Contains(string(stored), want) {
			t.Errorf("the webhook %s has %s, want %s: %v", name, stored, want, err)
		}
	}
}
