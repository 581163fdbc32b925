package main

import (
	"context"
	"crypto/x509"
	"errors"
	"fmt"
	"os"
	"strings"
	"time"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/tallystick/tallystick/client"
	"github.com/tallystick/tallystick/client/awake"
	"github.com/tallystick/tallystick/config/textfile"
	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/node"
	"github.com/tallystick/tallystick/node/nodehome"
	"github.com/tallystick/tallystick/rpc/apikey"
	"github.com/tallystick/tallystick/rpc/wire"
)

// nodeFlags say which nodes to talk to and for how long.
type nodeFlags struct {
	urls    []string
	timeout time.Duration
	access  accessFlags
}

func (f *nodeFlags) add(c *cobra.Command) {
	addressFlag(c, &f.urls, "the `URL` of a node's JSON-RPC, http or ws; several, with commas, are tried in turn;\nalso $"+rpcVariable)
	durationVar(c, &f.timeout, "timeout", 30*time.Second, "how long to try")
	f.access.add(c)
}

// noAddress is the default of an --rpc without one.
const noAddress = "[]"

// addOptional adds the flags to a command that can do without a node: it asks
// none unless --rpc or --home names one.
func (f *nodeFlags) addOptional(c *cobra.Command) {
	f.add(c)
	rpc := c.Flags().Lookup("rpc")
	rpc.Usage, rpc.DefValue = "the `URL` of a node's JSON-RPC, http or ws, or several with commas; left out, no node is asked", noAddress
	f.urls = nil
}

// withOptional does the work with a connection if a node is named, and otherwise with
// none.
func (f *nodeFlags) withOptional(ctx context.Context, work nodeAction) error {
	if len(f.urls) == 0 {
		return work(ctx, nil)
	}
	return f.with(ctx, work)
}

// nodeAction is a command's work with a connection.
type nodeAction func(ctx context.Context, c *client.Client) error

// with connects and does the work, within the timeout.
func (f *nodeFlags) with(ctx context.Context, work nodeAction) error {
	ctx, c, done, err := f.connect(ctx)
	if err != nil {
		return err
	}
	defer done()
	return work(ctx, c)
}

// connect connects with a node. The context that it returns ends with the timeout; call done
// at the end.
func (f *nodeFlags) connect(ctx context.Context) (within context.Context, c *client.Client, done func(), err error) {
	if f.timeout <= 0 {
		return nil, nil, nil, fails(exitUsage, fmt.Errorf("--timeout %s: must be above 0", f.timeout), "")
	}
	options, err := f.access.options()
	if err != nil {
		return nil, nil, nil, err
	}
	within, cancel := awake.WithTimeout(ctx, f.timeout)
	if c, err = client.DialWith(within, options, f.urls...); err != nil {
		cancel()
		return nil, nil, nil, err
	}
	return within, c, func() { c.Close(); cancel() }, nil
}

// withNewTimeout does more work with a connection, within the timeout anew: a person may
// have been asked meanwhile.
func (f *nodeFlags) withNewTimeout(ctx context.Context, c *client.Client, work nodeAction) error {
	ctx, cancel := awake.WithTimeout(ctx, f.timeout)
	defer cancel()
	return work(ctx, c)
}

// fromClient gives an error of the client its exit code and name.
func fromClient(err error) error {
	var e *client.Error
	var f *failure
	if errors.As(err, &f) || !errors.As(err, &e) {
		return err
	}
	code := exitFailed
	switch {
	case e.Pending:
		code = exitPending
	case e.Name == client.NameAddress:
		code = exitUsage
	case e.Name == "keyMissing" || e.Name == "keyUnknown" || e.Name == "scopeMissing":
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
		hint = whereToLook(e.Message)
	}
	return &failure{code: code, err: errors.New(e.Message), hint: hint, name: e.Name,
		payment: paymentReport{Outcome: e.Outcome, Hash: e.Submitted, Leg: e.Leg, Address: e.Address}}
}

func heightFlag(c *cobra.Command) *uint64 {
	return c.Flags().Uint64("height", 0, "as it was after this block; left out, as it is now")
}

