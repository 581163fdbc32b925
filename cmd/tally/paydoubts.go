package main

import (
	"slices"

	"github.com/tallystick/tallystick/internal/csvfile"
	"github.com/tallystick/tallystick/wallet/payrun"
)

// rejectDoubtfulRows stops a reviewed run if it would sign a row that may not be due. It ignores the rows that an interrupted
// run has signed, and those that are skipped: deleting them prevents no payment, and the run must be able to finish.
func (p *payCommand) rejectDoubtfulRows(review *payrun.Review) error {
	settled := map[int]bool{}
	for row, result := range p.run.Results {
		if result.Status == payrun.Paid || result.Status == payrun.Unknown || result.Status == payrun.Skipped {
			settled[p.run.Rows[row].Line] = true
		}
	}
	if len(settled) == len(p.run.Rows) {
		return nil
	}
	doubts := slices.DeleteFunc(slices.Clone(p.file.Doubts), func(doubt csvfile.Problem) bool { return settled[doubt.Line] })
	name, hint := "doubtfulRows", ""
	if len(doubts) == 0 {
		name = "repeatedRows"
	}
	if repeats := p.unconfirmedRepeats(settled); len(repeats) > 0 {
		doubts, hint = append(doubts, repeats...), "if every repeated row is a separate payment, pass the total from your books with --expect-total"
	}
	if len(doubts) == 0 {
		return nil
	}
	if p.run.Resumed {
		hint = joinClauses("if you edit the file of this interrupted run, leave the other rows unchanged, and "+p.flags.toSkip(review), hint)
	}
	return p.reportProblems(doubts, name, hint)
}

// unconfirmedRepeats describes the repeated rows, unless --expect-total has confirmed them or both rows' lines are settled. It
// must not give the file's total, because pasting that would confirm a mistake.
func (p *payCommand) unconfirmedRepeats(settled map[int]bool) (problems []csvfile.Problem) {
	if len(p.flags.totals) > 0 {
		return nil
	}
	for _, r := range p.repeated {
		if rows := p.file.Rows; !settled[rows[r.Row].Line] || !settled[rows[r.Earlier].Line] {
			problems = append(problems, r.Problem(p.file.Rows))
		}
	}
	return problems
}
