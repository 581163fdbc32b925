package main

import (
	"cmp"
	"context"
	"crypto/x509"
	"errors"
	"fmt"
	"os"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/tallystick/tallystick/client"
	"github.com/tallystick/tallystick/cmd/internal/helptext"
	"github.com/tallystick/tallystick/cmd/internal/nodecmd"
	"github.com/tallystick/tallystick/internal/awake"
	"github.com/tallystick/tallystick/internal/localpath"
	"github.com/tallystick/tallystick/internal/textfile"
	"github.com/tallystick/tallystick/node/setup/nodehome"
	"github.com/tallystick/tallystick/rpc/apikey"
	"github.com/tallystick/tallystick/rpc/wire"
	"github.com/tallystick/tallystick/tools/doctor"
)

// nodeFlags select the nodes to connect to, and the timeout.
type nodeFlags struct {
	command *cobra.Command // receives warnings; may be nil
	urls    []string
	timeout time.Duration
	access  accessFlags
}

// addNodeFlags adds the flags of a command that connects to a node.
func addNodeFlags(c *cobra.Command) *nodeFlags {
	f := &nodeFlags{command: c}
	addressFlag(c, &f.urls, "JSON-RPC `URL` of a node (http or ws), or a comma-separated list to try in order; overrides $"+rpcVariable)
	durationVar(c, &f.timeout, "timeout", 30*time.Second, "maximum time to wait for the node")
	helptext.Connection.Mark(c, "timeout")
	f.access.add(c)
	return f
}

// noAddress is the DefValue of an --rpc flag that has no default.
const noAddress = "[]"

// addOptionalNodeFlags adds the flags to a command that connects only if --rpc or --home is given.
func addOptionalNodeFlags(c *cobra.Command) *nodeFlags {
	f := addNodeFlags(c)
	rpc := c.Flags().Lookup("rpc")
	rpc.Usage, rpc.DefValue = "JSON-RPC `URL` of a node (http or ws), or a comma-separated list; if omitted, no node is contacted", noAddress
	f.urls = nil
	return f
}

// withOptional is like the method named with, but passes a nil client if no node was given.
func (f *nodeFlags) withOptional(ctx context.Context, work nodeAction) error {
	if len(f.urls) == 0 {
		return work(ctx, nil)
	}
	return f.with(ctx, work)
}

// nodeAction is the part of a command that uses a node.
type nodeAction func(ctx context.Context, c *client.Client) error

// The with method connects to a node and calls the work function, passing a context that ends after --timeout.
func (f *nodeFlags) with(ctx context.Context, work nodeAction) error {
	ctx, c, done, err := f.connect(ctx)
	if err != nil {
		return err
	}
	defer done()
	err = work(ctx, c)
	if f.command != nil && c.Behind() && (err == nil || !asJSON(f.command)) { // a JSON error is alone on standard error
		warn(f.command, "the node is catching up or halted, so the result may be out of date")
	}
	return err
}

// connect connects to a node and returns a context that ends after --timeout. The caller must call the returned
// done function.
func (f *nodeFlags) connect(ctx context.Context) (timed context.Context, c *client.Client, done func(), err error) {
	if f.timeout <= 0 {
		return nil, nil, nil, exitError(exitUsage, fmt.Errorf("--timeout %s: must be positive", f.timeout), "")
	}
	options, err := f.access.options()
	if err != nil {
		return nil, nil, nil, err
	}
	timed, cancel := f.newTimeout(ctx)
	if c, err = client.DialWith(timed, options, f.urls...); err != nil {
		cancel()
		return nil, nil, nil, err
	}
	return timed, c, func() { c.Close(); cancel() }, nil
}

// newTimeout returns a context that ends after --timeout. Commands call newTimeout again after a prompt, because
// the user may take any time to answer.
func (f *nodeFlags) newTimeout(ctx context.Context) (context.Context, context.CancelFunc) {
	return awake.WithTimeout(ctx, f.timeout)
}

// fromClient converts a client error to a failure, and returns other errors unchanged.
func fromClient(err error) error {
	e, ok := errors.AsType[*client.Error](err)
	if _, converted := errors.AsType[*failure](err); converted || !ok {
		return err
	}
	code := exitFailed
	switch {
	case e.Pending:
		code = exitPending
	case e.Name == client.NameAddress:
		code = exitUsage
	case e.Name == "keyMissing" || e.Name == "keyUnknown" || e.Name == "scopeMissing" || e.Name == client.NameNotPermitted:
		code = exitConfig
	case e.Outcome == wire.OutcomeUnknown && e.Code != wire.CodeRejected:
		code = exitPending
	case e.Name == client.NameTimeout || e.Temporary():
		code = exitUnreachable
	case e.Code == wire.CodeRejected:
		code = exitRefused
	case e.Code == wire.CodeNotFound:
		code = exitNotFound
	}
	hint := commandHint(e)
	if code == exitNotFound && hint == "" {
		hint = notFoundHints[e.Missing]
	}
	return &failure{code: code, err: errors.New(e.Message), hint: hint, name: e.Name,
		payment: paymentReport{Outcome: e.Outcome, Hash: e.Submitted, Leg: e.Leg, Address: e.Address}}
}

