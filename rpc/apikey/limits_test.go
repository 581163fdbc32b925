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

func TestLoadRestrictsBoundKeysByDefault(t *testing.T) {
	customer, err := ParseOperations(CustomerOperations)
	if err != nil || customer.Allows(ledger.KindCreateAsset) {
		t.Fatalf("a customer can submit %v, %v", customer.Names(), err)
	}
	bound, issue := Bind([20]byte{1}), Operations(1<<ledger.KindIssue)
	for name, tc := range map[string]struct {
		entry      Key
		operations Operations
		limits     Limits
	}{
		"staff":    {Key{Scopes: Submit}, 0, Limits{}},
		"customer": {Key{Scopes: Submit, Binding: bound}, customer, Limits{20, 32, 16, 16}},
		"reader":   {Key{Scopes: Read, Binding: bound}, 0, Limits{0, 32, 16, 16}},
		"payroll":  {Key{Scopes: Submit, Binding: bound, Limits: Limits{LegRate: 5000}}, customer, Limits{5000, 32, 16, 16}},
		"gateway":  {Key{Scopes: Read, Binding: bound, Limits: Limits{MaxConnections: 1_000_000}}, 0, Limits{0, 0, 16, 16}},
		"issuer":   {Key{Scopes: Submit, Binding: bound, Operations: issue, Limits: Limits{1, 2, 3, 400}}, issue, Limits{1, 2, 3, 400}},
	} {
		path := filepath.Join(t.TempDir(), "keys.toml")
		tc.entry.Name = name
		if err := os.WriteFile(path, []byte(tc.entry.Entry()), 0o600); err != nil {
			t.Fatal(err)
		}
		keys, err := Load(path, slog.New(slog.DiscardHandler))
		if err != nil || keys[0].Operations != tc.operations || keys[0].Limits != tc.limits {
			t.Errorf("%s: %+v, %v", name, keys, err)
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
