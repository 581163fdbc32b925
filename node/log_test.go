package node

import (
	"encoding/json"
	"strings"
	"testing"

	"github.com/tallystick/tallystick/config"
)

func TestLoggerUsesTheConfiguredFormatAndLevel(t *testing.T) {
	var out strings.Builder
	log := NewLogger(&out, config.Log{Format: "json", Level: "warn"})
	log.Info("hidden")
	log.Warn("shown", "n", 1)
	var record map[string]any
	if err := json.Unmarshal([]byte(out.String()), &record); err != nil || record["msg"] != "shown" || record["n"] != 1.0 {
		t.Errorf("%v in %q", err, out.String())
	}
	out.Reset()
	NewLogger(&out, config.Log{Format: "text", Level: "debug"}).Debug("shown")
	if !strings.Contains(out.String(), "msg=shown") {
		t.Errorf("got %q", out.String())
	}
}
