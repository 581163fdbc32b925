//go:build long && unix

package guide

import (
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/tallystick/tallystick/node/devnet/devnettest"
)

// The test runs every command of docs/payments/wallets.md, and those of docs/payments/signing.md that use key files. Each
// page gets its own shell and ports. cmd/tally and test/e2e run the commands that need a signer program.
func TestWalletsAndSigningGuideCommandsWork(t *testing.T) {
	t.Parallel()
	signing := commands(t, "../../docs/payments/signing.md")
	firstHSM := slices.IndexFunc(signing, func(block string) bool { return strings.HasPrefix(block, "softhsm2-util") })
	if firstHSM < 0 {
		t.Fatal("docs/payments/signing.md has no commands for an HSM")
	}
	var out string
	for _, blocks := range [][]string{commands(t, "../../docs/payments/wallets.md"), signing[:firstHSM]} {
		var script strings.Builder
		fmt.Fprintln(&script, "set -eu")
		for i, block := range blocks {
			fmt.Fprintf(&script, "echo '== %d'\n%s", i, block)
		}
		out += run(t, otherBase(t, script.String(), "8545"))
	}
	for _, want := range []struct {
		text  string
		times int
	}{
		{"network     devnet-", 5}, // printed by status, and before signing
		{"0xf39Fd6e51aad88F6F4ce6aB8827279cffFb92266", 5},
		{"words    ", 1},
		{"pays 12.34 USD to 0x70997970C51812dc3A010C7d01b50e0d17dc79C8, reference \"invoice-17\"", 1},
		{"memo        \"rent for March\" (public)", 1},
		{"asset       USD is 0x", 1},
		{"unknown     asset 0x", 1},
		{"total       0xf39Fd6e51aad88F6F4ce6aB8827279cffFb92266 pays 100 USD and receives 1.5 TALLY", 1},
		{"applied  transfer", 4},
		{"applied  setKeys", 1},
		{"weight 2 of 2, complete", 1},
		{"shared.json has 2 signatures", 1},
	} {
		if got := strings.Count(out, want.text); got < want.times {
			t.Errorf("%q is shown %d times, want %d", want.text, got, want.times)
		}
	}
	if t.Failed() {
		t.Log(out)
	}
}

// The guide must include the commands that a reader needs to set up MetaMask.
func TestWalletsGuideHasTheSetupCommands(t *testing.T) {
	blocks := strings.Join(commands(t, "../../docs/payments/wallets.md"), "")
	for _, want := range []string{"tally status", "tally asset show", "tally asset list", "tally key export", "tally key import"} {
		if !regexp.MustCompile(`(?m)^` + want + " ").MatchString(blocks) {
			t.Errorf("the guide has no command %q", want)
		}
	}
}

// otherBase replaces the guide's base port in a script with the start of a free port range for a four-validator devnet.
func otherBase(t *testing.T, script, guides string) string {
	t.Helper()
	return regexp.MustCompile(`\b`+guides+`\b`).ReplaceAllString(script, strconv.Itoa(devnettest.FreePorts(t, 4)))
}