// atHeight is the height that --height gives, or nil where it was left out.
func atHeight(c *cobra.Command, height uint64) *ledger.Height {
	if !c.Flags().Changed("height") {
		return nil
	}
	h := ledger.Height(height)
	return &h
}

// group makes a noun, whose verbs are beneath it.
func group(use, short string, verbs ...*cobra.Command) *cobra.Command {
	c := &cobra.Command{
		Use: use, Short: short, SuggestionsMinimumDistance: 2,
		RunE: run(func(c *cobra.Command, arguments []string) error {
			if len(arguments) == 0 {
				return c.Help()
			}
			return fails(exitUsage, fmt.Errorf("%s has no %q", c.CommandPath(), arguments[0]), "") // suggest says what there is
		}),
	}
	c.AddCommand(verbs...)
	return c
}

// finding is showing where the text follows from the thing alone.
func finding[T, V any](c *cobra.Command, parse func(string) (T, error), read func(*client.Client, context.Context, T) (V, error), text func(V) string) *cobra.Command {
	return showing(c, parse, func(ctx context.Context, node *client.Client, which T) (any, string, error) {
		v, err := read(node, ctx, which)
		if err != nil {
			return nil, "", err
		}
		return v, text(v), nil
	})
}

// reading makes c show what a node answers.
func reading[V any](c *cobra.Command, read func(*client.Client, context.Context) (V, error), text func(V) string) *cobra.Command {
	nothing := func(string) (none struct{}, err error) { return none, nil }
	return finding(c, nothing, func(node *client.Client, ctx context.Context, _ struct{}) (V, error) { return read(node, ctx) }, text)
}

// showing makes c show what a node says of the one thing that its argument names, or, where that
// is left out, an empty text.
func showing[T any](c *cobra.Command, parse func(string) (T, error), read func(ctx context.Context, node *client.Client, which T) (v any, text string, err error)) *cobra.Command {
	f := nodeFlags{}
	f.add(c)
	return running(c, func(c *cobra.Command, arguments []string) error {
		which, err := parse(strings.Join(arguments, ""))
		if err != nil {
			return err
		}
		return f.with(c.Context(), func(ctx context.Context, node *client.Client) error {
			v, text, err := read(ctx, node, which)
			if err != nil {
				return err
			}
			return show(c, v, text)
		})
	})
}

const (
	// defaultRPC is where a node on this machine listens.
	defaultRPC = "http://127.0.0.1:8545"
	// rpcVariable names the environment variable for the nodes' addresses.
	rpcVariable = "TALLY_RPC"
)

// addressFlag adds --rpc, by the names under which people look for it, and --home.
func addressFlag(c *cobra.Command, urls *[]string, usage string) {
	c.Flags().StringSliceVar(urls, "rpc", []string{defaultRPC}, usage)
	if c.Flags().Lookup("url") == nil {
		alias(c, "rpc", "url", "rpc-url", "node")
	}
	placeFlag(c)
}

// placeFlag adds --home to a command that asks a node or uses keys, where it has none
// of its own: fillFlags heeds it.
func placeFlag(c *cobra.Command) {
	if c.Flags().Lookup("home") == nil {
		c.Flags().String("home", "", "the `directory` of a node on this machine, whose address and keys are used\nwhere --rpc and --keys are left out")
	}
}

// alias gives a flag further names.
func alias(c *cobra.Command, name string, others ...string) {
	c.Flags().SetNormalizeFunc(func(_ *pflag.FlagSet, given string) pflag.NormalizedName {
		for _, other := range others {
			if given == other {
				return pflag.NormalizedName(name)
			}
		}
		return pflag.NormalizedName(given)
	})
}

// fillFlags gives --rpc and --keys, where they were left out, what --home says, and
// otherwise --rpc what the environment says.
func fillFlags(c *cobra.Command) error {
	rpc, keys, home := c.Flags().Lookup("rpc"), c.Flags().Lookup("keys"), c.Flags().Lookup("home")
	// A command whose --home has a default is about that node, and reads it itself.
	placed := home != nil && home.Changed && home.DefValue == ""
	if placed && keys != nil && !keys.Changed {
		if err := keys.Value.Set(nodehome.Dir(home.Value.String()).KeysDir()); err != nil {
			return err
		}
	}
	switch {
	case rpc == nil:
		return nil
	case rpc.Changed:
		return checkAddresses(rpc, "--rpc", exitUsage)
	case placed:
		url, err := rpcURL(home.Value.String())
		if err != nil {
			return err
		}
		return rpc.Value.Set(url)
	}
	// Who can do without a node asks none that the command line does not name.
	if urls, set := os.LookupEnv(rpcVariable); set && rpc.DefValue != noAddress {
		if err := rpc.Value.Set(urls); err != nil {
			return fails(exitConfig, fmt.Errorf("$%s: %w", rpcVariable, err), addressForm)
		}
		return checkAddresses(rpc, "$"+rpcVariable, exitConfig)
	}
	return nil
}

