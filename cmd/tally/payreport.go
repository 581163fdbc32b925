package main

import (
	"cmp"
	"context"
	"encoding/csv"
	"errors"
	"fmt"
	"os/signal"
	"strconv"
	"strings"
	"syscall"

	"github.com/tallystick/tallystick/client/describe"
	"github.com/tallystick/tallystick/client/payrun"
	"github.com/tallystick/tallystick/client/safetext"
	"github.com/tallystick/tallystick/config/csvfile"
	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/ledger"
)

// maxRowsShown limits the rows and the duplicates in the summary. The results list all of them.
const maxRowsShown = 10

// printSummary shows what the run will sign. Like printStatement, it prints nothing for a program. The exception is
// --build, because a transaction file contains neither the notes nor the skipped rows.
func (p *payCommand) printSummary(review *payrun.Review) {
	if asJSON(p.c) && (p.flags.yes || p.flags.dryRun) && p.flags.out == "" {
		return
	}
	var t strings.Builder
	line := func(label, format string, args ...any) {
		fmt.Fprintf(&t, "%-12s%s\n", label, fmt.Sprintf(format, args...))
	}
	run, network, count := p.run, p.node.Network(), p.run.Count()
	line("network", "%s (chain %d)", network.ID, network.ChainID)
	line("payer", "%s", run.Payer)
	if !run.Spender.IsZero() {
		line("spender", "%s, under the payer's allowance", run.Spender)
	}
	if run.Memo != "" {
		line("memo", "%s (public)", safetext.Quote(run.Memo))
	}
	if run.Resumed {
		line("resuming", "the run that began on %s, which has paid %d of %s", describe.UTC(uint64(run.Started.Unix())),
			count[payrun.Paid], countOf(len(run.Rows), "row"))
	}
	rows := append(run.Remaining(), review.Resend...)
	for _, row := range rows[:min(len(rows), maxRowsShown)] {
		line(fmt.Sprintf("line %d", run.Rows[row].Line), "%s", p.describeRow(row))
	}
	if len(rows) > maxRowsShown {
		line("", "and %s", countOf(len(rows)-maxRowsShown, "more row"))
	}
	for _, total := range run.Totals(rows) {
		line("total", "%s in %s (asset %s)", total.Text(), countOf(total.Rows, "row"), total.Asset.Address)
	}
	if run.Atomic {
		line("atomic", "one transaction pays all rows or none, and a payee sees all of them unless its API key is bound to accounts")
	}
	line("duplicates", "%s since %s", p.duplicatesText(review), describe.UTC(uint64(review.Since.Unix())))
	for _, note := range p.notes(review) {
		line("note", "%s", note)
	}
	fmt.Fprint(p.c.ErrOrStderr(), safetext.Escape(t.String()+p.rowsWith(payrun.Duplicate, maxRowsShown)+p.rowsWith(payrun.Invalid, len(run.Rows))))
}

func (p *payCommand) describeRow(row int) string {
	r := p.run.Rows[row]
	text := fmt.Sprintf("%s %s to %s", describe.Decimal(r.Amount, r.Asset.Decimals), r.Asset.Symbol, namedAccount(p.book, r.To))
	if r.Reference != "" {
		text += ", reference " + safetext.Quote(r.Reference)
	}
	return text
}

func (p *payCommand) duplicatesText(review *payrun.Review) string {
	switch rows := countOf(review.Matches, "row"); {
	case review.Matches == 0:
		return "none"
	case p.flags.skip:
		return "skipping " + rows + " with an identical payment"
	case p.flags.repeat:
		return "PAYING AGAIN " + rows + " with an identical payment"
	default:
		return rows + " with an identical payment"
	}
}

// rowsWith lists up to limit rows that have a status, with their reasons.
func (p *payCommand) rowsWith(status payrun.Status, limit int) string {
	var t strings.Builder
	for i, result := range p.run.Results {
		if result.Status == status && limit > 0 {
			limit--
			fmt.Fprintf(&t, "%-12sline %d: %s\n", status, p.run.Rows[i].Line, result.Reason)
		}
	}
	return t.String()
}

