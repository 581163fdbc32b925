// Command tally-signer has the commands of tally signer for keys that a hardware module has. It loads the
// module's library, and so is no static program as tally is.
package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"os/signal"
	"syscall"

	"github.com/spf13/cobra"

	"github.com/tallystick/tallystick/cmd/signing"
	"github.com/tallystick/tallystick/cmd/strictflags"
	"github.com/tallystick/tallystick/node/pkcs11"
)

func main() {
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	context.AfterFunc(ctx, stop) // a second signal ends the process at once
	os.Exit(execute(ctx, os.Args[1:], os.Stdout, os.Stderr))
}

// execute runs one command line and returns its exit code, which is one of tally's.
func execute(ctx context.Context, arguments []string, out, errs io.Writer) int {
	root := &cobra.Command{
		Use: "tally-signer", Short: "Keep a validator's consensus key in a hardware module, apart from its node",
		SilenceErrors: true, SilenceUsage: true,
	}
	root.PersistentFlags().Bool("json", false, "write JSON, for programs")
	root.CompletionOptions.HiddenDefaultCmd = true
	root.AddCommand(signing.Commands("tally-signer", pkcs11.Modules{})...)
	root.SetArgs(arguments)
	root.SetOut(out)
	root.SetErr(errs)
	err := strictflags.Rules{AllowEmpty: []string{"start --network"}}.Apply(root, arguments)
	if err == nil {
		err = root.ExecuteContext(ctx)
	}
	if err == nil {
		return 0
	}
	fmt.Fprintln(errs, signing.Line("tally-signer", err))
	if f, ok := errors.AsType[*signing.Failure](err); ok {
		return f.Code
	}
	return 2 // the command line cannot be understood
}
