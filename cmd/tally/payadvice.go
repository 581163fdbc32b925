package main

import (
	"context"
	"errors"
	"fmt"
	"os/signal"
	"slices"
	"syscall"
	"time"

	"github.com/tallystick/tallystick/client/describe"
	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/wallet/consequence"
	"github.com/tallystick/tallystick/wallet/payrun"
)

// Users and scripts follow the hints in this file literally, so TestFollowingErrorHintsNeverPaysAnInvoiceTwice does too.

const sentNothing = ", so this command sent nothing"

var errNothingToResume = &failure{code: exitDuplicates, name: "nothingToResume",
	err: errors.New("the journal directory has no unfinished run of these rows" + sentNothing),
	hint: "if you have edited the file of an interrupted run, replace --resume with --skip-duplicates; " +
		"otherwise the run has finished, or had another --memo, --atomic, sender or --journal-dir"}

func unfinishedRunFailure(run *payrun.Run) error {
	rows := "identical rows"
	if run.OtherInvoices {
		rows = "the same payments with other invoice texts"
	}
	count := run.Count()
	return &failure{code: exitDuplicates, name: "unfinishedRun",
		err: fmt.Errorf("a run of %s began on %s and is unfinished, with at least %d of %s paid",
			rows, run.Started.Format(time.DateOnly), count[payrun.Paid], countOf(len(run.Rows), "row")),
		hint: fmt.Sprintf("add --resume to finish that run by paying at most %s, or --restart to pay at most %d if the file is a new set of payments",
			countOf(len(run.Rows)-count[payrun.Paid]-count[payrun.Skipped], "row"), len(run.Rows))}
}

// toPay completes the advice to use some flags, which would skip this number of the open rows and pay the others.
func toPay(review *payrun.Review, skipped int) string {
	switch rows := countOf(review.Open-skipped, "row"); {
	case skipped > 0:
		return fmt.Sprintf(" to pay %s and skip %d", rows, skipped)
	case review.Open > 1:
		return " to pay all " + rows
	default:
		return " to pay " + rows
	}
}

// skips returns the number of open rows that the flags of toSkip would skip.
func (f *payFlags) skips(review *payrun.Review) int {
	if review.Repeating || f.repeat {
		return review.Later
	}
	return review.Matches - len(review.Conflicts)
}

// toSkipRows is toSkip for a file that needs no edit, so that the effect is known.
func (f *payFlags) toSkipRows(review *payrun.Review) string {
	return f.toSkip(review) + toPay(review, f.skips(review))
}

// toSkipAfterEdit is toSkip for a file from which the user may first delete rows. paid is the number of rows that the file's
// interrupted run has already paid or skipped.
func (f *payFlags) toSkipAfterEdit(review *payrun.Review, paid int) string {
	return f.toSkip(review) + " to skip " + countOf(paid+f.skips(review), "row") + " and pay the rest"
}

// afterEdit says how to finish the resumed run if its file is edited.
func (p *payCommand) afterEdit(review *payrun.Review) string {
	return "leave the other rows unchanged, and " + p.flags.toSkipAfterEdit(review, len(p.run.Rows)-review.Open)
}

// doubtsHint must not give the file's total, because pasting that would confirm a mistake.
func (p *payCommand) doubtsHint(review *payrun.Review) (hint string) {
	if len(p.repeated) > 0 && len(p.flags.totals) == 0 {
		hint = "if every repeated row is a separate payment, pass the total from your books with --expect-total"
	}
	if p.run.Resumed {
		hint = joinClauses("if you edit the file of this interrupted run, "+p.afterEdit(review), hint)
	}
	return hint
}

// duplicatesHint says how to pay a file that has rows which match earlier payments.
func (f *payFlags) duplicatesHint(review *payrun.Review) string {
	if len(review.Withheld) > 0 {
		return withheldHint(review.Withheld) + "; then " + f.toSkipRows(review)
	}
	if review.Unfinished.IsZero() {
		return "add --skip-duplicates" + toPay(review, review.Matches) + ", or --repeat-duplicates" + toPay(review, 0) + ", including the duplicates"
	}
	hint := "an interrupted run that began on " + describe.UTC(uint64(review.Unfinished.Unix())) + " has paid or signed some of these rows; " +
		f.toSkipRows(review)
	if !f.recent(review.Unfinished) {
		hint += ", or add --restart to pay at most " + countOf(review.Open, "row") + " if the file is a new set of payments"
	}
	return hint
}

