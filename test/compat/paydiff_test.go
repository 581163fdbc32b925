//go:build long

package compat

import (
	"fmt"
	"os/exec"
	"regexp"
	"slices"
	"strings"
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
			c, model := n.newClerk(t), &payModel{}
			for _, s := range scenario.steps {
				c.compare(model, s, (*exec.Cmd).Run)
			}
		})
	}
}

// compare applies a step to the model, and runs its command with the given function. Both must give the same exit code,
// stop at the same rows, and make the same payments.
func (c *clerk) compare(model *payModel, s payStep, run func(*exec.Cmd) error) {
	c.t.Helper()
	if s.losesJournals {
		c.loseJournals()
	}
	exit, stopped := model.run(s)
	cmd := c.command(thisBuild, s)
	start := c.transcript.Len()
	if err := run(cmd); cmd.ProcessState.ExitCode() != exit {
		c.t.Fatalf("%v: exit code %d (%v), want %d", s.flags, cmd.ProcessState.ExitCode(), err, exit)
	}
	output := c.transcript.String()[start:]
	if s.file.has(unconfirmed) {
		wantWarning(c.t, s.file, output)
	}
	if exit == exitDuplicates {
		wantListed(c.t, stopped, output)
	}
	c.wantPaid(model.paid())
}

// duplicateResult matches a row of the results that has stopped the run, and captures its payee, asset, amount and reference.
var duplicateResult = regexp.MustCompile(`(?m)^\d+,((?:[^,\n]*,){4})duplicate,`)

// wantListed checks that the results list exactly these rows as duplicates. A user deletes only the listed rows, and pays the rest.
func wantListed(t *testing.T, rows []payRow, output string) {
	t.Helper()
	var got, want []string
	for _, match := range duplicateResult.FindAllStringSubmatch(output, -1) {
		got = append(got, match[1])
	}
	for _, r := range rows {
		want = append(want, fmt.Sprintf("%s,%s,%s,%s,", r.payee[byAddress], r.asset, decimalAmount(r.cents), r.reference()))
	}
	slices.Sort(got)
	slices.Sort(want)
	if !slices.Equal(got, want) {
		t.Fatalf("the run stopped at the rows\n%s\nwant\n%s", strings.Join(got, "\n"), strings.Join(want, "\n"))
	}
}

// wantWarning checks that the output has a warning about the file's last extra column.
func wantWarning(t *testing.T, f paymentFile, output string) {
	header := f.extras[len(f.extras)-1].headers
	if !regexp.MustCompile(`Check line \d+: "(` + header + `)"`).MatchString(output) {
		t.Errorf("the file was paid without a warning about %q", header)
	}
}
