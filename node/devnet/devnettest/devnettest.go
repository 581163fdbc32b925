// Package devnettest helps tests that run validators in their own process.
package devnettest

import (
	"fmt"
	"log/slog"
	"math/rand/v2"
	"net"
	"os"
	"testing"
	"time"

	"github.com/tallystick/tallystick/config"
	"github.com/tallystick/tallystick/node/setup/layout"
)

// Patience is the timeout for every wait in a test. It is generous because the machine may be slow or
// paused.
const Patience = 5 * time.Minute

// Quick configures a validator with a short heartbeat and small caches.
func Quick(_ int, c *config.Config) {
	c.Consensus.HeartbeatInterval = time.Second
	c.State.CacheBytes = 8 << 20
	c.Admission.SignerCacheBytes = 8 << 20
}

// Log returns a logger that discards its output unless TEST_NODE_LOG is set.
func Log() *slog.Logger {
	if os.Getenv("TEST_NODE_LOG") == "" {
		return slog.New(slog.DiscardHandler)
	}
	return slog.New(slog.NewTextHandler(os.Stderr, &slog.HandlerOptions{Level: slog.LevelDebug}))
}

// FreePorts returns a base port for o. Until the test ends, no other test in any process gets the same ports.
func FreePorts(t testing.TB, o layout.Network) int {
	t.Helper()
	var problems error
	for range 100 {
		// The range is below the ephemeral ports and separate from other packages' tests (docs/decisions/0005).
		// Each network gets 400 ports, which are reserved by listening on the last of them.
		o.BasePort = 12_000 + 400*rand.IntN(20)
		taken, err := net.Listen("tcp", fmt.Sprint("127.0.0.1:", o.BasePort+399))
		if err == nil {
			if err = o.CheckPorts(); err == nil {
				t.Cleanup(func() { taken.Close() })
				return o.BasePort
			}
			taken.Close()
		}
		problems = err
	}
	t.Fatal("no free ports: ", problems)
	return 0
}

// Replace overwrites a file with data, or removes it if data is nil, until the test ends.
func Replace(t *testing.T, path string, data []byte) {
	t.Helper()
	old, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	if data == nil {
		err = os.Remove(path)
	} else {
		err = os.WriteFile(path, data, 0o600)
	}
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if err := os.WriteFile(path, old, 0o600); err != nil {
			t.Error(err)
		}
	})
}
