//go:build long

package compat

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"time"
)

const (
	skipFlag      = "--skip-duplicates"
	repeatFlag    = "--repeat-duplicates"
	dryRunFlag    = "--dry-run"
	resumeFlag    = "--resume"
	atomicFlag    = "--atomic"
	recurringFlag = "--recurring"
	totalFlag     = "--expect-total" // clerk.command adds the file's total

	longPeriodFlag = "--duplicate-period=400d"
)

// A payStep is one `tally pay` command.
type payStep struct {
	file  paymentFile
	flags []string

	wait          time.Duration // the time since the previous step
	losesJournals bool          // whether the journals are deleted before the command
}

func (f paymentFile) with(flags ...string) payStep { return payStep{file: f, flags: flags} }

func (s payStep) has(flag string) bool { return slices.Contains(s.flags, flag) }

// A payScenario is a sequence of commands of one payer.
type payScenario struct {
	name  string
	steps []payStep
}

type payGenerator struct {
	*rand.Rand
	serial int
}

func pick[T any](g *payGenerator, list ...T) T { return list[g.IntN(len(list))] }

func shuffle[T any](random *rand.Rand, list []T) {
	random.Shuffle(len(list), func(i, j int) { list[i], list[j] = list[j], list[i] })
}

// next returns a number that no reference, text or message ID has yet.
func (g *payGenerator) next() int {
	g.serial++
	return g.serial
}

// traits is a set of properties of a generated file.
type traits int

const (
	hasReferences traits = 1 << iota
	hasTexts
	isPain
	allTraits = hasReferences | hasTexts | isPain
)

func (g *payGenerator) traits() traits { return traits(g.IntN(int(allTraits) + 1)) }

func (g *payGenerator) file(t traits, rows int) paymentFile {
	f, asset := paymentFile{}, pick(g, "EUR", "USD")
	for range rows {
		f.rows = append(f.rows, g.row(asset, t&hasReferences != 0, t&hasTexts != 0))
	}
	g.export(&f, t&isPain != 0)
	return f
}

func (g *payGenerator) row(asset string, reference, text bool) payRow {
	row := payRow{payee: pick(g, addressBook...), asset: asset, cents: 100 + g.IntN(500_000)}
	if reference {
		row.number = g.next()
	}
	if text {
		row.text = g.text()
	}
	return row
}

func (g *payGenerator) text() string {
	return fmt.Sprint(pick(g, "Paper, order ", "Wages of team ", "Büromöbel "), g.next())
}

// export gives a payment file a new random layout, as if accounting software had exported it again. If pain is true,
// the file becomes ISO 20022 pain.001 XML with a new message ID. Otherwise it becomes CSV with random extra columns,
// such as "Department", that must not affect the payments.
func (g *payGenerator) export(f *paymentFile, pain bool) {
	f.payLayout = payLayout{payeeBy: pick(g, byAddress, byName, byIBAN), headers: pick(g, allCSVHeaders...),
		separator: pick(g, ',', ';', '\t'), windows: pick(g, false, true), currency: pick(g, false, true), order: g.Uint64()}
	f.unit = pick(g, "", "", f.rows[0].asset)
	message := ""
	if pain {
		f.pain, message = pick(g, "03", "09"), fmt.Sprint("RUN-", g.next())
	}
	for i := range f.rows {
		f.rows[i].message = message
	}
	for _, extra := range allExtraColumns {
		if !pain && extra.effect == harmless && g.IntN(5) == 0 {
			f.add(extra)
		}
	}
}

// add adds columns, which replace those with the same header.
func (l *payLayout) add(extra extraColumns) {
	l.extras = append(slices.DeleteFunc(slices.Clone(l.extras), func(c extraColumns) bool {
		return strings.EqualFold(c.headers, extra.headers)
	}), extra)
	if extra.needs != nil {
		extra.needs(l)
	}
}

// columnScenarios pays one file with all the harmless columns, and one for each other entry of allExtraColumns.
func (g *payGenerator) columnScenarios() (scenarios []payScenario) {
	wide := g.file(hasReferences|hasTexts, 3)
	for _, extra := range allExtraColumns {
		if extra.effect == harmless {
			wide.add(extra)
			continue
		}
		f := g.file(g.traits()&^isPain, 2+g.IntN(3))
		// Remove the other extra columns. They could state the payee, currency or unpaid amount, and so override the
		// column under test.
		if extra.effect == contradictory || extra.effect == doubtful || extra.effect == unconfirmed || extra.effect == neverPaid {
			f.extras, f.unit = nil, ""
		}
		f.add(extra)
		scenarios = append(scenarios, payScenario{name: "column " + extra.headers, steps: []payStep{f.with()}})
	}
	return append(scenarios, payScenario{"harmless columns", []payStep{wide.with(), wide.with(skipFlag)}})
}

// unitScenario pays a file that names its currency only in the amount column's header. The first step omits --asset, and
// the second passes a conflicting --asset.
func (g *payGenerator) unitScenario() payScenario {
	f := g.file(hasReferences, 2)
	f.extras = nil
	f.currency = false
	f.unit = f.rows[0].asset
	other := g.edited(f, everyRow(func(_ *payGenerator, r *payRow) { r.asset = "CASH" }))
	f.onlyUnit = true
	return payScenario{name: "currency in a header", steps: []payStep{f.with(), other.with()}}
}

