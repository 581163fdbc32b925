//go:build long && unix

package guide

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
)

// checklist returns a script that completes docs/network/go-live.md as Bank A, in the founding guide's network of two. The
// page's code blocks become the shell functions of the scenario in testdata/golive.sh.
func checklist(t *testing.T) string {
	t.Helper()
	names := []string{
		"genesis", "asset", "issuer", "validators", "retention", "admin", "key_copy", "api", "api_keys",
		"health", "can_stop", "backup", "monitoring", "payment", "receipt", "audit", "reserve", "conversion",
	}
	blocks := commands(t, "../../docs/network/go-live.md")
	if len(blocks) != len(names) {
		t.Fatalf("the checklist has %d code blocks, and the scenario runs %d", len(blocks), len(names))
	}
	examples := strings.NewReplacer(
		"/srv/tally", "bank-a", "/mnt/", "mnt/", "/etc/prometheus/", "", "node.bank-a.example:8545", "127.0.0.1:4201",
		"127.0.0.1:9464", "127.0.0.1:4301", "ISSUER-ADDRESS", "$BANK_A", "ADMIN-ADDRESS", "$BANK_A", "PAYEE-ADDRESS", "$BANK_A",
		"PAYER-KEYS", "bank-b/keys --yes", "TRANSACTION-HASH", "$HASH", "BANK-ISSUER-ADDRESS", "$ISSUER_A",
		"CUSTOMER-KEYS", "customer-A --yes", "OTHER-BANKS-CUSTOMER", "$CUSTOMER_B", "https://explorer.bank-a.example", "http://127.0.0.1:4401",
		"period=today", "from=2020-01-01", // a day can end during the test
	)
	rules, err := filepath.Abs("../../deploy/alerts.yml")
	if err != nil {
		t.Fatal(err)
	}
	var script strings.Builder
	fmt.Fprintf(&script, "RULES=%q\n", rules)
	if _, err := exec.LookPath("promtool"); err != nil && os.Getenv("CI") != "true" {
		t.Log("promtool (Debian's prometheus) is missing, so the checklist's item for monitoring is not run")
		script.WriteString("RULES=\n")
	}
	for i, block := range blocks {
		fmt.Fprintf(&script, "check_%s() {\n%s}\n", names[i], examples.Replace(block))
	}
	scenario, err := os.ReadFile("testdata/golive.sh")
	if err != nil {
		t.Fatal(err)
	}
	return script.String() + string(scenario)
}