// notes returns the sentences that the user should read before confirming.
func (p *payCommand) notes(review *payrun.Review) []string {
	notes := append([]string{}, p.file.Notes...)
	if review.Pruned {
		covered := "its recent blocks"
		if !review.RetainedSince.IsZero() {
			covered = "blocks since " + describe.UTC(uint64(review.RetainedSince.Unix()))
		}
		notes = append(notes, "The node is pruned, so the duplicate check covered only "+covered+" and this machine's journals.")
	}
	if review.Predecessor != "" {
		notes = append(notes, "The duplicate check could not see the payments on the predecessor network "+review.Predecessor+
			", except those in this machine's journals. If this file may have been paid there, check that network's records first.")
	}
	if review.SpenderOnly {
		notes = append(notes, "The API key cannot read the payer's account, so its balance was not checked, and the duplicate check covered only this spender's payments and this machine's journals.")
	}
	if len(review.Similar) > 0 {
		notes = append(notes, fmt.Sprintf("POSSIBLE DUPLICATES: for %s, starting with line %d, a recent payment has the same payee and amount, "+
			"and only one of the two has a reference.", countOf(len(review.Similar), "row"), p.run.Rows[review.Similar[0]].Line))
	}
	if review.Unresolved > 0 {
		notes = append(notes, fmt.Sprintf("Earlier runs of this account left %s with an unknown outcome. Do not pay those rows by other means.",
			countOf(review.Unresolved, "transaction")))
	}
	if repeated := p.run.RepeatedRows(); len(repeated) > 0 {
		notes = append(notes, fmt.Sprintf("The file repeats %s exactly, first on line %d. Each is a separate payment.",
			countOf(len(repeated), "earlier row"), p.run.Rows[repeated[0]].Line))
	}
	if p.mayCreateAccounts {
		notes = append(notes, "A bound API key cannot check that the payees have accounts. Funds sent to a mistyped address are lost.")
	} else if review.NewAccounts > 0 {
		notes = append(notes, fmt.Sprintf("The payments create %s. Funds sent to a mistyped address are lost.", countOf(review.NewAccounts, "new account")))
	}
	if !p.run.Atomic && len(p.run.Remaining()) > ledger.WindowBelow-ledger.WindowAbove {
		notes = append(notes, "A run of this size can invalidate the account's unsent transaction files.")
	}
	return notes
}

// rowResult is one row of the output.
type rowResult struct {
	Line      int            `json:"line"`
	To        crypto.Address `json:"to"`
	Asset     string         `json:"asset"`  // the symbol
	Amount    string         `json:"amount"` // a decimal number
	Reference string         `json:"reference"`
	payrun.Result
}

func (p *payCommand) result(row int) rowResult {
	r := p.run.Rows[row]
	return rowResult{r.Line, r.To, r.Asset.Symbol, describe.PlainDecimal(r.Amount, r.Asset.Decimals), r.Reference, p.run.Results[row]}
}

// printResults writes the result of every row to standard output.
func (p *payCommand) printResults(review *payrun.Review) error {
	if asJSON(p.c) {
		rows := make([]rowResult, len(p.run.Rows))
		for i := range rows {
			rows[i] = p.result(i)
		}
		return show(p.c, map[string]any{"rows": rows, "resumed": p.run.Resumed, "notes": p.notes(review),
			"duplicateCheck": map[string]any{
				"since": review.Since.Unix(), "pruned": review.Pruned || review.Predecessor != "", "spenderOnly": review.SpenderOnly, "matches": review.Matches,
			}}, "")
	}
	w := csv.NewWriter(p.c.OutOrStdout())
	_ = w.Write([]string{"line", "to", "asset", "amount", "reference", "status", "hash", "reason"}) // w.Error reports failures
	for i := range p.run.Rows {
		r := p.result(i)
		_ = w.Write([]string{strconv.Itoa(r.Line), r.To.String(), r.Asset, r.Amount, safetext.Cell(safetext.Escape(r.Reference)),
			string(r.Status), textOf(r.Hash), safetext.Cell(safetext.Escape(r.Reason))})
	}
	w.Flush()
	return w.Error()
}

