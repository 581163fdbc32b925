//go:build unix

package guide

import (
	"strings"
	"testing"
)

// TestPayments runs every command of docs/PAYMENTS.md in one shell. It is not parallel,
// because it uses the same ports as TestWallets.
func TestPayments(t *testing.T) {
	script := "set -eu\n" + strings.Join(commands(t, "../../docs/PAYMENTS.md"), "")
	out := run(t, otherBase(t, script, "8545"))
	for _, want := range []string{"outcome     paid", " 1000012.34", "outcome     failed: nonce 9 was spent"} {
		if !strings.Contains(out, want) {
			t.Errorf("%q is missing from:\n%s", want, out)
		}
	}
}
