//go:build long

package compat

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/tallystick/tallystick/test/network"
)

// This test is like TestPayCommandFollowsTheDocumentedRules, but weeks pass between the commands. Each scenario has a
// separate network and clock.
func TestPayCommandFollowsTheDocumentedRulesForOldPayments(t *testing.T) {
	g := &payGenerator{Rand: network.Random(t)}
	var scenarios []payScenario
	for range network.Rounds(t, 1, 1, 5) {
		scenarios = append(scenarios, g.oldScenarios()...)
	}
	for range network.Rounds(t, 0, 3, 300) {
		scenarios = append(scenarios, g.randomOldScenario())
	}
	for _, scenario := range scenarios {
		t.Run(scenario.name, func(t *testing.T) {
			t.Parallel()
			options := payOptions(1)
			calendar := network.NewCalendar(t, options)
			calendar.AdvanceTo(calendar.Now().Add(month))
			c, model := connectClerks(t, calendar.Network, calendar.Program, options.People...).newClerk(t), &payModel{}
			for _, s := range scenario.steps {
				if s.wait > 0 {
					calendar.AdvanceTo(calendar.Now().Add(s.wait))
					fmt.Fprintf(&c.transcript, "\n# %s later, at %s\n", s.wait, calendar.Now().UTC())
				}
				c.compare(model, s, calendar.Run)
			}
		})
	}
}

const month = 30 * day

func (s payStep) after(wait time.Duration) payStep {
	s.wait = wait
	return s
}

func (s payStep) withoutJournals() payStep {
	s.losesJournals = true
	return s
}

// fileOf exports rows in a random layout.
func (g *payGenerator) fileOf(rows ...payRow) paymentFile {
	f := paymentFile{rows: slices.Clone(rows)}
	g.export(&f, g.IntN(4) == 0)
	return f
}

// oldScenarios mixes payments from before the period with recent ones. The wages have no reference.
func (g *payGenerator) oldScenarios() []payScenario {
	invoice, second, third := g.row("EUR", true, false), g.row("EUR", true, false), g.row("EUR", true, false)
	wage, otherWage, thirdWage := g.row("EUR", false, false), g.row("EUR", false, false), g.row("EUR", false, false)
	topUp, respelled, inDollars, ofOtherPayee := invoice, invoice, invoice, invoice
	topUp.cents++
	respelled.spelling = 1
	inDollars.asset = "USD"
	ofOtherPayee.payee = addressBook[(slices.Index(addressBook, invoice.payee)+1)%len(addressBook)]

	f := g.fileOf
	first, appended := f(invoice, wage), f(invoice, wage, second)
	return []payScenario{
		{"appended file", []payStep{first.with(), appended.with(skipFlag).after(13 * day),
			f(invoice, wage, second, third).with(skipFlag).after(2 * day), f(invoice, wage, second, third).with(skipFlag, longPeriodFlag)}},
		{"equal instalment", []payStep{first.with(), f(invoice).with(recurringFlag).after(month), appended.with(skipFlag),
			appended.with(skipFlag).after(month), f(second).with(skipFlag)}},
		{"top-up", []payStep{first.with(), f(topUp).with().after(month), f(topUp).with(recurringFlag), appended.with(skipFlag),
			f(topUp, wage).with(skipFlag), f(topUp, wage).with().after(month)}},
		{"same reference", []payStep{f(invoice).with(), f(respelled).with(atomicFlag).after(month), f(inDollars).with(), f(ofOtherPayee).with()}},
		{"rent", []payStep{first.with(), first.with(recurringFlag).after(month), first.with(recurringFlag).after(day),
			first.with(skipFlag), first.with(repeatFlag).after(month)}},
		{"wages", []payStep{f(wage, otherWage).with(), f(wage, otherWage).with().after(month), f(wage, invoice).with(skipFlag).after(month)}},
		{"wages before the file", []payStep{f(wage).with(), f(otherWage).with().after(2 * time.Hour), f(invoice).with().after(time.Minute),
			f(thirdWage).with().after(day), f(invoice, wage, otherWage, thirdWage).with().after(month)}},
		{"skipped rows", []payStep{f(thirdWage).with(), f(wage).with().after(day), f(wage, otherWage).with(skipFlag).after(day),
			f(wage, otherWage, thirdWage).with(skipFlag).after(month), f(wage, otherWage).with(skipFlag, recurringFlag, dryRunFlag),
			f(wage).with(), f(wage, otherWage).with(skipFlag)}},
		{"lost journals", []payStep{f(invoice, second).with(), f(invoice, third).with(skipFlag).after(day).withoutJournals(),
			f(invoice, second).with().after(month), f(second).with()}},
	}
}

// randomOldScenario pays random selections of a few rows. No sum of its waits is near the period, or near the margin of an hour.
func (g *payGenerator) randomOldScenario() payScenario {
	const steps = 8
	asset := pick(g, "EUR", "USD")
	var rows []payRow
	for _, reference := range []bool{true, true, false, false, false} {
		rows = append(rows, g.row(asset, reference, g.IntN(3) == 0))
	}
	s := payScenario{name: "random"}
	for range steps {
		shuffle(g.Rand, rows)
		f := g.fileOf(rows[:1+g.IntN(len(rows))]...)
		if g.IntN(3) == 0 {
			f = g.edited(f, pick(g, payEdits...).change)
		}
		flags := pick(g, nil, []string{skipFlag}, []string{skipFlag}, []string{recurringFlag}, []string{skipFlag, recurringFlag},
			[]string{skipFlag, longPeriodFlag}, []string{repeatFlag})
		if g.IntN(7) == 0 {
			flags = append(flags, atomicFlag)
		}
		s.steps = append(s.steps, f.with(append(flags, totalFlag)...).after(pick(g, 0, 2*time.Hour, 10*day, month)))
	}
	return s
}
