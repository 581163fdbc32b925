//go:build long

package compat

import "slices"

// exitRejected is the exit code of `tally pay` if the file has a problem.
const exitRejected = 3

// A relation says how closely a row matches an earlier payment, by reference and invoice text. The values follow the
// duplicates table in docs/reference/payment-runs.md, and matches are tried in this order.
type relation int

const (
	sameText    relation = iota // the references are equal or both absent, and so are the invoice texts
	unknownText                 // the references are equal or both absent, and only one side has an invoice text
	otherText                   // equal references, and different texts
	renumbered                  // different references, but equal texts and message IDs
	reworded                    // no references, and different texts
	unrelated
)

type verdict int

const (
	paysRow verdict = iota
	skipsRow
	stopsRun
)

var duplicatesTable = map[relation]struct{ withoutFlag, withSkip verdict }{
	sameText:    {stopsRun, skipsRow},
	unknownText: {stopsRun, skipsRow},
	otherText:   {stopsRun, stopsRun},
	renumbered:  {stopsRun, stopsRun},
	reworded:    {paysRow, stopsRun},
	unrelated:   {paysRow, paysRow},
}

// relate compares a row with an earlier payment that has the same payee, asset and amount.
func relate(row, earlier payRow) relation {
	equalTexts := row.text != "" && row.text == earlier.text
	switch {
	case row.number != earlier.number && equalTexts && row.message != "" && row.message == earlier.message:
		return renumbered
	case row.number != earlier.number:
		return unrelated
	case row.text == earlier.text:
		return sameText
	case !textsDiffer(row, earlier):
		return unknownText
	case row.number == 0:
		return reworded
	}
	return otherText
}

func textsDiffer(a, b payRow) bool { return a.text != "" && b.text != "" && a.text != b.text }

// payRules is a reference model of `tally pay`. It follows the documented rules, except for the known bugs in the slice.
// It works on the generator's description of a file, and shares no code with the command.
type payRules []*payCorrection

// predict returns the exit code of a command and the rows that it pays, if no run is unfinished.
func (rules payRules) predict(s payStep, history []payRow) (exit int, paid []payRow) {
	if exit := rules.earlyExit(s); exit != 0 {
		return exit, nil
	}
	if s.has(repeatFlag) {
		history = nil
	}
	for i, r := range rules.pair(s.file.rows, history) {
		v := duplicatesTable[r].withoutFlag
		if s.has(skipFlag) {
			v = duplicatesTable[r].withSkip
		}
		if v == stopsRun {
			return exitDuplicates, nil
		}
		if v == paysRow && !s.has(dryRunFlag) {
			paid = append(paid, s.file.rows[i])
		}
	}
	return 0, paid
}

// earlyExit returns the exit code of a command that stops before the duplicate check, or 0.
func (rules payRules) earlyExit(s payStep) int {
	for _, c := range rules {
		if c.run != nil && c.run(s) {
			return c.exit
		}
	}
	switch {
	case s.file.has(contradictory), s.file.has(notOwed), s.file.has(overlooked), s.file.unitContradicts():
		return exitRejected
	case s.has(resumeFlag) && !s.has(dryRunFlag):
		return exitDuplicates
	}
	return 0
}

// pair matches rows with earlier payments one to one, and returns each row's relation to its match.
func (rules payRules) pair(rows, history []payRow) []relation {
	relations, unmatched := slices.Repeat([]relation{unrelated}, len(rows)), slices.Clone(history)
	for r := range unrelated {
		for i, row := range rows {
			at := slices.IndexFunc(unmatched, func(earlier payRow) bool { return rules.relate(row, earlier) == r })
			if at >= 0 && relations[i] == unrelated {
				relations[i], unmatched = r, slices.Delete(unmatched, at, at+1)
			}
		}
	}
	return relations
}

func (rules payRules) relate(row, earlier payRow) relation {
	if row.payee != earlier.payee || row.asset != earlier.asset || row.cents != earlier.cents {
		return unrelated
	}
	for _, c := range rules {
		if c.pair != nil && c.pair(row, earlier) {
			return c.treatedAs
		}
	}
	return relate(row, earlier)
}

// needed returns the known bugs (payCorrections) that affect the step's exit code or payments.
func (rules payRules) needed(s payStep, history []payRow) (needed []*payCorrection) {
	exit, paid := rules.predict(s, history)
	for i, c := range rules {
		otherExit, otherPaid := slices.Concat(rules[:i], rules[i+1:]).predict(s, history)
		if otherExit != exit || !slices.Equal(transfersOf(otherPaid), transfersOf(paid)) {
			needed = append(needed, c)
		}
	}
	return needed
}
