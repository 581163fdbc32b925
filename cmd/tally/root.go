package main

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"regexp"
	"slices"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/tallystick/tallystick/cmd/internal/helptext"
	"github.com/tallystick/tallystick/cmd/internal/nodecmd"
	"github.com/tallystick/tallystick/cmd/internal/program"
	"github.com/tallystick/tallystick/cmd/internal/signing"
	"github.com/tallystick/tallystick/config"
	"github.com/tallystick/tallystick/internal/awake"
	"github.com/tallystick/tallystick/internal/safetext"
	"github.com/tallystick/tallystick/node/comet/chaindb"
)

// execute runs one command line and returns its exit code.
func execute(ctx context.Context, arguments []string, out, errs io.Writer) int {
	root := newRoot()
	root.SetArgs(arguments)
	root.SetOut(out)
	root.SetErr(errs)
	err := flagRules.Apply(root, arguments)
	if err == nil {
		err = executeRoot(ctx, root)
	}
	if err == nil {
		return exitOK
	}
	f := asFailure(plainGroupError(err))
	if f.code == exitUsage && f.hint == "" {
		f.hint = suggest(root, arguments)
	}
	if f.code == exitUsage || f.code == exitConfig {
		f.err, f.hint = errors.New(program.WithoutKeys(f.err.Error(), arguments)), program.WithoutKeys(f.hint, arguments)
	}
	f.print(errs, wantsJSON(arguments))
	return f.code
}

// executeRoot runs the selected command, and reports a damaged database as an ordinary error.
func executeRoot(ctx context.Context, root *cobra.Command) (err error) {
	defer chaindb.OnDatabaseFailure(func(cause error) { err = nodecmd.DatabaseFailure(cause) })
	return root.ExecuteContext(awake.Pausable(ctx))
}

// suggest returns a hint for an invalid command line.
func suggest(root *cobra.Command, arguments []string) string {
	found, rest, _ := root.Find(arguments) // the caller is already reporting this error
	if len(rest) > 0 {
		if found.HasSubCommands() && (rest[0] == "balance" || rest[0] == "balances") {
			return "`tally account show ADDRESS` shows an account's balances"
		}
		if near := found.SuggestionsFor(rest[0]); len(near) > 0 {
			return fmt.Sprintf("did you mean `%s %s`?", found.CommandPath(), near[0])
		}
	}
	return fmt.Sprintf("see `%s --help`", found.CommandPath())
}

// meansTransfer reports whether a flag error comes from using `tally pay` for a single payment.
func meansTransfer(c *cobra.Command, err error) bool {
	unknown, ok := errors.AsType[*pflag.NotExistError](err)
	return ok && c.CommandPath() == "tally pay" && slices.Contains([]string{"to", "amount"}, unknown.GetSpecifiedName())
}

// nearestFlag returns the flag that an unknown flag is probably a misspelling of, or "".
func nearestFlag(c *cobra.Command, err error) string {
	unknown, ok := errors.AsType[*pflag.NotExistError](err)
	if !ok {
		return ""
	}
	var names []string
	c.Flags().VisitAll(func(f *pflag.Flag) { names = append(names, f.Name) })
	given := unknown.GetSpecifiedName()
	near := config.Nearest(given, names)
	// Nearest also returns poor matches. Suggest a flag only if it starts with the typed name, or differs from that
	// name by at most one edit (more for a long name). The decoy enforces this limit: it is the typed name padded
	// with spaces, so that it is one edit beyond the limit.
	decoy := given + strings.Repeat(" ", 2+len(given)/6)
	if strings.HasPrefix(near, given) || config.Nearest(given, []string{decoy, near}) == near {
		return near
	}
	return ""
}

