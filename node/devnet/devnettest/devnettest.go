// Package devnettest helps tests that run validators, and reserves ports for them.
package devnettest

import (
	"log/slog"
	"os"
	"testing"
	"time"

	"github.com/tallystick/tallystick/config"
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
