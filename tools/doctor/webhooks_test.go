//go:build long

package doctor

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"sync/atomic"
	"testing"

	"github.com/tallystick/tallystick/config"
)

func TestStuckWebhookIsReportedUntilItRecovers(t *testing.T) {
	t.Parallel()
	var recovered atomic.Bool
	receiver := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		if !recovered.Load() {
			w.WriteHeader(http.StatusRequestEntityTooLarge)
		}
	}))
	t.Cleanup(receiver.Close)
	n := newNetwork(t, 1)
	for name, content := range map[string]string{
		"erp.secret":    "a secret of sufficient length",
		"webhooks.toml": fmt.Sprintf("[[webhook]]\nname = 'erp'\nurl = %q\nsecret_file = 'erp.secret'\nkind = 'newBlocks'\nfrom = 1\n", receiver.URL),
	} {
		if err := os.WriteFile(filepath.Join(string(n.Home(0)), name), []byte(content), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	n.start(0, func(c *config.Config) { c.Webhooks.File = "webhooks.toml" })
	until(t, n.Home(0), "the webhook is reported", func(r *Report) bool { return r.finds("webhooks", "erp is stuck", "413") })
	recovered.Store(true)
	until(t, n.Home(0), "the webhook has recovered", func(r *Report) bool { return !r.finds("webhooks") })
}
