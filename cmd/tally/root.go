package main

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"regexp"
	"strconv"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/tallystick/tallystick/config"
	"github.com/tallystick/tallystick/node"
	"github.com/tallystick/tallystick/node/nodehome"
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
		f.err, f.hint = errors.New(withoutKeys(f.err.Error(), arguments)), withoutKeys(f.hint, arguments)
	}
	f.print(errs, wantsJSON(arguments))
	return f.code
}

// executeRoot runs the selected command, and reports a damaged database as an ordinary error.
func executeRoot(ctx context.Context, root *cobra.Command) (err error) {
	defer node.OnDatabaseFailure(func(cause error) {
		err = fails(exitFailed, cause, "check the disk, then recover the node with `tally restore` or `tally join`")
	})
	return root.ExecuteContext(ctx)
}

// keyDigits is what may be a private key, whole or almost.
var keyDigits = regexp.MustCompile(`(0[xX])?[0-9a-fA-F]{60,}`)

// withoutKeys takes out of what is said of a wrong command line each private key and
// mnemonic that was typed there by mistake: what is said ends in logs.
func withoutKeys(said string, arguments []string) string {
	secrets := keyDigits.FindAllString(strings.Join(arguments, " "), -1)
	for _, a := range arguments {
		if _, value, is := strings.Cut(a, "="); is {
			a = value
		}
		if len(strings.Fields(a)) >= fewestWords {
			secrets = append(secrets, a)
		}
	}
	for _, secret := range secrets {
		said = strings.ReplaceAll(said, secret, "(not repeated: it may be a private key)")
	}
	return said
}

// suggest says what to do about a command line that cannot be understood.
func suggest(root *cobra.Command, arguments []string) string {
	found, rest, _ := root.Find(arguments) // its error is the one at hand
	if len(rest) > 0 {
		if near := found.SuggestionsFor(rest[0]); len(near) > 0 {
			return fmt.Sprintf("did you mean `%s %s`?", found.CommandPath(), near[0])
		}
	}
	return fmt.Sprintf("see `%s --help`", found.CommandPath())
}

// nearestFlag is the one that was meant by a flag that there is not, if any is near.
func nearestFlag(c *cobra.Command, err error) string {
	unknown, is := errors.AsType[*pflag.NotExistError](err)
	if !is {
		return ""
	}
	var names []string
	c.Flags().VisitAll(func(f *pflag.Flag) { names = append(names, f.Name) })
	given := unknown.GetSpecifiedName()
	near := config.Nearest(given, names)
	// Nearest guesses freely. A flag must be nearer than a text that
	// is two slips away, or three where the name is long, or begin as was typed.
	far := given + strings.Repeat(" ", 2+len(given)/6)
	if strings.HasPrefix(near, given) || config.Nearest(given, []string{far, near}) == near {
		return near
	}
	return ""
}

func newRoot() *cobra.Command {
	root := &cobra.Command{
		Use:   "tally",
		Short: "Run a Tallystick node, and talk to one",
		Long: "Tallystick gives every member of a consortium a full, matching, signed copy of one ledger.\n" +
			"`tally devnet` starts a whole network on this machine.",
		SilenceErrors: true,
		SilenceUsage:  true,
		// suggest makes one line of them.
		DisableSuggestions:         true,
		SuggestionsMinimumDistance: 2,
	}
	root.PersistentFlags().Bool("json", false, "write JSON, for programs")
	root.PersistentPreRunE = func(c *cobra.Command, _ []string) error { return fillFlags(c) }
	version := root.Flags().Bool("version", false, "say what this program was built from")
	root.RunE = func(c *cobra.Command, arguments []string) error {
		if *version {
			return showVersion(c)
		}
		return c.Help()
	}
	root.CompletionOptions.HiddenDefaultCmd = true
	root.SetFlagErrorFunc(func(c *cobra.Command, err error) error {
		if near := nearestFlag(c, err); near != "" {
			return fails(exitUsage, err, "did you mean --"+near+"?")
		}
		return plainFlagError(err)
	})
	root.SetUsageTemplate(strings.ReplaceAll(root.UsageTemplate(), "Flags.FlagUsages ", fmt.Sprintf("Flags.FlagUsagesWrapped %d ", helpColumns)))
	root.AddCommand(commands()...)
	wantArguments(root)
	return root
}

// flagForms say how the values of a type of flag are written, where the library's
// own errors speak of Go.
var flagForms = map[string]string{
	"bool": "true or false",
	"int":  "a whole number",
	"uint": "a whole number from 0", "uint8": "a whole number from 0 to 255", "uint16": "a whole number from 0 to 65535",
	"uint32": "a whole number from 0 to 4294967295", "uint64": "a whole number from 0",
	"float64": "a number",
}

// plainFlagError names a flag and its value, and what is wanted there: in the
// flag's own words, or in ours where those are Go's.
func plainFlagError(err error) error {
	invalid, ok := errors.AsType[*pflag.InvalidValueError](err)
	if !ok {
		return err
	}
	cause := invalid.Unwrap()
	_, notNumber := errors.AsType[*strconv.NumError](cause)
	if form, known := flagForms[invalid.GetFlag().Value.Type()]; known && notNumber {
		cause = fmt.Errorf("want %s", form)
	}
	return fmt.Errorf("--%s %q: %w", invalid.GetFlag().Name, invalid.GetValue(), cause)
}

