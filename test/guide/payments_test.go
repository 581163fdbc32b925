//go:build long && unix

package guide

import (
	"strings"
	"testing"
)

// The test runs every command of docs/PAYMENTS.md and docs/reference/retries.md in one shell, on unused ports.
func TestPaymentsGuideCommandsWork(t *testing.T) {
	script := "set -eu\n" + strings.Join(commands(t, "../../docs/PAYMENTS.md"), "")
	script += strings.Join(commands(t, "../../docs/reference/retries.md"), "")
	out := run(t, otherBase(t, script, "8545"))
	for _, want := range []string{"idem:139faf69", " 1000012.34", "outcome     failed: nonce 9 was spent"} {
		if !strings.Contains(out, want) {
			t.Errorf("%q is missing from:\n%s", want, out)
		}
	}
}

// The test runs every command of docs/payments/bulk.md in one shell.
func TestBulkPaymentsGuideCommandsWork(t *testing.T) {
	script := "set -eu\n" + strings.Join(commands(t, "../../docs/payments/bulk.md"), "")
	out := run(t, otherBase(t, script, "8545"))
	for _, want := range []string{"1200.00,INV-2026-001,unsent", "exit code 11", "INV-2026-002,skipped", "INV-2026-003,paid", "applied  transfer"} {
		if !strings.Contains(out, want) {
			t.Errorf("%q is missing from:\n%s", want, out)
		}
	}
}

// The test runs every command of docs/payments/allowances.md in one shell.
func TestAllowancesGuideCommandsWork(t *testing.T) {
	script := "set -eu\n" + strings.Join(commands(t, "../../docs/payments/allowances.md"), "")
	out := run(t, otherBase(t, script, "8545"))
	for _, want := range []string{"paid 42.5 USD", "INV-2,paid", "applied  admitFor", "applied  issueFor", "to redeem USD", "applied  revokeAllAllowances"} {
		if !strings.Contains(out, want) {
			t.Errorf("%q is missing from:\n%s", want, out)
		}
	}
}
