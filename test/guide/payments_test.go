//go:build long && unix

package guide

import (
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/tallystick/tallystick/node/devnet/devnettest"
)

// The test follows every guide that uses the shared setup. TestIncidentRecipesWork also plays the thieves of incidents.md.
func TestPaymentGuidesWorkInSequence(t *testing.T) {
	t.Parallel()
	followGuides(t, devnettest.FreePorts(t, 4),
		modellingGuide(t),
		retriesGuide(t),
		firstPayment(t),
		signingGuide(t),
		incidentsGuide(t),
		walletsGuide(t),
		paymentGuide(t, "assets.md"),
		depositsGuide(t),
		holdsGuide(t),
		allowancesGuide(t),
		approvalsGuide(t),
		bulkGuide(t),
		customersGuide(t))
}

// followGuides pastes the setup of docs/payments/README.md into one shell, and then follows the guides one after another, as
// a reader would. The reader's own home must remain untouched.
func followGuides(t *testing.T, base int, guides ...[]example) {
	t.Helper()
	checkExamples(t, slices.Concat(
		[]example{{commands: "own_home=$HOME\n"}},
		paymentGuide(t, "README.md"),
		slices.Concat(guides...),
		[]example{{commands: "stop_devnet; test ! -e \"$own_home/.tallystick\"\n"}},
	), base)
}

func paymentGuide(t *testing.T, page string) []example {
	t.Helper()
	return readExamples(t, "../../docs/payments/"+page)
}

// printing joins the examples of a page that shows no output. Together, they must print each of the texts, in order.
func printing(examples []example, texts ...string) []example {
	var all example
	for _, e := range examples {
		all.commands += e.commands
	}
	for _, text := range texts {
		all.shown += "…" + text + "…\n"
	}
	return []example{all}
}

// repeatKeyed repeats each command that has an idempotency key, which must change none of the amounts that a page shows.
func repeatKeyed(examples []example) []example {
	keyed := regexp.MustCompile(`(?m)^.* --idempotency-key (.*\\\n)?.* --yes\n`)
	for i, e := range examples {
		examples[i].commands = keyed.ReplaceAllString(e.commands, "$0$0")
	}
	return examples
}

// replaceIn applies the pairs of old and new strings to the examples' commands.
func replaceIn(examples []example, oldNew ...string) []example {
	replacer := strings.NewReplacer(oldNew...)
	for i, e := range examples {
		examples[i].commands = replacer.Replace(e.commands)
	}
	return examples
}

// firstPayment returns the payment in the project's README, for the devnet that is running.
func firstPayment(t *testing.T) []example {
	return replaceIn(readExamples(t, "../../README.md")[1:], "go run ./cmd/tally", "tally")
}

func modellingGuide(t *testing.T) []example {
	examples := repeatKeyed(paymentGuide(t, "modelling.md"))
	insertAfter(t, examples, "tx send sale.json", "tally tx send sale.json")
	insertAfter(t, examples, "payments.csv", `test "$(grep -c ord-5d1e payments.csv)" = 2`)
	return examples
}

// retriesGuide returns the commands of docs/PAYMENTS.md, which docs/reference/retries.md continues.
func retriesGuide(t *testing.T) []example {
	examples := slices.Concat(readExamples(t, "../../docs/PAYMENTS.md"), readExamples(t, "../../docs/reference/retries.md"))
	return printing(examples, "idem:139faf69", " 1000012.34", "outcome     failed: nonce 9 was spent")
}

func allowancesGuide(t *testing.T) []example {
	return printing(paymentGuide(t, "allowances.md"),
		"paid 42.5 USD", "INV-2,paid", "applied  admitFor", "applied  issueFor", "to redeem USD", "applied  revokeAllAllowances")
}

// approvalsGuide omits the steps in the browser, which test/e2e/approvals.test.mjs follows.
func approvalsGuide(t *testing.T) []example {
	address := devnettest.FreeAddress(t)
	examples := replaceIn(paymentGuide(t, "approvals.md"),
		"approvals serve ", "approvals serve --listen "+address+" ",
		"approvals nonce ", "approvals nonce --service http://"+address+" ",
		"approvals submit ", "approvals submit --service http://"+address+" ")
	return printing(examples, "applied  setKeys", "http://"+address+"/drafts/0x", "pays 1330.5 USD", "outcome     paid")
}

func bulkGuide(t *testing.T) []example {
	return printing(paymentGuide(t, "bulk.md"),
		"1200.00,INV-2026-001,unsent", "exit code 11", "INV-2026-002,skipped", "INV-2026-003,paid", "applied  transfer")
}

// customersGuide includes the commands of "A network of one", to which the guide's first step refers.
func customersGuide(t *testing.T) []example {
	founding := regexp.MustCompile(`(?s)\n## A network of one\n.*?\n(    tally init .*?)\n    tally start `).
		FindStringSubmatch(readPage(t, "../../docs/network/founding.md"))
	if founding == nil {
		t.Fatal("docs/network/founding.md has no commands for a network of one")
	}
	examples := paymentGuide(t, "customers.md")
	insertAfter(t, examples, "new_home", strings.Replace(founding[1], "tally init", "tally init --metrics-listen 127.0.0.1:9464", 1))
	examples = printing(examples, "EUR         100", "paid 12.34 EUR to", "exit code 3", "not created: exit code 3",
		"0x3C44CdDdB6a900fa2b585dd299e03d12FA4293BC,admitted")
	examples[0].commands = freshPorts(t, examples[0].commands)
	return examples
}
