//go:build long && unix

package guide

import (
	"fmt"
	"os"
	"strings"
	"testing"
)

// TestRepeatedReconciliationPaysNothingTwice follows "Payment runs" in docs/recover/lost-payments.md after a real loss of blocks.
// The page's code blocks become the shell functions of the scenario in testdata/lostpayments.sh.
func TestRepeatedReconciliationPaysNothingTwice(t *testing.T) {
	t.Parallel()
	names := []string{"pay_due", "write_missing", "pay_missing"}
	blocks := commands(t, "../../docs/recover/lost-payments.md")
	if len(blocks) != len(names) {
		t.Fatalf("the page has %d code blocks, and the scenario runs %d", len(blocks), len(names))
	}
	examples := strings.NewReplacer("--asset EUR", `--asset EUR --keys node/keys --yes --timeout 5m "$@"`)
	var script strings.Builder
	for i, block := range blocks {
		fmt.Fprintf(&script, "%s() {\n%s}\n", names[i], examples.Replace(block))
	}
	scenario, err := os.ReadFile("testdata/lostpayments.sh")
	if err != nil {
		t.Fatal(err)
	}
	run(t, freshPorts(t, script.String()+string(scenario)))
}
