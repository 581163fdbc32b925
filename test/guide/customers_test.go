//go:build long && unix

package guide

import (
	"strings"
	"testing"
)

// The test runs the shell blocks of docs/payments/customers.md in one shell.
func TestCustomersGuideCommandsWork(t *testing.T) {
	script := "set -eu\n" + strings.Join(commands(t, "../../docs/payments/customers.md"), "")
	out := run(t, freshPorts(t, script))
	for _, want := range []string{"clawback: the issuer can take", "EUR         100", "paid 12.34 EUR to", "\nexit code 3", "not created: exit code 3",
		"0x3C44CdDdB6a900fa2b585dd299e03d12FA4293BC,admitted"} {
		if !strings.Contains(out, want) {
			t.Errorf("%q is missing from:\n%s", want, out)
		}
	}
}