func newRoot() *cobra.Command {
	root := &cobra.Command{
		Use:   "tally",
		Short: "Run and use a Tallystick blockchain node",
		Long: "Tallystick is a permissioned blockchain for assets. Every member of a consortium keeps a full, signed copy of the same ledger.\n\n" +
			"To try it, run `tally devnet`, which starts a complete network on this machine.\n\n" +
			program.ManualHelp,
		SilenceErrors: true,
		SilenceUsage:  true,
		// The suggest function gives a one-line hint instead of cobra's suggestions.
		DisableSuggestions:         true,
		SuggestionsMinimumDistance: 2,
	}
	root.PersistentFlags().Bool("json", false, "print machine-readable JSON")
	root.PersistentPreRunE = func(c *cobra.Command, _ []string) error { return fillFlags(c) }
	version := root.Flags().Bool("version", false, "show version and build information")
	root.RunE = func(c *cobra.Command, arguments []string) error {
		if *version {
			return build.Print(c)
		}
		return c.Help()
	}
	root.CompletionOptions.HiddenDefaultCmd = true
	root.SetFlagErrorFunc(func(c *cobra.Command, err error) error {
		if meansTransfer(c, err) {
			return exitError(exitUsage, err, "`tally pay` pays a file; for one payment, use `tally transfer`")
		}
		if near := nearestFlag(c, err); near != "" {
			return exitError(exitUsage, err, "did you mean --"+near+"?")
		}
		return plainFlagError(err)
	})
	helptext.Install(root)
	addCommands(root)
	setArgumentChecks(root)
	program.KeepHomeOwner(root)
	return root
}

// addCommands adds every command to root, in the sections of `tally --help`.
func addCommands(root *cobra.Command) {
	section := func(title string, commands ...*cobra.Command) {
		root.AddGroup(&cobra.Group{ID: title, Title: title + ":"})
		for _, c := range commands {
			c.GroupID = title
		}
		root.AddCommand(commands...)
	}
	section("Getting started", newDevnet(), adopt(build.Command("tally")))
	root.SetHelpCommandGroupID("Getting started")
	section("Accounts and payments", newTransfer(), newPay(), newApprovals(), newAccount(), newAsset(), newAllowance(),
		group("key", "Create, import and export account keys", newKeyNew(), newKeyImport(), newKeyExport(), newKeyList(), newKeyShow()),
		group("hold", "Reserve funds, then capture, release or settle them",
			newHoldCreate(), newHoldCapture(), newHoldRelease(), newHoldSettle(), newHoldShow()),
		group("tx", "Build, sign, send and look up transactions", newTxBuild(), newTxShow(), newTxSign(), newTxJoin(), newTxSend(), newTxGet(), newTxFind(),
			newTxPending(), newTxDeclareStore()))
	section("Inspecting and verifying the ledger", newExplorer(), newAudit(),
		group("block", "Show blocks", newBlockShow()),
		group("receipt", "Create and verify proofs of a transaction's result", newReceiptProof(), newReceiptVerify()))
	section("Founding and governing a network",
		group("genesis", "Create, verify and install a network's genesis document",
			newGenesisCreate(), newGenesisVerify(), newGenesisInstall(), newGenesisExport()),
		group("member", "Show members, and manage your own membership",
			newMemberCard(), newMemberList(), newMemberShow(), newMemberSponsored(), newMemberValidators(),
			newMemberRotateKey(), newMemberCancelRecovery(), group("nodes", "Manage which of your member's nodes may connect", newMemberNodesSet())),
		group("proposal", "Propose and vote on changes to the network", newProposalCreate(), newProposalVote(), newProposalWithdraw(), newProposalShow(),
			newProposalList(), newProposalParams()))
	section("Running a node", newInit(), adopt(nodecmd.Start("tally", nodeOptions())), newJoin(),
		group("config", "Show and check a node's configuration, and change its peers", newConfigShow(), newConfigCheck(), newConfigAddPeers(), newConfigRemovePeers()),
		group("apikey", "Create, list and revoke API keys for a node's clients", newAPIKeyNew(), newAPIKeyList(), newAPIKeyRevoke()),
		group("signer", "Run a remote signer for a validator's consensus key", mapItems(signing.Commands("tally signer", nil), adopt)...))
	section("Monitoring and diagnostics", newStatus(), newPeers(), newHealth(), newDoctor(), newBench())
	section("Backup and recovery", newBackup(), newRestore(),
		group("snapshot", "Manage the state snapshots from which new nodes start", newSnapshotList(), newSnapshotCreate(), newSnapshotExport(),
			newSnapshotImport(), newSnapshotVerify()),
		group("archive", "Create, verify and restore archives of blocks", newArchiveCreate(), newArchiveVerify(), newArchiveList(), newArchiveRestore()),
		newRollback(), newResumeVotes())
}

// adopt gives a command that other binaries share the error handling of tally's own commands.
func adopt(c *cobra.Command) *cobra.Command {
	c.Args = nil // setArgumentChecks gives clearer messages than cobra
	return withAction(c, c.RunE)
}

