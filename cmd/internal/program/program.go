// Package program contains what the binaries share: signal handling, exit codes and version information.
package program

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/signal"
	"strings"
	"syscall"
	"unicode"

	"github.com/spf13/cobra"

	"github.com/tallystick/tallystick/client/safetext"
	"github.com/tallystick/tallystick/cmd/helptext"
	"github.com/tallystick/tallystick/cmd/strictflags"
)

// The exit codes of every binary. They are stable: scripts depend on them.
const (
	ExitFailed = 1 // the operation failed; for start, the node had to stop
	ExitUsage  = 2 // the command line is invalid
	ExitConfig = 3 // a required file, setting or key is missing or invalid
)

// Failure is an error with an exit code and an optional hint.
type Failure struct {
	Code int
	Err  error
	Hint string
}

func (f *Failure) Error() string { return f.Err.Error() }

func (f *Failure) Unwrap() error { return f.Err }

// Error wraps err in a Failure. It returns nil if err is nil.
func Error(code int, err error, hint string) error {
	if err == nil {
		return nil
	}
	return &Failure{code, err, hint}
}

// ShellWord quotes text, if necessary, for use as one word of a shell command.
func ShellWord(text string) string {
	special := func(r rune) bool {
		return !unicode.IsLetter(r) && !unicode.IsDigit(r) && !strings.ContainsRune("/._-+:,@%=", r)
	}
	if text != "" && !strings.ContainsFunc(text, special) {
		return text
	}
	return "'" + strings.ReplaceAll(text, "'", `'\''`) + "'"
}

// Context returns a context that the first SIGINT or SIGTERM cancels, for a graceful shutdown. A second signal
// kills the process.
func Context() context.Context {
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	context.AfterFunc(ctx, stop)
	return ctx
}

// Run executes the process's command line, prints any error, and exits. An error that is not a Failure is a usage
// error.
func Run(root *cobra.Command, rules strictflags.Rules) {
	root.SilenceErrors, root.SilenceUsage, root.CompletionOptions.HiddenDefaultCmd = true, true, true
	root.PersistentFlags().Bool("json", false, "print machine-readable JSON")
	helptext.Install(root)
	root.SetOut(os.Stdout)
	err := rules.Apply(root, os.Args[1:])
	if err == nil {
		err = root.ExecuteContext(Context())
	}
	if err == nil {
		os.Exit(0)
	}
	code, message := ExitUsage, strings.TrimSpace(err.Error())
	if f, ok := errors.AsType[*Failure](err); ok {
		code = f.Code
		if f.Hint != "" {
			message += "; " + f.Hint
		}
	}
	fmt.Fprintln(os.Stderr, root.Name()+":", safetext.Escape(message))
	os.Exit(code)
}
