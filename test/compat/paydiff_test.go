//go:build long

package compat

import (
	"regexp"
	"slices"
	"testing"

	"github.com/tallystick/tallystick/test/compat/released"
	"github.com/tallystick/tallystick/test/network"
)

// payReleases returns the releases whose `tally pay` is tested: the latest, or all in a campaign (a long test run).
func payReleases() []released.Release {
	if network.InCampaign() {
		return sinceThird
	}
	return []released.Release{released.Latest()}
}

// Old releases and the current build run `tally pay` on the same generated files. After each command, the exit code and
// the ledger must match the payRules model, except for the known bugs in payCorrections. The current build must also
// warn if it pays a file that an old release correctly rejected.
func TestPayCommandBehavesLikeOldReleasesExceptForListedBugFixes(t *testing.T) {
	g := &payGenerator{Rand: network.Random(t)}
	var scenarios []payScenario
	for range network.Rounds(t, 1, 1, 20) {
		scenarios = slices.Concat(scenarios, g.columnScenarios(), g.editScenarios(), []payScenario{g.unitScenario(), g.flagScenario()})
	}
	for range network.Rounds(t, 0, 1, 600) {
		scenarios = append(scenarios, g.randomScenario())
	}
	scenarios = append(scenarios, g.tieScenario())
	var trials []payTrial
	for _, s := range scenarios {
		trials = append(trials, s.trials()...)
	}
	wantEveryCorrection(t, trials)

	n, commands := newPayNetwork(t, len(trials)), 0
	for _, trial := range trials {
		commands += len(trial.steps)
		t.Run(trial.name, func(t *testing.T) {
			t.Parallel()
			c := n.newClerk(t)
			for _, s := range trial.steps {
				start := c.transcript.Len()
				if c.run(s.release, s.payStep, s.exit); s.release == thisBuild && s.exit == 0 {
					wantWarnings(t, s.payStep, c.transcript.String()[start:])
				}
				c.wantPaid(s.history)
			}
		})
	}
	t.Logf("%d calls compared in %d scenarios", commands, len(scenarios))
}

// wantWarnings checks that the current build printed a warning if it accepted a file that an old release rejected, or a
// file with an unapproved row. Harmless columns and dates in unknown columns need no warning.
func wantWarnings(t *testing.T, s payStep, output string) {
	f := s.file
	rejected := slices.ContainsFunc(sinceThird, func(r released.Release) bool { return rulesOf(r.Name).earlyExit(s) == exitRejected })
	excused := f.onlyUnit || slices.ContainsFunc([]effect{lookalike, oddDate, timedDate, neverPaid, unknownDate}, f.has)
	if !f.has(unapproved) && (!rejected || excused) {
		return
	}
	header := f.extras[len(f.extras)-1].headers
	if !regexp.MustCompile(`Check line \d+: "(` + header + `)"`).MatchString(output) {
		t.Errorf("the file was paid without a warning about %q", header)
	}
}

// A payTrial is a payScenario in which each step names the release that runs it and the expected result.
type payTrial struct {
	name  string
	steps []predictedStep
}

type predictedStep struct {
	payStep
	release     string
	exit        int
	history     []payRow // all payments up to and including this step
	corrections []*payCorrection
}

func (s payScenario) trials() []payTrial {
	trials := []payTrial{s.trial(thisBuild, thisBuild, len(s.steps))}
	for _, r := range payReleases() {
		trials = append(trials, s.trial(r.Name, r.Name, len(s.steps)))
		if s.upgradeAt != 0 {
			trials = append(trials, s.trial(r.Name+" upgraded", r.Name, s.upgradeAt))
		}
	}
	return trials
}

// trial returns the scenario with its expected results. The old release runs the steps before index upgradeAt, and the
// current build runs the rest.
func (s payScenario) trial(name, release string, upgradeAt int) payTrial {
	trial := payTrial{name: s.name + "/" + name}
	var history []payRow
	for i, step := range s.steps {
		if i == upgradeAt {
			history, release = journaled(release, history), thisBuild
		}
		rules := rulesOf(release)
		exit, paid := rules.predict(step, history)
		corrections := rules.needed(step, history)
		history = slices.Concat(history, paid)
		trial.steps = append(trial.steps, predictedStep{step, release, exit, history, corrections})
	}
	return trial
}

// journaled returns the payment history without the fields that the release did not store in its payment journals.
func journaled(release string, history []payRow) []payRow {
	history = slices.Clone(history)
	if release == "0.3.0" {
		for i := range history {
			history[i].text, history[i].message = "", ""
		}
	}
	return history
}

// wantEveryCorrection checks that the scenarios trigger every bug in payCorrections, on each tested release that has it.
func wantEveryCorrection(t *testing.T, trials []payTrial) {
	shownBy := map[*payCorrection][]string{}
	for _, trial := range trials {
		for _, s := range trial.steps {
			for _, c := range s.corrections {
				shownBy[c] = append(shownBy[c], s.release)
			}
		}
	}
	for _, c := range payCorrections {
		for _, r := range payReleases() {
			if slices.Contains(c.releases, r.Name) && !slices.Contains(shownBy[c], r.Name) {
				t.Errorf("no scenario shows that %s %s", r.Name, c.wrong)
			}
		}
	}
}
