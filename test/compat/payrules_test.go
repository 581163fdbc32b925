//go:build long

package compat

import (
	"slices"
	"time"
)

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

const day = 24 * time.Hour

// A pastPayment is a row that has been paid.
type pastPayment struct {
	payRow
	age       time.Duration
	journaled bool          // whether one of the machine's journals records it
	skipped   bool          // whether that includes the journal of a run that skipped it
	skippedAt time.Duration // its age when the last such run began
}

// payModel is a reference model of the documented rules, if no run is unfinished. It works on the generator's description of
// a file, and shares no code with the command.
type payModel struct {
	history []*pastPayment // the latest first
}

// paid returns all the rows that have been paid.
func (m *payModel) paid() (rows []payRow) {
	for _, p := range m.history {
		rows = append(rows, p.payRow)
	}
	return rows
}

// run applies a step. It returns the command's exit code, and the rows that stop it because of earlier payments.
func (m *payModel) run(s payStep) (exit int, stopped []payRow) {
	for _, p := range m.history {
		p.age += s.wait
		if s.losesJournals {
			p.journaled, p.skipped, p.skippedAt, p.text, p.message = false, false, 0, "", ""
		}
	}
	switch {
	case s.file.has(contradictory), s.file.has(notOwed), s.file.unitContradicts():
		return exitRejected, nil
	case s.has(resumeFlag) && !s.has(dryRunFlag):
		return exitDuplicates, nil
	}
	verdicts, matches := m.verdicts(s)
	if s.file.has(doubtful) || !s.has(totalFlag) && hasRepeats(s.file.rows, verdicts) {
		return exitRejected, nil
	}
	for i, v := range verdicts {
		if v == stopsRun {
			stopped = append(stopped, s.file.rows[i])
		}
	}
	if len(stopped) > 0 {
		return exitDuplicates, stopped
	}
	if s.has(dryRunFlag) {
		return 0, nil
	}
	for i, v := range verdicts {
		if v == skipsRow {
			matches[i].journaled, matches[i].skipped, matches[i].skippedAt = true, true, matches[i].age
		} else {
			m.history = slices.Insert(m.history, 0, &pastPayment{payRow: s.file.rows[i], journaled: true})
		}
	}
	return 0, nil
}

// known returns the payments that a step checks: all those within the period, and the journals' older ones.
func (m *payModel) known(s payStep) (recent, old []*pastPayment) {
	if s.has(repeatFlag) {
		return nil, nil
	}
	period := 14 * day
	if s.has(longPeriodFlag) {
		period = 400 * day
	}
	for _, p := range m.history {
		if p.age <= period {
			recent = append(recent, p)
		} else if p.journaled {
			old = append(old, p)
		}
	}
	return recent, old
}

// verdicts returns the verdict of each row, and its match within the period, which can be nil.
func (m *payModel) verdicts(s payStep) (verdicts []verdict, matches []*pastPayment) {
	recent, old := m.known(s)
	relations, matches := pairRows(s.file.rows, recent)
	for i, row := range s.file.rows {
		v := duplicatesTable[relations[i]].withoutFlag
		if s.has(skipFlag) {
			v = duplicatesTable[relations[i]].withSkip
		}
		if v == paysRow && !s.has(recurringFlag) && paysAgain(s, row, recent, old) {
			v = stopsRun
		}
		verdicts = append(verdicts, v)
	}
	return verdicts, matches
}

// paysAgain reports whether a row that is neither a duplicate nor a conflict may still have been paid.
func paysAgain(s payStep, row payRow, recent, old []*pastPayment) bool {
	if row.number != 0 {
		return slices.ContainsFunc(recent, func(p *pastPayment) bool { return row.sharesReference(p.payRow) && row.cents != p.cents }) ||
			slices.ContainsFunc(old, func(p *pastPayment) bool { return row.sharesReference(p.payRow) })
	}
	age, isOld := fileAge(s, old)
	return isOld && slices.ContainsFunc(old, func(p *pastPayment) bool {
		return row.equalsWithoutReference(p.payRow) && p.age-p.skippedAt <= age+time.Hour
	})
}

// fileAge returns the age of the first payment which shows that a file is old. A run takes no time in the model.
func fileAge(s payStep, old []*pastPayment) (age time.Duration, isOld bool) {
	for _, p := range old {
		keepsPaidRow := s.has(skipFlag) && p.skipped && slices.ContainsFunc(s.file.rows, p.equalsWithoutReference)
		if keepsPaidRow || slices.ContainsFunc(s.file.rows, p.sharesReference) {
			age, isOld = max(age, p.age), true
		}
	}
	return age, isOld
}

// sharesReference reports whether two rows have the same payee, asset and reference.
func (r payRow) sharesReference(other payRow) bool {
	return r.payee == other.payee && r.asset == other.asset && r.number != 0 && r.number == other.number
}

func (r payRow) equalsWithoutReference(other payRow) bool {
	return r.resembles(other) && r.number == 0 && other.number == 0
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

// pairRows matches rows with earlier payments one to one. It returns each row's relation to its match, and that match.
func pairRows(rows []payRow, history []*pastPayment) ([]relation, []*pastPayment) {
	relations, matches := slices.Repeat([]relation{unrelated}, len(rows)), make([]*pastPayment, len(rows))
	unmatched := slices.Clone(history)
	for r := range unrelated {
		for i, row := range rows {
			at := slices.IndexFunc(unmatched, func(p *pastPayment) bool { return row.resembles(p.payRow) && relate(row, p.payRow) == r })
			if at >= 0 && matches[i] == nil {
				relations[i], matches[i] = r, unmatched[at]
				unmatched = slices.Delete(unmatched, at, at+1)
			}
		}
	}
	return relations, matches
}