// rejectFile reports the problems of a file, together with the readable rows that the ledger would reject.
func (p *payCommand) rejectFile(ctx context.Context, plan payrun.Plan) error {
	problems, rows := p.file.Problems, make([]int, len(plan.Rows))
	for i := range rows {
		rows[i] = i
	}
	check, err := payrun.CheckRows(ctx, p.node, plan, rows, p.progress.status)
	if err != nil {
		warn(p.c, "the payees could not be checked: %v", err)
	}
	for _, row := range rows {
		if cause, bad := check.BadRows[row]; bad {
			problems = append(problems, csvfile.Problem{Line: plan.Rows[row].Line, Cause: cause})
		}
	}
	csvfile.SortProblems(problems)
	list := make([]map[string]any, len(problems))
	for i, problem := range problems {
		if list[i] = map[string]any{"line": problem.Line, "cause": problem.Cause}; !asJSON(p.c) {
			fmt.Fprintln(p.c.ErrOrStderr(), safetext.Escape(problem.String()))
		}
	}
	return cmp.Or(show(p.c, map[string]any{"problems": list}, ""),
		exitError(exitConfig, fmt.Errorf("%s has %s, so this command sent nothing", p.name, countOf(len(problems), "problem")), ""))
}

// obstacle returns the finding of a review that prevents the run from paying, or nil.
func (p *payCommand) obstacle(review *payrun.Review) error {
	const nothing = ", so this command sent nothing"
	switch {
	case len(review.BadRows) > 0:
		causes := append([]string{"the ledger would reject " + countOf(len(review.BadRows), "row")}, review.Problems...)
		hint := "correct or delete each invalid row"
		if p.run.Resumed {
			hint += ", leave the other rows unchanged, and add --skip-duplicates to pay the rest of the interrupted run"
		}
		return exitError(exitConfig, errors.New(strings.Join(causes, ", and ")+nothing), hint)
	case review.Matches > 0 && !p.flags.skip && !p.flags.repeat:
		hint := "add --skip-duplicates to pay only the other rows, or --repeat-duplicates to pay them again"
		if p.flags.recent(review.Unfinished) {
			hint = "an interrupted run has paid or signed some of these rows; add --skip-duplicates to pay only the others"
		}
		return exitError(exitDuplicates, fmt.Errorf("an identical payment exists for %d of %s"+nothing, review.Matches, countOf(len(p.run.Rows), "row")), hint)
	case p.flags.repeat && !p.flags.restart && p.flags.recent(review.Unfinished): // the user probably edited that run's file
		return &failure{code: exitDuplicates, name: "unfinishedRun",
			err: fmt.Errorf("an unfinished run that began on %s has paid or signed some of these rows"+nothing,
				describe.UTC(uint64(review.Unfinished.Unix()))),
			hint: "to pay only the other rows, use --skip-duplicates with a --duplicate-period slightly longer than that run's age; " +
				"to pay all rows again, add --restart"}
	case len(review.Problems) > 0 && p.flags.out != "": // as for other drafts, the funds may arrive before it is sent
		warn(p.c, "the ledger would reject this transaction now: %s", strings.Join(review.Problems, ", and "))
	case len(review.Problems) > 0:
		return exitError(exitConfig, errors.New(strings.Join(review.Problems, ", and ")+nothing), "")
	}
	return nil
}

// conclude prints the results of a run that has begun to pay, and ends the run if it is complete.
func (p *payCommand) conclude(review *payrun.Review, stopped error) error {
	const again = "run the same command again, which pays no row twice"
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
	if count[payrun.Failed] > 0 && count[payrun.Unknown] == 0 {
		return exitError(exitRefused, errors.New(summary), "correct the cause and "+again)
	}
	return exitError(exitPending, errors.New(summary), again)
}

// runFailure gives an error from opening or reviewing a run its exit code.
func runFailure(err error) error {
	_, fromJournal := errors.AsType[*payrun.JournalError](err)
	switch {
	case errors.Is(err, payrun.ErrLocked):
		return &failure{code: exitPending, name: "runInProgress", err: payrun.ErrLocked, hint: "wait until it ends"}
	case errors.Is(err, payrun.ErrUndecided):
		return exitError(exitPending, err, "try again when that payment has been committed or has expired")
	case errors.Is(err, payrun.ErrOtherNetwork):
		return &failure{code: exitConfig, name: "predecessorJournal", err: err,
			hint: "a run cannot be resumed on another network, and its rows may be paid: move the journal back to its own network's directory, and see " + earlierRunsPage}
	case fromJournal:
		return &failure{code: exitConfig, name: "journal", err: err, hint: "see \"Journals\" in the manual's page on bulk payments"}
	}
	return err
}
