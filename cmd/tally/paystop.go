package main

import (
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/tallystick/tallystick/client/describe"
	"github.com/tallystick/tallystick/wallet/payrun"
)

// stopFailure turns the cause for which a review has stopped the run into an error. It returns nil if the run can pay.
func (p *payCommand) stopFailure(review *payrun.Review) error {
	f, rows := p.flags, countOf(len(p.run.Rows), "row")
	switch review.Stop {
	case payrun.CauseNone:
		return nil
	case payrun.CauseBadRows:
		causes := append([]string{"the ledger would reject " + countOf(len(review.BadRows), "row")}, review.Problems...)
		hint := "correct or delete each invalid row"
		if p.run.Resumed {
			hint += ", " + p.afterEdit(review)
		}
		return exitError(exitConfig, errors.New(strings.Join(causes, ", and ")+sentNothing), hint)
	case payrun.CauseUndecidedRun:
		period := secondsFlag(time.Since(review.Undecided).Truncate(24*time.Hour) + 24*time.Hour + time.Duration(f.period))
		return &failure{code: exitDuplicates, name: "unfinishedRun",
			err: fmt.Errorf("a run that an earlier release began on %s has paid or signed some of these rows, and may be unfinished"+sentNothing,
				describe.UTC(uint64(review.Undecided.Unix()))),
			hint: "if the file is a new set of payments, add --restart" + toPay(review, 0) +
				"; to finish that run, use --skip-duplicates --duplicate-period " + period.String() + toPay(review, review.Matches)}
	case payrun.CauseStale:
		return p.staleFailure(review)
	case payrun.CauseDrafts:
		return p.draftFailure(review)
	case payrun.CauseConflicts:
		return exitError(exitDuplicates, fmt.Errorf("for %d of %s, the reference and the invoice text disagree about whether the row has been paid"+sentNothing,
			len(review.Conflicts), rows), p.repeatsFirst(f.conflictHint(review)))
	case payrun.CauseReused:
		return p.reusedFailure(review)
	case payrun.CauseDuplicates:
		hint := p.repeatsFirst(f.duplicatesHint(review))
		if len(review.Suspects) > 0 { // such as a corrected wage, with --recurring
			hint = "first delete each SUSPECT row that has been paid, because no flag skips it; " + hint
		}
		return exitError(exitDuplicates, fmt.Errorf("a matching payment exists for %d of %s"+sentNothing, review.Matches, rows), p.draftFirst(review, hint))
	case payrun.CauseRepeatsRun:
		return &failure{code: exitDuplicates, name: "unfinishedRun",
			err: fmt.Errorf("an unfinished run that began on %s has paid or signed some of these rows"+sentNothing,
				describe.UTC(uint64(review.Unfinished.Unix()))),
			hint: "to finish that run, " + f.toSkipRows(review) + "; only if every row is due again, add --restart" + toPay(review, 0)}
	case payrun.CauseLater:
		return exitError(exitDuplicates, fmt.Errorf("a matching payment was made for %d of %s after this run began"+sentNothing, review.Later, rows),
			"add --skip-duplicates"+toPay(review, review.Later))
	case payrun.CauseShortHistory:
		return p.shortHistoryFailure(review)
	case payrun.CauseProblems:
		return exitError(exitConfig, errors.New(strings.Join(review.Problems, ", and ")+sentNothing), "")
	}
	return exitError(exitConfig, errors.New(string(review.Stop)+sentNothing), "")
}

// earlyFailure is like stopFailure, for the causes that are reported without a summary. It returns nil for the others.
func (p *payCommand) earlyFailure(review *payrun.Review) error {
	switch review.Stop {
	case payrun.CauseEarlierNetwork:
		if err := p.printResults(review); err != nil {
			return err
		}
		return p.earlierRunFailure(review.Earlier)
	case payrun.CauseNothingToResume:
		return errNothingToResume
	case payrun.CauseDoubts:
		return p.reportProblems(review.Doubts, "doubtfulRows", p.doubtsHint(review))
	case payrun.CauseRepeatedRows:
		return p.reportProblems(review.Doubts, "repeatedRows", p.doubtsHint(review))
	}
	return nil
}
