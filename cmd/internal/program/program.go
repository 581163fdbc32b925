// Package program contains what the binaries share: signal handling, error reporting and version information.
package program

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/signal"
	"regexp"
	"strings"
	"syscall"
	"unicode"

	"github.com/spf13/cobra"

	"github.com/tallystick/tallystick/cmd/internal/helptext"
	"github.com/tallystick/tallystick/cmd/internal/strictflags"
	"github.com/tallystick/tallystick/internal/safetext"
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

// MinMnemonicWords is the length of the shortest mnemonic.
const MinMnemonicWords = 12

// KeyDigits matches text that may be all or most of a private key.
var KeyDigits = regexp.MustCompile(`(0[xX])?[0-9a-fA-F]{60,}`)

// WithoutKeys redacts private keys and mnemonics from a message. A user may type one on the
// command line by mistake, and error messages end up in logs.
func WithoutKeys(message string, arguments []string) string {
	secrets := KeyDigits.FindAllString(strings.Join(arguments, " "), -1)
	for _, a := range arguments {
		if _, value, ok := strings.Cut(a, "="); ok {
			a = value
		}
		if len(strings.Fields(a)) >= MinMnemonicWords {
			secrets = append(secrets, a)
		}
	}
	for _, secret := range secrets {
		message = strings.ReplaceAll(message, secret, "(not repeated: it may be a private key)")
	}
	return message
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

// IgnoreSIGHUP keeps a reload from ending a service that has nothing to reload. systemd would not restart the service.
func IgnoreSIGHUP() {
	signal.Notify(make(chan os.Signal, 1), syscall.SIGHUP) // child processes would inherit signal.Ignore
}

// Run executes the process's command line, prints any error, and exits. An error that is not a Failure is a usage
// error.
func Run(root *cobra.Command, rules strictflags.Rules) {
	root.SilenceErrors = true
	root.SilenceUsage = true
	root.CompletionOptions.HiddenDefaultCmd = true
	root.PersistentFlags().Bool("json", false, "print machine-readable JSON")
	helptext.Install(root)
	KeepHomeOwner(root)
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
	if code != ExitFailed {
		message = WithoutKeys(message, os.Args[1:])
	}
	fmt.Fprintln(os.Stderr, root.Name()+":", safetext.Escape(strings.ReplaceAll(message, "\t", "  "))) // cobra indents with tabs
	os.Exit(code)
}