// flagForms describes the valid values of each flag type, because pflag's errors omit the range.
var flagForms = map[string]string{
	"int":  "a whole number",
	"uint": "a whole number from 0", "uint8": "a whole number from 0 to 255", "uint16": "a whole number from 0 to 65535",
	"uint32": "a whole number from 0 to 4294967295", "uint64": "a whole number from 0",
}

// plainFlagError rewrites an invalid-value error to name the flag, the value and the expected form.
func plainFlagError(err error) error {
	invalid, ok := errors.AsType[*pflag.InvalidValueError](err)
	if !ok {
		return err
	}
	cause := invalid.Unwrap()
	if form, known := flagForms[invalid.GetFlag().Value.Type()]; known {
		cause = fmt.Errorf("must be %s", form)
	}
	if strings.Contains(invalid.GetValue(), "://") { // a URL can contain a secret
		return fmt.Errorf("--%s: %w", invalid.GetFlag().Name, cause)
	}
	return fmt.Errorf("--%s %q: %w", invalid.GetFlag().Name, invalid.GetValue(), cause)
}

// groupErrors maps cobra's errors about missing or conflicting flags to shorter messages.
var groupErrors = []struct {
	pattern *regexp.Regexp
	format  string
}{
	{regexp.MustCompile(`^required flag\(s\) (.+) not set$`), "%s: missing"},
	{regexp.MustCompile(`^at least one of the flags in the group \[(.+)\] is required$`), "%s: one of these flags is required"},
	{regexp.MustCompile(`^if any flags in the group \[.+\] are set none of the others can be; \[(.+)\] were all set$`), "%s: these flags cannot be combined"},
}

// plainGroupError rewrites err if it is one of groupErrors.
func plainGroupError(err error) error {
	for _, e := range groupErrors {
		if m := e.pattern.FindStringSubmatch(err.Error()); m != nil {
			names := strings.FieldsFunc(m[1], func(r rune) bool { return strings.ContainsRune(`", `, r) })
			return fmt.Errorf(e.format, "--"+strings.Join(names, ", --"))
		}
	}
	return err
}

// action is the body of a command.
type action func(c *cobra.Command, arguments []string) error

// run wraps f so that every error it returns is a failure with an exit code.
func run(f action) action {
	return func(c *cobra.Command, arguments []string) error {
		err := fromClient(f(c, arguments))
		switch err.(type) {
		case *failure, *program.Failure:
			return err
		}
		if errors.Is(err, context.Canceled) && c.Context().Err() != nil {
			err = errors.New("interrupted")
		}
		return exitError(exitFailed, err, "")
	}
}

// withAction sets c's action and returns c.
func withAction(c *cobra.Command, f action) *cobra.Command {
	c.RunE = run(f)
	return c
}

// setArgumentChecks gives each command an argument check based on its usage line, unless the command already
// has a check. An argument in brackets, such as [KEY], is optional, and one such as FILE... can be repeated.
func setArgumentChecks(c *cobra.Command) {
	for _, verb := range c.Commands() {
		setArgumentChecks(verb)
	}
	if c.Args != nil || c.HasSubCommands() {
		return
	}
	names := strings.Fields(c.Use)[1:]
	c.Args = func(_ *cobra.Command, given []string) error { return checkArguments(names, given) }
}

func checkArguments(names, given []string) error {
	switch {
	case len(given) < len(names) && !strings.HasPrefix(names[len(given)], "["):
		return fmt.Errorf("the argument %s is missing", strings.TrimSuffix(names[len(given)], "..."))
	case len(given) <= len(names):
		return nil
	case len(names) == 0:
		return fmt.Errorf("unexpected argument %q", given[0])
	case strings.Contains(names[len(names)-1], "..."):
		return nil
	}
	return fmt.Errorf("unexpected argument %q: the command accepts only %s", given[len(names)], strings.Join(names, " "))
}

func asJSON(c *cobra.Command) bool {
	yes, err := c.Flags().GetBool("json")
	return err == nil && yes
}

// show prints v as JSON if --json is set, and otherwise prints the text argument.
func show(c *cobra.Command, v any, text string) error {
	if asJSON(c) {
		return json.NewEncoder(c.OutOrStdout()).Encode(v)
	}
	_, err := fmt.Fprint(c.OutOrStdout(), safetext.Escape(text))
	return err
}