// group returns a command that only contains subcommands.
func group(use, short string, commands ...*cobra.Command) *cobra.Command {
	c := &cobra.Command{
		Use: use, Short: short, SuggestionsMinimumDistance: 2,
		RunE: run(func(c *cobra.Command, arguments []string) error {
			if len(arguments) == 0 {
				return c.Help()
			}
			return exitError(exitUsage, fmt.Errorf("%s has no subcommand %q", c.CommandPath(), arguments[0]), "") // execute adds a suggestion as the hint
		}),
	}
	c.AddCommand(commands...)
	return c
}

// lookupCommand is like queryCommand, for a result that can be formatted without further requests.
func lookupCommand[T, V any](
	c *cobra.Command, parse func(string) (T, error),
	read func(*client.Client, context.Context, T) (V, error), text func(V) string,
) *cobra.Command {
	return queryCommand(c, parse, func(ctx context.Context, node *client.Client, key T) error {
		v, err := read(node, ctx, key)
		if err != nil {
			return err
		}
		return show(c, v, text(v))
	})
}

// readCommand is like lookupCommand, for a command without an argument.
func readCommand[V any](c *cobra.Command, read func(*client.Client, context.Context) (V, error), text func(V) string) *cobra.Command {
	noArgument := func(string) (none struct{}, err error) { return none, nil }
	return lookupCommand(c, noArgument, func(node *client.Client, ctx context.Context, _ struct{}) (V, error) { return read(node, ctx) }, text)
}

// listCommand is like readCommand, for a list with one line for each item. It prints empty if there are no items.
func listCommand[T any](c *cobra.Command, read func(*client.Client, context.Context) ([]T, error), line func(T) string, empty string) *cobra.Command {
	return readCommand(c, read, func(items []T) string { return cmp.Or(joinItems(items, "", line), empty) })
}

// queryCommand makes c parse its last argument, connect to a node and run query. If the argument is omitted, the
// parse function receives "".
func queryCommand[T any](c *cobra.Command, parse func(string) (T, error), query func(ctx context.Context, node *client.Client, key T) error) *cobra.Command {
	f := addNodeFlags(c)
	return withAction(c, func(c *cobra.Command, arguments []string) error {
		key, err := parse(c.Flags().Arg(max(len(arguments)-1, 0)))
		if err != nil {
			return err
		}
		return f.with(c.Context(), func(ctx context.Context, node *client.Client) error { return query(ctx, node, key) })
	})
}

const (
	// defaultRPC is the default address of a local node.
	defaultRPC = "http://127.0.0.1:8545"
	// rpcVariable names the environment variable for the nodes' addresses.
	rpcVariable = "TALLY_RPC"
)

// addressFlag adds --rpc, its aliases and --home.
func addressFlag(c *cobra.Command, urls *[]string, usage string) {
	c.Flags().StringSliceVar(urls, "rpc", []string{defaultRPC}, usage)
	helptext.Connection.Mark(c, "rpc")
	if c.Flags().Lookup("url") == nil {
		alias(c, "rpc", "url", "rpc-url", "node")
	}
	addLocalHomeFlag(c, helptext.Connection)
}

// addLocalHomeFlag adds --home to a group, unless the command already has it. fillFlags derives --rpc and
// --keys from it.
func addLocalHomeFlag(c *cobra.Command, g helptext.Group) {
	if c.Flags().Lookup("home") == nil {
		c.Flags().String("home", "", "home `DIR` of a local node, which provides the defaults for --rpc and --keys")
		g.Mark(c, "home")
	}
}

// alias adds alternative names for a flag.
func alias(c *cobra.Command, name string, others ...string) {
	c.Flags().SetNormalizeFunc(func(_ *pflag.FlagSet, given string) pflag.NormalizedName {
		if slices.Contains(others, given) {
			given = name
		}
		return pflag.NormalizedName(given)
	})
}

