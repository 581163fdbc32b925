package main

import (
	"encoding/csv"
	"errors"
	"fmt"
	"os/signal"
	"strconv"
	"strings"
	"syscall"

	"github.com/dustin/go-humanize/english"
	"github.com/spf13/cobra"

	"github.com/tallystick/tallystick/internal/safetext"
	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/wallet/admission"
	"github.com/tallystick/tallystick/wallet/clearsign"
	"github.com/tallystick/tallystick/wallet/consequence"
)

// maxSkippedShown limits the skipped and the unverified rows in the plan. The results list all of them.
const maxSkippedShown = 10

// printPlan shows what the command will sign, and each row that needs attention. Like printStatement, it prints
// nothing for a program.
func (f *admitFlags) printPlan(c *cobra.Command, network *ledger.Network, r admission.Registrar, list *admission.List, findings consequence.Findings) {
	if asJSON(c) && (f.yes || f.dryRun) {
		return
	}
	var t strings.Builder
	fmt.Fprintf(&t, "network     %s (chain %d)\nsponsor     %s\n", network.ID, network.ChainID, r.Admin())
	if !r.Owner.IsZero() {
		fmt.Fprintf(&t, "spender     %s, under the sponsor's allowance\n", r.Sender)
	}
	if f.memo != "" {
		fmt.Fprintf(&t, "memo        %s (public)\n", safetext.Quote(f.memo))
	}
	for _, sentence := range clearsign.Offline.Permanent(&ledger.AdmitAccount{}) {
		fmt.Fprintf(&t, "permanent   %s\n", sentence)
	}
	for _, note := range list.Notes {
		fmt.Fprintf(&t, "note        %s\n", note)
	}
	for _, status := range []admission.Status{admission.Ready, admission.Skipped, admission.Unverified, admission.Invalid} {
		rows := list.With(status)
		if status == admission.Unverified && len(rows) == 0 {
			continue
		}
		fmt.Fprintf(&t, "%-12s%s\n", status, countOf(len(rows), "row"))
		for i, row := range rows {
			if (status == admission.Skipped || status == admission.Unverified) && i == maxSkippedShown {
				fmt.Fprintf(&t, "  and %d more\n", len(rows)-i)
				break
			}
			if row.Reason != "" {
				fmt.Fprintf(&t, "  line %d: %s\n", row.Line, strings.TrimPrefix(textOf(row.Account)+": "+row.Reason, ": "))
			}
		}
	}
	fmt.Fprint(c.ErrOrStderr(), safetext.Escape(t.String()+findings.Text()))
}

// report prints each row's result and returns the run's failure. stopped is the error that ended the run early.
func (f *admitFlags) report(c *cobra.Command, list *admission.List, findings consequence.Findings, stopped error) error {
	signal.Ignore(syscall.SIGPIPE) // the exit code must reflect the outcome even if the output cannot be written
	if err := printAdmissions(c, list, findings); err != nil {
		warn(c, "the results could not be printed: %v", err)
	}
	count := func(status admission.Status) int { return len(list.With(status)) }
	summary := fmt.Sprintf("%d admitted, %d skipped", count(admission.Admitted), count(admission.Skipped))
	for _, status := range []admission.Status{admission.Unverified, admission.Failed, admission.Unknown, admission.Unsent} {
		if n := count(status); n > 0 {
			summary += fmt.Sprintf(", %d %s", n, status)
		}
	}
	const rerunHint = "run the same command again to finish; it never admits an account twice"
	switch {
	case count(admission.Invalid) > 0:
		return exitError(exitConfig, fmt.Errorf("%s has %s, so nothing was sent", f.file, countOf(count(admission.Invalid), "invalid row")),
			"correct or delete each invalid row")
	case stopped != nil:
		cause := &failure{code: exitFailed, err: errors.New("interrupted")}
		if c.Context().Err() == nil {
			cause = asFailure(fromClient(stopped))
		}
		if count(admission.Unknown) > 0 {
			cause.code = exitPending
		}
		return &failure{code: cause.code, name: cause.name, err: fmt.Errorf("%s: %w", summary, cause.err), hint: joinClauses(cause.hint, rerunHint)}
	case count(admission.Failed) > 0:
		return exitError(exitRefused, errors.New(summary), "the results give the reason for each failed row")
	case count(admission.Unverified) > 0:
		return exitError(exitConfig, errors.New(summary), "another member may sponsor the unverified accounts; "+
			"to check, add --dry-run and use an API key that is not bound to accounts")
	case f.dryRun:
		summary = "Dry run: nothing was signed"
	}
	if !asJSON(c) {
		fmt.Fprintln(c.ErrOrStderr(), summary+".")
	}
	return nil
}

func printAdmissions(c *cobra.Command, list *admission.List, findings consequence.Findings) error {
	if asJSON(c) {
		notes := append([]string{}, list.Notes...)
		return show(c, map[string]any{"rows": list.Rows, "notes": append(notes, findings.Texts()...)}, "")
	}
	records := [][]string{{"line", "account", "status", "hash", "reason"}}
	for _, r := range list.Rows {
		records = append(records, []string{strconv.Itoa(r.Line), textOf(r.Account), string(r.Status), textOf(r.Hash),
			safetext.SpreadsheetCell(safetext.Escape(r.Reason))})
	}
	return csv.NewWriter(c.OutOrStdout()).WriteAll(records)
}

// textOf formats an optional value. It returns "" for nil.
func textOf[T fmt.Stringer](v *T) string {
	if v == nil {
		return ""
	}
	return (*v).String()
}

// countOf returns a number followed by a noun that has a regular plural.
func countOf(n int, noun string) string {
	return fmt.Sprintf("%d %s", n, english.PluralWord(n, noun, noun+"s"))
}
