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

// predictPay returns the exit code of a command and the rows that it pays, if no run is unfinished. It is a reference model
// of the documented rules, which works on the generator's description of a file, and shares no code with the command.
func predictPay(s payStep, history []payRow) (exit int, paid []payRow) {
	switch {
	case s.file.has(contradictory), s.file.has(notOwed), s.file.unitContradicts():
		return exitRejected, nil
	case s.has(resumeFlag) && !s.has(dryRunFlag):
		return exitDuplicates, nil
	}
	verdicts := rowVerdicts(s, history)
	if s.file.has(doubtful) || !s.has(totalFlag) && hasRepeats(s.file.rows, verdicts) {
		return exitRejected, nil
	}
	if slices.Contains(verdicts, stopsRun) {
		return exitDuplicates, nil
	}
	for i, v := range verdicts {
		if v == paysRow && !s.has(dryRunFlag) {
			paid = append(paid, s.file.rows[i])
		}
	}
	return 0, paid
}

func rowVerdicts(s payStep, history []payRow) (verdicts []verdict) {
	if s.has(repeatFlag) {
		history = nil
	}
	for i, r := range pairRows(s.file.rows, history) {
		v := duplicatesTable[r].withoutFlag
		if s.has(skipFlag) {
			v = duplicatesTable[r].withSkip
		}
		if v == paysRow && !s.has(recurringFlag) && slices.ContainsFunc(history, s.file.rows[i].corrects) {
			v = stopsRun
		}
		verdicts = append(verdicts, v)
	}
	return verdicts
}

// corrects reports whether a row has the payee, asset and reference of an earlier payment, but another amount.
func (r payRow) corrects(earlier payRow) bool {
	return r.payee == earlier.payee && r.asset == earlier.asset && r.number != 0 && r.number == earlier.number && r.cents != earlier.cents
}

func (r payRow) resembles(other payRow) bool {
	return r.payee == other.payee && r.asset == other.asset && r.cents == other.cents
}

// hasRepeats reports whether a row that is not skipped equals another row.
func hasRepeats(rows []payRow, verdicts []verdict) bool {
	for i, row := range rows {
		for j, other := range rows {
			if i != j && verdicts[i] != skipsRow && row.resembles(other) && row.number == other.number {
				return true
			}
		}
	}
	return false
}

// pairRows matches rows with earlier payments one to one, and returns each row's relation to its match.
func pairRows(rows, history []payRow) []relation {
	relations, unmatched := slices.Repeat([]relation{unrelated}, len(rows)), slices.Clone(history)
	for r := range unrelated {
		for i, row := range rows {
			at := slices.IndexFunc(unmatched, func(earlier payRow) bool { return row.resembles(earlier) && relate(row, earlier) == r })
			if at >= 0 && relations[i] == unrelated {
				relations[i], unmatched = r, slices.Delete(unmatched, at, at+1)
			}
		}
	}
	return relations
}
