//go:build long

package compat

import (
	"regexp"
	"slices"
	"testing"

	"github.com/tallystick/tallystick/test/network"
)

// `tally pay` runs on generated files. After each command, the exit code and the ledger must match the model in
// payrules_test.go.
func TestPayCommandFollowsTheDocumentedRules(t *testing.T) {
	g := &payGenerator{Rand: network.Random(t)}
	var scenarios []payScenario
	for range network.Rounds(t, 1, 1, 20) {
		scenarios = slices.Concat(scenarios, g.columnScenarios(), g.editScenarios(), []payScenario{g.unitScenario(), g.flagScenario()})
	}
	for range network.Rounds(t, 0, 1, 600) {
		scenarios = append(scenarios, g.randomScenario())
	}
	scenarios = append(scenarios, g.tieScenario())

	n := newPayNetwork(t, len(scenarios))
	for _, scenario := range scenarios {
		t.Run(scenario.name, func(t *testing.T) {
			t.Parallel()
			c := n.newClerk(t)
			var history []payRow
			for _, s := range scenario.steps {
				exit, paid := predictPay(s, history)
				start := c.transcript.Len()
				if c.run(thisBuild, s, exit); s.file.has(unconfirmed) {
					wantWarning(t, s.file, c.transcript.String()[start:])
				}
				history = append(history, paid...)
				c.wantPaid(history)
			}
		})
	}
}

// wantWarning checks that the output has a warning about the file's last extra column.
func wantWarning(t *testing.T, f paymentFile, output string) {
	header := f.extras[len(f.extras)-1].headers
	if !regexp.MustCompile(`Check line \d+: "(` + header + `)"`).MatchString(output) {
		t.Errorf("the file was paid without a warning about %q", header)
	}
}