// toSkip says how to change the command so that an edited file pays only the rows that are not paid yet.
func (f *payFlags) toSkip(review *payrun.Review) string {
	flags := "--skip-duplicates"
	if review.Repeating && !f.repeat { // otherwise the payments that the run was repeating would be skipped too
		flags += " --repeat-duplicates"
	}
	switch {
	case f.resume:
		return "replace --resume with " + flags
	case f.restart:
		return "replace --restart with " + flags
	}
	return "add " + flags
}

// conflictHint says how to pay exactly those rows with a conflict that are new payments.
func (f *payFlags) conflictHint(review *payrun.Review) string {
	var sameReference, sameInvoice, pending bool
	for _, c := range review.Conflicts {
		sameReference = sameReference || !c.SameInvoice
		sameInvoice = sameInvoice || c.SameInvoice
		pending = pending || c.Pending
	}
	hint := "check each row that has a conflict or is a suspect, and delete it if it has been paid"
	if pending {
		hint = "wait until the pending payments have been made or have expired, and repeat the command; then " + hint
	}
	if !review.Unfinished.IsZero() { // that run cannot recognise rows with new references
		hint = "never pay the interrupted run's original file after this one; " + hint
	}
	if sameReference {
		hint += "; give the remaining rows with a conflict new references, and keep those in later exports"
	}
	if sameInvoice {
		hint += "; if unpaid rows with a conflict remain, give the file a new message ID"
	}
	if !f.skip {
		hint += "; then " + f.toSkipAfterEdit(review, 0)
	}
	if review.Matches > len(review.Conflicts) {
		return hint
	}
	flags := "--repeat-duplicates"
	if !review.Unfinished.IsZero() {
		flags += " --restart"
	}
	return hint + "; or, if no row of the file has been paid, use " + flags + " without --skip-duplicates" + toPay(review, 0)
}

// staleFailure asks whether a file is new, or the rest of a run from before the period. The suggested period is as short
// as possible, because a longer one could reach the previous run of a regular job.
func (p *payCommand) staleFailure(review *payrun.Review) error {
	f, forNew := p.flags, "add --restart"
	// In these cases, --restart alone would not pay every row.
	if f.restart || f.repeat || f.resume || review.Matches > review.Stale {
		forNew = "use --repeat-duplicates --restart without --skip-duplicates or --resume"
	}
	return &failure{code: exitDuplicates, name: "unfinishedRun",
		err: fmt.Errorf("an interrupted run has a payment from before the duplicate period for %d of %s, starting on %s"+sentNothing,
			review.Stale, countOf(len(p.run.Rows), "row"), describe.UTC(uint64(review.StaleSince.Unix()))),
		hint: "if every row is a new payment, " + forNew + toPay(review, 0) +
			"; to finish the old payments, use --duplicate-period " + periodSince(review.StaleSince) + toPay(review, f.skips(review))}
}

// reusedFailure asks whether rows repeat paid invoices. --recurring comes last, because it pays them.
func (p *payCommand) reusedFailure(review *payrun.Review) error {
	message := fmt.Sprintf("an earlier payment may have settled %d of %s", len(review.Reused), countOf(len(p.run.Rows), "row"))
	hint := "delete each listed row that has been paid, and give a new reference to any difference that is still owed"
	recurring := "add --recurring" + toPay(review, review.Matches)
	switch last := lastPaid(review); {
	case review.Matches > 0 && !p.flags.skip:
		message += fmt.Sprintf(", and a matching payment exists for %d more", review.Matches)
		hint = p.repeatsFirst(hint + p.flags.reusedAndEqualHint(review) + p.appendedHint(review))
	case hasGarbledRows(review):
		hint += "; give a new reference to each listed row that is a new payment"
		if review.Matches == 0 && !p.run.Resumed {
			hint += ", or, only if every row is new, use --repeat-duplicates without --skip-duplicates for this run" + toPay(review, 0)
		}
		hint += p.appendedHint(review)
	case !last.IsZero() && !p.flags.skip && len(p.repeated) == 0: // otherwise the file probably keeps its paid rows
		hint = "this file's references were last paid on " + describe.UTC(uint64(last.Unix())) + ", so pay only a difference that is still owed, " +
			"under a new reference; only if the rows are a new period's payments, such as wages or rent, " + recurring
	default:
		hint += p.appendedHint(review) + "; only if the listed rows are a new period's payments, such as wages or rent, " + recurring
	}
	return &failure{code: exitDuplicates, name: "reusedReference", err: errors.New(message + sentNothing), hint: p.draftFirst(review, hint)}
}

