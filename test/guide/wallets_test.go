//go:build long && unix

package guide

import (
	"regexp"
	"slices"
	"strings"
	"testing"
)

func walletsGuide(t *testing.T) []example {
	return printing(paymentGuide(t, "wallets.md"),
		"network     devnet-", "0xf39Fd6e51aad88F6F4ce6aB8827279cffFb92266", "words    ", `memo        "rent for March" (public)`,
		`pays 12.34 USD to 0x70997970C51812dc3A010C7d01b50e0d17dc79C8, reference "invoice-17"`, "asset       USD is 0x", "applied  transfer")
}

// signingGuide returns the commands of docs/payments/signing.md that use key files. cmd/tally and test/e2e run those that
// need a signer program. That program stays in the reader's environment, which the next guide must not notice.
func signingGuide(t *testing.T) []example {
	examples := paymentGuide(t, "signing.md")
	firstHSM := slices.IndexFunc(examples, func(e example) bool { return strings.HasPrefix(e.commands, "softhsm2-util") })
	if firstHSM < 0 {
		t.Fatal("docs/payments/signing.md has no commands for an HSM")
	}
	examples[firstHSM].commands = "export TALLY_SIGNER_COMMAND=false\n"
	return printing(examples[:firstHSM+1],
		"network     devnet-", "unknown     asset 0x", "applied  transfer",
		"total       0xf39Fd6e51aad88F6F4ce6aB8827279cffFb92266 pays 100 USD and receives 1.5 TALLY", "applied  transfer",
		"applied  setKeys", "shared.json has 2 signatures", "weight 2 of 2, complete", "applied  transfer")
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
