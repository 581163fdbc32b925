//go:build long && unix

package guide

import "testing"

// depositsGuide returns the examples of docs/payments/deposits.md, with checks of the claims that the page makes without commands.
func depositsGuide(t *testing.T) []example {
	// On a busy machine, a validator's votes can be late for several blocks, which looks like an outage. A day can end during the test.
	examples := replaceIn(repeatKeyed(paymentGuide(t, "deposits.md")),
		"strandedAccounts,", "chainHalt,strandedAccounts,", "period=today", "from=2020-01-01")
	insertAfter(t, examples, "--amount 300", refused("transfer --to $bob --asset USDA --amount 450.01 --keys alice"))
	insertAfter(t, examples, "freeze USDA $server",
		refused("asset issue --asset USDA --amount 1 --to $alice --owner $issuer_a --keys server"),
		refused("transfer --to $bob --asset USDA --amount 1 --keys mule"),
		refused("asset unfreeze USDA $mule --keys fraud"))
	insertAfter(t, examples, "--purpose $purpose", refused("account admit 0x1111111111111111111111111111111111111111 --owner $admin_a --keys server"),
		`test "$(tally allowance list --owner $issuer_a | grep -c $server)" = 0`)
	return examples
}