// lastPaid returns the time of the latest payment of a reused reference. It is zero unless each open row is known to reuse one.
func lastPaid(review *payrun.Review) time.Time {
	if len(review.Reused) < review.Open || slices.ContainsFunc(review.Reused, func(r payrun.Reuse) bool { return r.LastPaid.IsZero() }) {
		return time.Time{}
	}
	return slices.MaxFunc(review.Reused, func(a, b payrun.Reuse) int { return a.LastPaid.Compare(b.LastPaid) }).LastPaid
}

// appendedHint continues a hint if a longer period would skip all the rows that reuse a reference.
func (p *payCommand) appendedHint(review *payrun.Review) string {
	oldest := slices.MinFunc(review.Reused, func(a, b payrun.Reuse) int { return a.EqualAt.Compare(b.EqualAt) }).EqualAt
	if oldest.IsZero() {
		return ""
	}
	effect := toPay(review, review.Matches+len(review.Reused))
	if len(p.repeated) > 0 {
		effect = " to skip one row for each earlier payment and pay the rest"
	}
	return "; if the file keeps its paid rows, use --skip-duplicates --duplicate-period " + periodSince(oldest) +
		effect + ", or a period that is as long as you will use the file"
}

// hasGarbledRows reports whether the run would stop at a reused reference even with --recurring.
func hasGarbledRows(review *payrun.Review) bool {
	return slices.ContainsFunc(review.Reused, func(r payrun.Reuse) bool { return r.Garbled })
}

// reusedAndEqualHint continues the hint for a file that also has duplicates, at which --recurring alone would stop again.
func (f *payFlags) reusedAndEqualHint(review *payrun.Review) string {
	hint := ", then " + f.toSkipAfterEdit(review, 0)
	if !f.recurring && !hasGarbledRows(review) {
		hint += "; if only the listed rows are new payments, " + f.toSkip(review) + " and --recurring" + toPay(review, f.skips(review))
	}
	const allDue = "; only if every row is due again, such as a new week's wages, "
	switch {
	case review.Unfinished.IsZero():
		hint += allDue + "add --repeat-duplicates for this run" + toPay(review, 0) +
			"; for a regular job, use --recurring with a --duplicate-period that is shorter than its interval, which still stops a rerun"
	case !f.recent(review.Unfinished): // the matches of a recent run are probably this file's own payments
		hint += allDue + "use --repeat-duplicates --restart without --resume for this run" + toPay(review, 0)
	}
	return hint
}

// periodSince returns a duplicate period that reaches a payment, and little further.
func periodSince(paid time.Time) string {
	period := secondsFlag(time.Since(paid).Truncate(time.Hour) + 2*time.Hour)
	return period.String()
}

// shortHistoryFailure says how to complete the duplicate check. It never suggests a shorter period, with which a repeated
// command would pay again.
func (p *payCommand) shortHistoryFailure(review *payrun.Review) error {
	const name = string(consequence.ShortHistory)
	lacking := "part of the duplicate period"
	if since := review.CoveredSince; !since.IsZero() {
		lacking = "the payments before " + describe.UTC(uint64(since.Unix()))
	}
	hint := "use the --journal-dir of this account's earlier runs"
	if review.Predecessor == "" {
		hint += ", or add a node with more history to --rpc"
	}
	return &failure{code: exitConfig, name: name,
		err:  fmt.Errorf("the rows may have been paid, because the nodes and this machine's journals lack %s"+sentNothing, lacking),
		hint: hint + "; or, if your books show that no row was paid in the missing time, add --accept " + name}
}

// repeatsFirst extends a hint for a file with repeated rows, because one payment accounts for only one of them.
func (p *payCommand) repeatsFirst(hint string) string {
	if len(p.repeated) == 0 {
		return hint
	}
	return "first delete each REPEATED row that is not a separate payment; " + hint
}

// withheldHint says how to end the run's transactions for rows that have been paid by other means. Until then, no flag
// can finish the run.
func withheldHint(withheld []*ledger.Tx) string {
	var last ledger.UnixTime
	for _, tx := range withheld {
		last = max(last, tx.ValidUntil)
	}
	nonces := joinItems(withheld[:min(len(withheld), maxRowsShown)], " and ", func(tx *ledger.Tx) string { return fmt.Sprint("nonce ", tx.Nonce) })
	if len(withheld) > maxRowsShown {
		nonces += ", among others"
	}
	signed := "this run has already signed " + countOf(len(withheld), "transaction") + " for the matching rows, which could still pay them again"
	cancel := "cancel " + nonces + " (docs/reference/retries.md#cancelling)"
	if slices.ContainsFunc(withheld, func(tx *ledger.Tx) bool { return tx.ValidUntil == 0 }) {
		return signed + " at any time; " + cancel
	}
	return signed + " until " + describe.UTC(uint64(last)) + "; wait until then, or " + cancel
}

