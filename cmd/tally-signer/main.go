// Command tally-signer provides the tally signer commands for consensus keys held in an HSM, and is a signer program
// for account keys. It is a separate binary because loading an HSM's library requires dynamic linking, and tally
// is static.
package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/signal"
	"strings"
	"syscall"

	"github.com/spf13/cobra"

	"github.com/tallystick/tallystick/cmd/helptext"
	"github.com/tallystick/tallystick/cmd/signing"
	"github.com/tallystick/tallystick/cmd/strictflags"
	"github.com/tallystick/tallystick/node/validator/pkcs11"
)

func main() {
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	context.AfterFunc(ctx, stop) // a second signal ends the process at once
	os.Exit(execute(ctx, os.Args[1:]))
}

// execute runs one command line and returns its exit code. The codes match those of tally.
func execute(ctx context.Context, arguments []string) int {
	root := &cobra.Command{
		Use: "tally-signer", Short: "Sign with a validator's consensus key or an account key in an HSM",
		SilenceErrors: true, SilenceUsage: true,
	}
	root.PersistentFlags().Bool("json", false, "print machine-readable JSON")
	root.CompletionOptions.HiddenDefaultCmd = true
	root.AddCommand(signing.Commands("tally-signer", pkcs11.Modules{})...)
	root.AddCommand(signing.AccountCommands(pkcs11.OpenAccountKey))
	helptext.Install(root)
	root.SetArgs(arguments)
	root.SetOut(os.Stdout)
	err := strictflags.Rules{AllowEmpty: []string{"start --network"}}.Apply(root, arguments)
	if err == nil {
		err = root.ExecuteContext(ctx)
	}
	if err == nil {
		return 0
	}
	code, message := 2, strings.TrimSpace(err.Error()) // errors without a code are usage errors
	if f, ok := errors.AsType[*signing.Failure](err); ok {
		code = f.Code
		if f.Hint != "" {
			message += "; " + f.Hint
		}
	}
	fmt.Fprintln(os.Stderr, "tally-signer:", message)
	return code
}