// A payEdit is a change to a file between two commands.
type payEdit struct {
	name   string
	traits traits // the properties that a file needs for this edit to have an effect
	change func(g *payGenerator, f *paymentFile)
}

func everyRow(change func(*payGenerator, *payRow)) func(*payGenerator, *paymentFile) {
	return func(g *payGenerator, f *paymentFile) {
		for i := range f.rows {
			change(g, &f.rows[i])
		}
	}
}

var (
	newTexts      = everyRow(func(g *payGenerator, r *payRow) { r.text = g.text() })
	newReferences = everyRow(func(g *payGenerator, r *payRow) { r.number = g.next() })
)

func addRow(g *payGenerator, f *paymentFile) {
	first := f.rows[0]
	row := g.row(first.asset, first.number != 0, first.text != "")
	row.message = first.message
	f.rows = append(f.rows, row)
	shuffle(g.Rand, f.rows)
}

var payEdits = []payEdit{
	{"new row", allTraits, addRow},
	{"copied row", 0, func(g *payGenerator, f *paymentFile) { f.rows = append(f.rows, pick(g, f.rows...)) }},
	{"new line item", hasReferences | hasTexts, func(g *payGenerator, f *paymentFile) {
		item := pick(g, f.rows...)
		item.text = g.text()
		f.rows = slices.Insert(f.rows, 0, item)
	}},
	{"new amount", hasReferences, func(g *payGenerator, f *paymentFile) { f.rows[0].cents += 1 + g.IntN(1000) }},
	{"other format", hasReferences | hasTexts, func(g *payGenerator, f *paymentFile) { g.export(f, f.pain == "") }},
	{"texts removed", hasTexts, everyRow(func(_ *payGenerator, r *payRow) { r.text = "" })},
	{"one text corrected", hasReferences | hasTexts, func(g *payGenerator, f *paymentFile) { f.rows[0].text = g.text() }},
	{"new texts", hasTexts, newTexts},
	{"references respelled", hasReferences, everyRow(func(_ *payGenerator, r *payRow) { r.spelling = (r.spelling + 1) % len(referenceSpellings) })},
	{"references removed", hasReferences | hasTexts, everyRow(func(_ *payGenerator, r *payRow) { r.number = 0 })},
	{"new references", allTraits, newReferences},
	{"new references and message", allTraits, func(g *payGenerator, f *paymentFile) {
		newReferences(g, f)
		g.export(f, f.pain != "")
	}},
}

func (g *payGenerator) edited(f paymentFile, change func(*payGenerator, *paymentFile)) paymentFile {
	f.rows = slices.Clone(f.rows)
	change(g, &f)
	return f
}

// editScenarios pays a file, and then tries each edit of it with more and more of the flags that let rows through.
func (g *payGenerator) editScenarios() (scenarios []payScenario) {
	for _, edit := range payEdits {
		before := g.file(edit.traits, 2)
		after := g.edited(before, edit.change)
		scenarios = append(scenarios, payScenario{edit.name, []payStep{before.with(), after.with(dryRunFlag), after.with(skipFlag),
			after.with(skipFlag, totalFlag, recurringFlag)}})
	}
	return scenarios
}

// flagScenario uses the flags that editScenarios omits, on a file with two equal rows.
func (g *payGenerator) flagScenario() payScenario {
	f := g.file(g.traits(), 2)
	f.rows = append(f.rows, f.rows[0])
	longer := g.edited(f, addRow)
	return payScenario{name: "flags", steps: []payStep{f.with(), f.with(totalFlag, resumeFlag, dryRunFlag), f.with(totalFlag, atomicFlag),
		f.with(totalFlag, resumeFlag, dryRunFlag), longer.with(atomicFlag, skipFlag), longer.with(repeatFlag), longer.with(totalFlag, repeatFlag),
		g.file(g.traits(), 1).with(resumeFlag)}}
}

// tieScenario has two rows that match the same earlier payment. The second row is the closer match, because it has no
// invoice text, like the payment. So the first row must be paid. The last step verifies this: it is rejected only if the
// journal contains the first row's text.
func (g *payGenerator) tieScenario() payScenario {
	one := g.file(hasReferences, 1)
	two := g.edited(one, func(g *payGenerator, f *paymentFile) {
		f.rows = append(f.rows, f.rows[0])
		f.rows[0].text = g.text()
	})
	return payScenario{name: "tie", steps: []payStep{one.with(), two.with(totalFlag, skipFlag), g.edited(two, newTexts).with(totalFlag, skipFlag)}}
}

// randomScenario combines edits and flags.
func (g *payGenerator) randomScenario() payScenario {
	const steps = 6
	f := g.file(g.traits(), 1+g.IntN(4))
	s := payScenario{name: "random"}
	for range steps {
		for range g.IntN(3) {
			f = g.edited(f, pick(g, payEdits...).change)
		}
		flags := pick(g, nil, nil, []string{skipFlag}, []string{skipFlag}, []string{repeatFlag})
		if g.IntN(4) != 0 {
			flags = append(flags, totalFlag)
		}
		for _, flag := range []string{atomicFlag, dryRunFlag, resumeFlag, recurringFlag} {
			if g.IntN(7) == 0 {
				flags = append(flags, flag)
			}
		}
		s.steps = append(s.steps, f.with(flags...))
	}
	return s
}