// conclude prints the results of a run that has begun to pay, and ends the run if it is complete.
func (p *payCommand) conclude(review *payrun.Review, stopped error) error {
	again := "run the same command again, which pays no row twice"
	if p.flags.restart { // it would abandon this run too, once that is old
		again = "run the same command again without --restart, which pays no row twice"
	}
	signal.Ignore(syscall.SIGPIPE) // the exit code must reflect the outcome even if the output cannot be written
	count := p.run.Count()
	summary := fmt.Sprintf("%d of %s paid", count[payrun.Paid], countOf(len(p.run.Rows), "row"))
	for _, status := range []payrun.Status{payrun.Skipped, payrun.Failed, payrun.Unknown, payrun.Unsent} {
		if count[status] > 0 {
			summary += fmt.Sprintf(", %d %s", count[status], status)
		}
	}
	if err := p.printResults(review); err != nil {
		return exitError(exitPending, fmt.Errorf("%s, but the results could not be printed: %w", summary, err), again)
	}
	if p.run.Complete() {
		if !asJSON(p.c) {
			fmt.Fprintln(p.c.ErrOrStderr(), summary+".")
		}
		if err := p.run.Finish(); err != nil {
			warn(p.c, "the run is complete, but its journal could not be closed: %v", err)
		}
		return nil
	}
	if errors.Is(stopped, context.Canceled) {
		summary += ": interrupted"
	} else if stopped != nil {
		summary += ": " + stopped.Error()
	}
	code, hint := exitPending, again
	if count[payrun.Failed] > 0 && count[payrun.Unknown] == 0 {
		code, hint = exitRefused, "correct the cause and "+again
	}
	if row, is := errors.AsType[*payrun.RowError](stopped); is && row.Code == ledger.CodeBankCannotSettle {
		hint = "ask the payer's bank when it can settle with other banks, for example after adding reserves; then " + again
		if count[payrun.Unknown] > 0 {
			hint = "do not pay an unknown row by other means, because its transaction stays valid until it expires (--valid-for); " + hint
		}
		return &failure{code: code, name: row.Code.String(), err: errors.New(summary), hint: hint}
	}
	if len(review.Withheld) > 0 {
		hint = withheldHint(review.Withheld) + "; then " + again
	} else if stopped == nil && count[payrun.Unknown] > 0 { // this attempt sent nothing for those rows
		hint = "if an unknown row's reason names a pending payment, wait until that is made or has expired; then " + again
	}
	return exitError(code, errors.New(summary), hint)
}

// runFailure gives an error from opening or reviewing a run its exit code.
func (p *payCommand) runFailure(err error) error {
	_, fromJournal := errors.AsType[*payrun.JournalError](err)
	draft, fromDraft := errors.AsType[*payrun.DraftError](err)
	switch {
	case errors.Is(err, payrun.ErrLocked):
		return &failure{code: exitPending, name: "runInProgress", err: payrun.ErrLocked, hint: "wait until it ends"}
	case errors.Is(err, payrun.ErrNothingToContinue):
		return &failure{code: exitDuplicates, name: "nothingToResume", err: fmt.Errorf("%w"+sentNothing, err),
			hint: "--skip-duplicates with --repeat-duplicates only finishes an interrupted run; if that run has finished, nothing remains to do; " +
				"if it has not, and you have deleted all its paid rows from the file, omit --skip-duplicates"}
	case fromDraft && len(draft.Nonces) > 0:
		return exitError(exitPending, err, "the row is in a draft that can still be paid; "+p.replaceHint(draft.Nonces, draft.Replacing)+
			"; otherwise try again when the draft has been paid or has expired")
	case errors.Is(err, payrun.ErrUndecided):
		return exitError(exitPending, err, "try again when that payment has been committed or has expired")
	case errors.Is(err, payrun.ErrOtherNetwork):
		return &failure{code: exitConfig, name: "predecessorJournal", err: err,
			hint: "a run cannot be resumed on another network, and its rows may be paid: " +
				"move the journal back to its own network's directory, and see " + earlierRunsPage}
	case fromJournal:
		return &failure{code: exitConfig, name: "journal", err: err, hint: "see docs/reference/payment-runs.md#journals"}
	}
	return err
}