// addressForm is how an address is written.
const addressForm = "write it as " + defaultRPC

// checkAddresses reports a bad address, and where it was given.
func checkAddresses(rpc *pflag.Flag, source string, code int) error {
	urls := rpc.Value.(pflag.SliceValue).GetSlice()
	if len(urls) == 0 && rpc.DefValue != noAddress {
		return fails(code, errors.New(source+": is empty"), addressForm+", or leave it out")
	}
	for _, url := range urls {
		if e, wrong := errors.AsType[*client.Error](client.CheckAddress(url)); wrong {
			return &failure{code: code, name: e.Name, err: fmt.Errorf("%s: %s", source, e.Message), hint: e.Hint}
		}
	}
	return nil
}

// rpcURL is where the node in home serves JSON-RPC to its own machine.
func rpcURL(home string) (string, error) {
	settings, err := loadConfig(home)
	if err != nil {
		return "", err
	}
	scheme := "http"
	if settings.RPC.TLSCert != "" {
		scheme = "https"
	}
	return node.LocalURL(scheme, settings.RPC.Listen), nil
}

const (
	apiKeyVariable    = "TALLY_API_KEY"
	authorityVariable = "TALLY_RPC_CA"
)

// accessFlags say how to show oneself to a node, and how to know it.
type accessFlags struct{ keyFile, authorities string }

func (f *accessFlags) add(c *cobra.Command) {
	c.Flags().StringVar(&f.keyFile, "api-key-file", "", "the `file` whose first line is the API key for the nodes;\nleft out, $"+apiKeyVariable)
	c.Flags().StringVar(&f.authorities, "rpc-ca", "", "the `file` with the certificates, in PEM, of whom to trust with\nhttps and wss; left out, $"+authorityVariable+", or whom the system trusts")
}

// options reads the files. A key is never taken from the command line, where other
// users of the machine could see it.
func (f *accessFlags) options() (client.Options, error) {
	var o client.Options
	key := os.Getenv(apiKeyVariable)
	if f.keyFile != "" {
		text, err := os.ReadFile(f.keyFile)
		if err == nil {
			text, err = textfile.Secret(text)
		}
		if err != nil {
			return o, fails(exitConfig, fmt.Errorf("--api-key-file: %w", err), "")
		}
		key, _, _ = strings.Cut(string(text), "\n")
	}
	o.APIKey = strings.TrimSpace(key)
	if (f.keyFile != "" || key != "") && !sendable(o.APIKey) {
		return o, fails(exitConfig, errors.New("the API key is empty, or has characters that no API key has"),
			"it is one line, "+apikey.Prefix+"… as `tally apikey new` showed it, in --api-key-file or $"+apiKeyVariable)
	}
	path := f.authorities
	if path == "" {
		path = os.Getenv(authorityVariable)
	}
	if path == "" {
		return o, nil
	}
	text, err := os.ReadFile(path)
	if err != nil {
		return o, fails(exitConfig, fmt.Errorf("--rpc-ca: %w", err), "")
	}
	o.Authorities = x509.NewCertPool()
	if !o.Authorities.AppendCertsFromPEM(textfile.Plain(text)) {
		return o, fails(exitConfig, fmt.Errorf("--rpc-ca: %s has no certificate in PEM", path), "it begins with -----BEGIN CERTIFICATE-----")
	}
	return o, nil
}

func sendable(key string) bool {
	return key != "" && len(key) <= apikey.MaxSecretBytes && !strings.ContainsFunc(key, func(r rune) bool { return r <= ' ' || r > '~' })
}
