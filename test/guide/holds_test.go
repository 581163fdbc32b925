//go:build long && unix

package guide

import (
	"regexp"
	"strings"
	"testing"
)

// separateMachines gives each party of docs/payments/holds.md a home with only its own key. `on PARTY` selects that home.
const separateMachines = `on() { export HOME="$PWD/$1" TALLY_HOME="$PWD/$1/wallet"; mkdir -p "$HOME"; }
index=0
for party in Bank Alice Bob; do
	on $party
	tally key import --light --index $index words.txt
	index=$((index + 1))
done
`

// unrelatedPayments must not void an open quote.
const unrelatedPayments = `on Alice; tally transfer --to $bank --asset USD --amount 1 --yes
on Bob; tally transfer --to $bank --asset USD --amount 1 --yes
`

// settlementWithCommission is a variant that the page describes without commands.
const settlementWithCommission = `on Alice
cash=$(tally hold create --to $bob --asset USD --amount 5 --arbiter $bank --expires-in 2d --yes | hold_address)
on Bank
tally hold settle --from $bank --capture $cash --leg $bob:$bank:USD:1 --build settlement.json
tally tx sign settlement.json --yes
on Bob
tally tx sign settlement.json --yes
tally tx send settlement.json
`

// holdsGuide returns the examples of docs/payments/holds.md, with each party on its own machine. In one home, the parties
// would share their keys and nonce reservations, which hides a recipe's dependence on either.
func holdsGuide(t *testing.T) []example {
	examples := paymentGuide(t, "holds.md")
	examples[0].commands += separateMachines
	party := regexp.MustCompile(`(?m)^# (Bank|Alice|Bob)$`)
	for i := 1; i < len(examples); i++ {
		commands := party.ReplaceAllString(examples[i].commands, "on $1")
		switch {
		case !strings.HasPrefix(commands, "on "):
			t.Fatalf("no comment names the party that runs:\n%s", commands)
		case strings.Contains(commands, "tally tx build"):
			commands += unrelatedPayments
		case strings.Contains(commands, "tally hold settle"):
			commands += settlementWithCommission
		}
		examples[i].commands = commands
	}
	return examples
}
