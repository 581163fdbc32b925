package apikey

import (
	"log/slog"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/tallystick/tallystick/ledger"
)

func TestParseOperationsAcceptsEveryLedgerOperation(t *testing.T) {
	for _, name := range ledger.KindNames() {
		if o, err := ParseOperations([]string{name}); err != nil || !slices.Equal(o.Names(), []string{name}) {
			t.Errorf("%s: %v, %v", name, o.Names(), err)
		}
	}
}

func TestTruncatedFileNeverYieldsAKeyWithoutItsOperationListOrLimits(t *testing.T) {
	key := Key{Name: "a", Scopes: Submit, Operations: 1 << ledger.KindTransfer, Limits: Limits{1, 2, 3, 4}}
	text := key.Entry()
	for end := 1; end <= len(text); end++ {
		keys, err := Parse([]byte(text[:end]))
		if err == nil && !keys[0].Equal(key) || err != nil && end == len(text) {
			t.Errorf("%q: %+v, %v", text[:end], keys, err)
		}
	}
}

func TestInvalidKeyOperationsAndLimitsAreRejected(t *testing.T) {
	for _, line := range []string{
		`operations = []`, `operations = [""]`, `operations = ["unknown"]`, `operations = "transfer"`, `operation = ["transfer"]`,
		`leg_rate = 0`, `max_connections = -1`, `max_subscriptions = 1.5`, `max_waiting = 9999999999`,
	} {
		if _, err := Parse([]byte(Key{Name: "a", Scopes: Submit}.Entry() + line)); err == nil {
			t.Errorf("%s was accepted", line)
		}
	}
}

func TestAPIKeysStayRequiredIfTheMarkerFileIsInaccessible(t *testing.T) {
	dir := t.TempDir()
	var text strings.Builder
	log := slog.New(slog.NewTextHandler(&text, nil))
	if !Remember(MarkerFile(filepath.Join(dir, "missing", "marker")), "keys.toml", false, log) || !strings.Contains(text.String(), "cannot record") {
		t.Errorf("a marker that cannot be written: %s", &text)
	}
	if err := os.WriteFile(filepath.Join(dir, "file"), nil, 0o600); err != nil {
		t.Fatal(err)
	}
	if !Remember(MarkerFile(filepath.Join(dir, "file", "marker")), "", false, log) {
		t.Error("a marker that cannot be read counts as absent")
	}
}
