package main

import (
	"cmp"
	"context"
	"encoding/csv"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/tallystick/tallystick/client/describe"
	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/internal/csvfile"
	"github.com/tallystick/tallystick/internal/safetext"
	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/wallet/clearsign"
	"github.com/tallystick/tallystick/wallet/payrun"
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
	run := p.run
	network := p.node.Network()
	count := p.run.Count()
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
	if len(rows) > 0 {
		line("permanent", "%s", clearsign.PaymentIsFinal)
	}
	line("duplicates", "%s since %s", p.duplicatesText(review), describe.UTC(uint64(review.Since.Unix())))
	for _, suspect := range review.Suspects[:min(len(review.Suspects), maxRowsShown)] {
		line("SUSPECT", "line %d: %s", run.Rows[suspect.Row].Line, suspect.Reason)
	}
	for _, r := range p.repeated[:min(len(p.repeated), maxRowsShown)] {
		line("REPEATED", "line %d: %s", run.Rows[r.Row].Line, r.Text(p.file.Rows))
	}
	for _, note := range p.notes(review) {
		line("note", "%s", note)
	}
	t.WriteString(p.findings.Text())
	fmt.Fprint(p.c.ErrOrStderr(), safetext.Escape(t.String()+p.duplicateRows(review)+p.rowsWith(payrun.Invalid, len(run.Rows))))
}

func (p *payCommand) describeRow(row int) string {
	r := p.run.Rows[row]
	text := fmt.Sprintf("%s to %s", describe.WithSymbol(describe.Decimal(r.Amount, r.Asset.Decimals), r.Asset.Symbol), namedAccount(p.flags.book.book, r.To))
	if r.Reference != "" {
		text += ", reference " + safetext.Quote(r.Reference)
	}
	return text
}

// duplicateRows lists all the conflicts and reused references, because the user must check each. If there are none, it lists
// the first duplicates.
func (p *payCommand) duplicateRows(review *payrun.Review) string {
	rows := slices.Concat(mapItems(review.Conflicts, func(c payrun.Conflict) int { return c.Row }),
		mapItems(review.Reused, func(r payrun.Reuse) int { return r.Row }))
	if len(rows) == 0 {
		return p.rowsWith(payrun.Duplicate, maxRowsShown)
	}
	var t strings.Builder
	for _, row := range rows {
		fmt.Fprintf(&t, "%-12sline %d: %s\n", payrun.Duplicate, p.run.Rows[row].Line, p.run.Results[row].Reason)
	}
	return t.String()
}

