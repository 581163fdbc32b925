package main

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"

	"github.com/tallystick/tallystick/cmd/internal/program"
	"github.com/tallystick/tallystick/internal/safetext"
)

// The exit codes. They are stable: scripts depend on them.
const (
	exitOK        = 0
	exitFailed    = program.ExitFailed
	exitUsage     = program.ExitUsage
	exitConfig    = program.ExitConfig
	exitUnhealthy = 4 // health: the node is unhealthy or does not respond; peers: a peer is missing

	// Codes of the commands that connect to a node.
	exitUnreachable = 5 // every node is unreachable or temporarily unavailable
	exitNotFound    = 6 // the requested item is not on the ledger
	exitRefused     = 7 // the ledger rejected or refused the transaction, which changed nothing
	exitPending     = 8 // the outcome is unknown: the transaction may be committed, now or later
	exitDiffers     = 9 // bench: nodes differ from the receipts or each other, or transactions were lost

	exitFindings   = 10 // doctor: the node has a problem
	exitDuplicates = 11 // pay: some rows match earlier payments

	exitHistoryChanged = 12 // a recovery has replaced the block that paid an idempotency key
)

// exitNames are the codes' names in JSON errors.
var exitNames = map[int]string{
	exitFailed:    "failed",
	exitUsage:     "usage",
	exitConfig:    "configuration",
	exitUnhealthy: "unhealthy",

	exitUnreachable: "unreachable",
	exitNotFound:    "notFound",
	exitRefused:     "refused",
	exitPending:     "pending",
	exitDiffers:     "differs",

	exitFindings:   "findings",
	exitDuplicates: "duplicates",

	exitHistoryChanged: "historyChanged",
}

// failure is an error with an exit code and a suggested next step.
type failure struct {
	code int
	err  error
	hint string // may be empty
	name string // if set, replaces the exit code's name in JSON, for example with the name of a result code

	payment paymentReport // zero unless the failure concerns a transaction
}

func (f *failure) Error() string { return f.err.Error() }

func (f *failure) Unwrap() error { return f.err }

// exitError wraps err in a failure. It returns nil if err is nil.
func exitError(code int, err error, hint string) error {
	if err == nil {
		return nil
	}
	return &failure{code: code, err: err, hint: hint}
}

// exitErrorIf is like exitError, but returns nil unless err matches target. Pass several results to cmp.Or to
// select the first match.
func exitErrorIf(err, target error, code int, hint string) error {
	if !errors.Is(err, target) {
		return nil
	}
	return exitError(code, err, hint)
}

// prefixError puts a subject, such as a flag or a file, before the message of err. It returns nil if err is nil.
func prefixError(subject string, err error) error {
	if err == nil {
		return nil
	}
	return fmt.Errorf("%s: %w", subject, err)
}

// asFailure returns the failure in err. Any other error is a usage error from cobra.
func asFailure(err error) *failure {
	if f, ok := errors.AsType[*failure](err); ok {
		return f
	}
	if f, ok := errors.AsType[*program.Failure](err); ok {
		return &failure{code: f.Code, err: f.Err, hint: f.Hint}
	}
	return &failure{code: exitUsage, err: err}
}

// print writes the failure as text or JSON.
func (f *failure) print(w io.Writer, asJSON bool) {
	message := joinClauses(strings.TrimSpace(f.err.Error()), f.payment.summary())
	hint := joinClauses(f.hint, f.advice())
	if !asJSON {
		fmt.Fprintln(w, safetext.Escape("tally: "+joinClauses(message, hint)))
		return
	}
	type document struct {
		Code    int    `json:"code"`
		Name    string `json:"name"`
		Message string `json:"message"`
		Hint    string `json:"hint"`
		paymentReport
	}
	_ = json.NewEncoder(w).Encode(map[string]document{"error": {f.code, cmp.Or(f.name, exitNames[f.code]), message, hint, f.payment}})
}

// joinClauses joins the non-empty parts of a message.
func joinClauses(parts ...string) string {
	return strings.Join(slices.DeleteFunc(parts, func(s string) bool { return s == "" }), "; ")
}

// wantsJSON detects --json even if the command line cannot be parsed.
func wantsJSON(arguments []string) bool {
	return slices.Contains(arguments, "--json") || slices.Contains(arguments, "--json=true")
}