// groupErrors are the library's errors about flags that are missing or do not go
// together, and how we say them of the flags that they name.
var groupErrors = []struct {
	library *regexp.Regexp
	ours    string
}{
	{regexp.MustCompile(`^required flag\(s\) (.+) not set$`), "%s: missing"},
	{regexp.MustCompile(`^at least one of the flags in the group \[(.+)\] is required$`), "%s: one of them is missing"},
	{regexp.MustCompile(`^if any flags in the group \[.+\] are set none of the others can be; \[(.+)\] were all set$`), "%s: give only one of them"},
}

// plainGroupError says what the library says of several flags as we do.
func plainGroupError(err error) error {
	for _, e := range groupErrors {
		if m := e.library.FindStringSubmatch(err.Error()); m != nil {
			names := strings.FieldsFunc(m[1], func(r rune) bool { return strings.ContainsRune(`", `, r) })
			return fmt.Errorf(e.ours, "--"+strings.Join(names, ", --"))
		}
	}
	return err
}

// helpColumns is the width to which the descriptions of flags are wrapped.
const helpColumns = 80

// action is what a command does. Its errors that are no failure yet become one.
type action func(c *cobra.Command, arguments []string) error

func run(f action) action {
	return func(c *cobra.Command, arguments []string) error {
		err := fromClient(f(c, arguments))
		if err == nil {
			return nil
		}
		if _, is := err.(*failure); is {
			return err
		}
		if errors.Is(err, context.Canceled) && c.Context().Err() != nil {
			err = errors.New("interrupted")
		}
		return fails(exitFailed, err, "")
	}
}

// commands are all of them.
func commands() []*cobra.Command {
	return []*cobra.Command{
		newDevnet(), newInit(), newStart(), newJoin(), newSnapshot(), newArchive(), newAudit(), newBackup(), newRestore(), newRollback(), newHealth(), newDoctor(), newResumeVotes(), newVersion(), newExplorer(), newBench(),
		newStatus(), newPeers(), newTransfer(), newAccount(), newAsset(),
		group("genesis", "Found a network from its members' cards", newGenesisCreate(), newGenesisVerify(), newGenesisInstall()),
		group("key", "Make, keep and show keys", newKeyNew(), newKeyImport(), newKeyExport(), newKeyList(), newKeyShow()),
		group("member", "An organisation's part in a network", newMemberCard(), newMemberList(), newMemberShow(), newMemberValidators(),
			newMemberRotateKey(), group("nodes", "Say which nodes of your member may connect", newMemberNodesSet())),
		group("proposal", "Put changes to the vote of the members", newProposalCreate(), newProposalVote(), newProposalWithdraw(), newProposalShow(),
			newProposalList(), newProposalParams()),
		group("hold", "Set funds aside, and settle with them", newHoldCreate(), newHoldCapture(), newHoldRelease(), newHoldSettle(), newHoldShow()),
		group("tx", "Build, sign, send and show transactions", newTxBuild(), newTxShow(), newTxSign(), newTxJoin(), newTxSend(), newTxGet(), newTxFind(),
			newTxPending()),
		group("receipt", "Prove what became of a transaction, and check such a proof", newReceiptProof(), newReceiptVerify()),
		group("block", "Show blocks", newBlockShow()),
		group("signer", "Keep a validator's consensus key apart from its node", signerCommands()...),
		group("config", "Show and check a node's configuration", newConfigShow(), newConfigCheck(), newConfigAddPeers()),
		group("apikey", "Make and list the keys that a node's callers need", newAPIKeyNew(), newAPIKeyList()),
	}
}

// running makes c do f.
func running(c *cobra.Command, f action) *cobra.Command {
	c.RunE = run(f)
	return c
}

// wantArguments has each command that does not judge its arguments itself want those that its
// usage line names; [ONE] may be left out.
func wantArguments(c *cobra.Command) {
	for _, verb := range c.Commands() {
		wantArguments(verb)
	}
	if c.Args != nil || c.HasSubCommands() {
		return
	}
	names := strings.Fields(c.Use)[1:]
	c.Args = exactly(names...)
	if len(names) == 1 && names[0][0] == '[' {
		c.Args = atMost(strings.Trim(names[0], "[]"))
	}
}

// exactly wants as many arguments as it names.
func exactly(names ...string) cobra.PositionalArgs {
	return func(_ *cobra.Command, given []string) error {
		if len(given) < len(names) {
			return fmt.Errorf("the argument %s is missing", names[len(given)])
		}
		return atMost(names...)(nil, given)
	}
}

// atMost wants no more arguments than it names.
func atMost(names ...string) cobra.PositionalArgs {
	return func(_ *cobra.Command, given []string) error {
		if len(given) > len(names) {
			return fmt.Errorf("the argument %q is one too many%s", given[len(names)], wanted(names))
		}
		return nil
	}
}

// wanted says which arguments there may be.
func wanted(names []string) string {
	if len(names) == 0 {
		return ""
	}
	return ": want " + strings.Join(names, " ")
}

func asJSON(c *cobra.Command) bool {
	yes, err := c.Flags().GetBool("json")
	return err == nil && yes
}

// show writes v as JSON, or text for a person.
func show(c *cobra.Command, v any, text string) error {
	if asJSON(c) {
		return json.NewEncoder(c.OutOrStdout()).Encode(v)
	}
	_, err := fmt.Fprint(c.OutOrStdout(), visible(text))
	return err
}

// homeVariable names the environment variable for the node's directory.
const homeVariable = "TALLY_HOME"

func homeFlag(c *cobra.Command) *string {
	return c.Flags().String("home", defaultHome(), "the node's `directory`; also $"+homeVariable)
}

// defaultHome is $TALLY_HOME, or .tallystick/node in the user's directory.
func defaultHome() string {
	if home := os.Getenv(homeVariable); home != "" {
		return home
	}
	return nodehome.OfUser("node")
}
