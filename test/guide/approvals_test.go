//go:build long && unix

package guide

import (
	"strings"
	"testing"

	"github.com/tallystick/tallystick/node/devnet/devnettest"
)

// The test runs the commands of docs/payments/approvals.md in one shell, on other ports. test/e2e/approvals.test.mjs
// follows the steps in the browser.
func TestApprovalsGuideCommandsWork(t *testing.T) {
	t.Parallel()
	const guide = "../../docs/payments/approvals.md"
	address := devnettest.FreeAddress(t)
	script := strings.NewReplacer(
		"approvals serve ", "approvals serve --listen "+address+" ",
		"approvals nonce ", "approvals nonce --service http://"+address+" ",
		"approvals submit ", "approvals submit --service http://"+address+" ",
	).Replace(otherBase(t, strings.Join(commands(t, guide), ""), "8545"))
	out := run(t, "set -eu\n"+script)
	for _, want := range []string{"applied  setKeys", "pays 1330.5 USD", "http://" + address + "/drafts/0x", "outcome     paid"} {
		if !strings.Contains(out, want) {
			t.Errorf("the output lacks %q:\n%s", want, out)
		}
	}
}