// fillFlags derives an omitted --rpc or --keys from --home. Without --home, --rpc comes
// from the environment.
func fillFlags(c *cobra.Command) error {
	rpc := c.Flags().Lookup("rpc")
	keys := c.Flags().Lookup("keys")
	home := c.Flags().Lookup("home")
	// Only commands that manage a local node give --home a default, and they read that flag themselves.
	fromHome := home != nil && home.Changed && home.DefValue == ""
	if fromHome && keys != nil && !keys.Changed {
		if err := keys.Value.Set(nodehome.Dir(home.Value.String()).KeysDir()); err != nil {
			return err
		}
	}
	switch {
	case rpc == nil:
		return nil
	case rpc.Changed:
		return checkAddresses(rpc, "--rpc", exitUsage)
	case fromHome:
		settings, err := nodecmd.LoadConfig(home.Value.String())
		if err != nil {
			return err
		}
		return rpc.Value.Set(doctor.RPCURL(settings.RPC))
	}
	// Commands that can run without a node ignore $TALLY_RPC.
	if urls, set := os.LookupEnv(rpcVariable); set && rpc.DefValue != noAddress {
		if err := rpc.Value.Set(urls); err != nil {
			return exitError(exitConfig, fmt.Errorf("$%s: %w", rpcVariable, err), addressForm)
		}
		return checkAddresses(rpc, "$"+rpcVariable, exitConfig)
	}
	return nil
}

// addressForm is the hint for an invalid node address.
const addressForm = "use a URL such as " + defaultRPC

// checkAddresses rejects an invalid node address. The error names the flag or variable that set it.
func checkAddresses(rpc *pflag.Flag, source string, code int) error {
	urls := rpc.Value.(pflag.SliceValue).GetSlice()
	if len(urls) == 0 && rpc.DefValue != noAddress {
		return exitError(code, errors.New(source+" is empty"), addressForm+", or omit it")
	}
	for _, url := range urls {
		if e, ok := errors.AsType[*client.Error](client.CheckAddress(url)); ok {
			return &failure{code: code, name: e.Name, err: fmt.Errorf("%s: %s", source, e.Message), hint: e.Hint}
		}
	}
	return nil
}

const (
	apiKeyVariable    = "TALLY_API_KEY"
	authorityVariable = "TALLY_RPC_CA"
)

// accessFlags configure the API key and the trusted certificate authorities.
type accessFlags struct{ keyFile, authorities string }

func (f *accessFlags) add(c *cobra.Command) {
	c.Flags().StringVar(&f.keyFile, "api-key-file", "", "read the API key from the first line of `FILE`; overrides $"+apiKeyVariable)
	c.Flags().StringVar(&f.authorities, "rpc-ca", "",
		"PEM `FILE` of the certificate authorities to trust for https and wss; "+
			"defaults to $"+authorityVariable+", or the system's")
	helptext.Connection.Mark(c, "api-key-file", "rpc-ca")
}

// options reads the API key and the certificate authorities. The key is never taken from the command line, where
// other users of the machine could see it.
func (f *accessFlags) options() (client.Options, error) {
	var o client.Options
	key := os.Getenv(apiKeyVariable)
	if f.keyFile != "" {
		text, err := textfile.Read(f.keyFile, textfile.MaxBytes)
		if err == nil {
			text, err = textfile.Secret(text)
		}
		if err != nil {
			return o, exitError(exitConfig, fmt.Errorf("--api-key-file: %w", err), "")
		}
		key, _, _ = strings.Cut(string(text), "\n")
	}
	o.APIKey = strings.TrimSpace(key)
	if (f.keyFile != "" || key != "") && !validAPIKey(o.APIKey) {
		return o, exitError(exitConfig, errors.New("the API key is empty, too long or contains invalid characters"),
			"give the key as `tally apikey new` printed it ("+apikey.Prefix+"…), on one line, in --api-key-file or $"+apiKeyVariable)
	}
	path := cmp.Or(f.authorities, os.Getenv(authorityVariable))
	if path == "" {
		return o, nil
	}
	if err := checkPathVariable(authorityVariable, path); err != nil {
		return o, err
	}
	text, err := textfile.Read(path, textfile.MaxBytes)
	if err != nil {
		return o, exitError(exitConfig, fmt.Errorf("--rpc-ca: %w", err), "")
	}
	o.Authorities = x509.NewCertPool()
	if !o.Authorities.AppendCertsFromPEM(textfile.Plain(text)) {
		return o, exitError(exitConfig, fmt.Errorf("--rpc-ca: %s contains no PEM certificate", path), "a certificate begins with -----BEGIN CERTIFICATE-----")
	}
	return o, nil
}

// checkPathVariable checks the path that a variable provides for an omitted flag. Package strictflags has checked the flags.
func checkPathVariable(name, path string) error {
	if err := localpath.Check("", path); err != nil {
		return exitError(exitConfig, fmt.Errorf("$%s %w", name, err), "")
	}
	return nil
}

func validAPIKey(key string) bool {
	return key != "" && len(key) <= apikey.MaxSecretBytes && !strings.ContainsFunc(key, func(r rune) bool { return r <= ' ' || r > '~' })
}