func (p *payCommand) duplicatesText(review *payrun.Review) string {
	switch rows := countOf(review.Matches, "row"); {
	case review.OnlyDrafts:
		return countOf(p.run.Count()[payrun.Duplicate], "row") + " matching a draft, found among the payments"
	case review.Matches == 0 && len(review.Reused) > 0:
		return countOf(len(review.Reused), "row") + " that may have been paid, and no equal payment"
	case review.Matches == 0 && len(review.Suspects) > 0:
		return "POSSIBLY " + countOf(len(review.Suspects), "row")
	case review.Matches == 0 && (review.Pruned || review.Predecessor != "" || review.SpenderOnly):
		return "none found by an INCOMPLETE check of the payments"
	case review.Matches == 0 && len(p.repeated) > 0:
		return countOf(len(p.repeated), "row") + " REPEATED WITHIN THE FILE, and no matching payment"
	case review.Matches == 0:
		return "none"
	case review.Stale > 0:
		return countOf(review.Stale, "row") + " with a matching payment that is OLDER than the period"
	case p.flags.skip && p.flags.repeat:
		return fmt.Sprintf("skipping %d, and PAYING AGAIN %s with a matching payment", review.Later, countOf(review.Matches-review.Later, "row"))
	case p.flags.skip && len(review.Conflicts) == 0:
		return "skipping " + rows + " with a matching payment"
	case p.flags.repeat:
		return "PAYING AGAIN " + rows + " with a matching payment"
	default:
		return rows + " with a matching payment"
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
		notes = append(notes, "The API key cannot read the payer's account, so its balance was not checked, "+
			"and the duplicate check covered only this spender's payments and this machine's journals.")
	}
	if len(review.Suspects) > 0 {
		notes = append(notes, fmt.Sprintf("POSSIBLE DUPLICATES: for %s, starting with line %d, an earlier payment has the same payee and amount or reference. "+
			"Such rows are paid, even with --skip-duplicates.", countOf(len(review.Suspects), "row"), p.run.Rows[review.Suspects[0].Row].Line))
	}
	if p.flags.skip && !p.flags.repeat && review.Repeating {
		notes = append(notes, "The interrupted run was repeating payments. Without --repeat-duplicates, its remaining rows are skipped too.")
	}
	for _, started := range review.Abandoned {
		notes = append(notes, "--restart abandons the unfinished run that began on "+describe.UTC(uint64(started.Unix()))+
			". Its payments then count as duplicates only within the period.")
	}
	if review.Unresolved > 0 {
		notes = append(notes, fmt.Sprintf("Earlier runs of this account left %s with an unknown outcome. Do not pay those rows by other means.",
			countOf(review.Unresolved, "transaction")))
	}
	if len(p.repeated) > 0 {
		notes = append(notes, fmt.Sprintf("REPEATED ROWS: "+
			"the file repeats the payee, asset, amount and reference of an earlier row in %s, starting with line %d. "+
			"Each is a separate payment.",
			countOf(len(p.repeated), "row"), p.run.Rows[p.repeated[0].Row].Line))
	}
	if p.flags.resume && !p.run.Resumed {
		notes = append(notes, "There is no unfinished run of these rows, so --resume would send nothing.")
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
		rows := mapItems(p.run.AllRows(), p.result)
		suspects := mapItems(review.Suspects, func(s payrun.Suspect) map[string]any {
			return map[string]any{"line": rows[s.Row].Line, "hash": s.Hash, "reason": s.Reason}
		})
		repeated := mapItems(p.repeated, func(r payrun.RepeatedRow) map[string]any {
			return map[string]any{"line": rows[r.Row].Line, "earlierLine": rows[r.Earlier].Line}
		})
		return show(p.c, map[string]any{"rows": rows, "resumed": p.run.Resumed, "notes": append(p.notes(review), p.findings.Texts()...),
			"duplicateCheck": map[string]any{
				"since": review.Since.Unix(), "pruned": review.Pruned || review.Predecessor != "", "spenderOnly": review.SpenderOnly, "matches": review.Matches,
				"suspects": suspects, "repeated": repeated,
			}}, "")
	}
	w, suspected := csv.NewWriter(p.c.OutOrStdout()), map[int]string{}
	for _, r := range p.repeated {
		suspected[r.Row] = "possible duplicate: " + r.Text(p.file.Rows)
	}
	for _, s := range review.Suspects {
		suspected[s.Row] = s.Reason
	}
	_ = w.Write([]string{"line", "to", "asset", "amount", "reference", "status", "hash", "reason"}) // w.Error reports failures
	for i := range p.run.Rows {
		r := p.result(i)
		_ = w.Write([]string{strconv.Itoa(r.Line), r.To.String(), r.Asset, r.Amount, safetext.SpreadsheetCell(safetext.Escape(r.Reference)),
			string(r.Status), textOf(r.Hash), safetext.SpreadsheetCell(safetext.Escape(cmp.Or(r.Reason, suspected[i])))})
	}
	w.Flush()
	return w.Error()
}

// rejectFile reports the problems of a file, together with the readable rows that the ledger would reject.
func (p *payCommand) rejectFile(ctx context.Context, plan payrun.Plan) error {
	problems, rows := slices.Concat(p.file.Problems, p.file.Doubts), plan.AllRows()
	check, err := payrun.CheckRows(ctx, p.node, plan, rows, p.progress.status)
	if err != nil {
		warn(p.c, "the payees could not be checked: %v", err)
	}
	for _, row := range rows {
		if cause, bad := check.BadRows[row]; bad {
			problems = append(problems, csvfile.Problem{Line: plan.Rows[row].Line, Cause: cause})
		}
	}
	return p.reportProblems(problems, "", "")
}

// reportProblems prints the problems of a file, and returns a failure with the given name and hint, which can be empty.
func (p *payCommand) reportProblems(problems []csvfile.Problem, name, hint string) error {
	csvfile.SortProblems(problems)
	list := make([]map[string]any, len(problems))
	for i, problem := range problems {
		if list[i] = map[string]any{"line": problem.Line, "cause": problem.Cause}; !asJSON(p.c) {
			fmt.Fprintln(p.c.ErrOrStderr(), safetext.Escape(problem.String()))
		}
	}
	if err := show(p.c, map[string]any{"problems": list}, ""); err != nil {
		return err
	}
	return &failure{code: exitConfig, name: name, hint: hint, err: fmt.Errorf("%s has %s"+sentNothing, p.name, countOf(len(problems), "problem"))}
}
