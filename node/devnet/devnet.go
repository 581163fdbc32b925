// Package devnet runs a development network in one process. It starts the validators, prints how to
// connect to them (Description), and optionally generates demo traffic. Package layout defines the
// network's files.
package devnet

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"os"
	"os/signal"
	"syscall"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/tallystick/tallystick/app"
	"github.com/tallystick/tallystick/config"
	"github.com/tallystick/tallystick/internal/awake"
	"github.com/tallystick/tallystick/node"
	"github.com/tallystick/tallystick/node/api"
	"github.com/tallystick/tallystick/node/blockreaders"
	"github.com/tallystick/tallystick/node/setup/layout"
)

// heapHeadroom limits uncollected garbage, because a devnet shares a developer's machine.
const heapHeadroom = 128 << 20

// Options configure a development network. Zero fields select the defaults.
type Options struct {
	layout.Network
	// Demo generates a small, steady stream of example transactions.
	Demo bool
	// JSON prints the Description as one line of JSON instead of the welcome screen.
	JSON bool
	// Out receives the welcome screen or JSON line once the network is ready.
	Out io.Writer
	Log *slog.Logger
	// Version is the binary's release.
	Version string
	// Ready, if set, is called once the network is ready.
	Ready func(Description)

	demoPause time.Duration // lets tests shorten the demo's mean pause
}

// Run runs the validators on the loopback interface until ctx ends or a validator fails. It returns nil if
// ctx ends. The validators share only the process: each has its own home in Dir, from which the next run
// resumes. The network is for development only: its keys are public, and any address can receive payments.
func Run(ctx context.Context, o Options) error {
	o.Log = cmp.Or(o.Log, slog.New(slog.DiscardHandler))
	o.Out = cmp.Or(o.Out, io.Discard)
	if err := o.Complete(); err != nil {
		return err
	}
	files, err := layout.Open(&o.Network)
	if err != nil {
		return fmt.Errorf("devnet in %s: %w", o.Dir, err)
	}
	defer files.Unlock()
	go node.TuneHeap(ctx, heapHeadroom)
	if err := o.CheckPorts(); err != nil {
		return err
	}
	nodes, err := start(ctx, o, files)
	if err == nil {
		err = serve(ctx, o, nodes)
	}
	if ctx.Err() != nil {
		err = nil
	}
	return errors.Join(err, stop(nodes))
}

// start writes each validator's configuration and starts the validator. It returns the nodes that it created,
// even on error.
func start(ctx context.Context, o Options, files *layout.Files) ([]*node.Node, error) {
	var nodes []*node.Node
	for i := range o.Validators {
		c := o.Configuration(i, files.Identities)
		c.Explorer.WalletRPC = walletRPC(c)
		changed, err := files.WriteConfig(i, c)
		if err != nil {
			return nodes, err
		}
		if changed {
			o.Log.Warn("the devnet overwrote manual changes to a validator's configuration; use the devnet's flags, "+
				"or run the validator separately with tally start",
				"file", files.Home(i).ConfigFile())
		}
		for _, server := range []string{"rpc", "explorer"} { // only a devnet's flags decide whether it requires keys
			_ = os.Remove(files.Home(i).KeysRequiredFile(server)) // the node reports a marker that remains
		}
		options := node.Options{
			Logger:       o.Log.With("node", i),
			Version:      o.Version,
			LocalPages:   true,
			Reload:       reloadKeys(ctx, c),
			BlockReaders: new(blockreaders.Services),
		}
		n, err := node.New(c, string(files.Home(i)), options)
		if outdated, is := errors.AsType[*app.OutdatedError](err); is && outdated.Needs.Height > outdated.Committed {
			return nodes, fmt.Errorf("devnet: %w; for a devnet, the command is: tally devnet --skip-upgrades %d", err, outdated.Needs.Height)
		}
		if err != nil {
			return nodes, fmt.Errorf("devnet: validator %d: %w", i, err)
		}
		nodes = append(nodes, n)
	}
	for i, n := range nodes {
		if err := n.Start(ctx); err != nil {
			return nodes, fmt.Errorf("devnet: validator %d: %w", i, err)
		}
	}
	return nodes, nil
}

// walletRPC returns the URL with which a validator's explorer adds the network to wallets, or "" if wallets cannot use
// that validator's JSON-RPC.
func walletRPC(c config.Config) string {
	url := "http://" + c.RPC.Listen
	if c.Explorer.Listen == "" || c.RPC.KeysFile != "" || !config.IsWalletRPC(url) {
		return ""
	}
	return url
}

// reloadKeys makes a validator reread its API keys on SIGHUP, until ctx ends. A devnet without keys does not catch
// the signal, so that it ends with its terminal.
func reloadKeys(ctx context.Context, c config.Config) api.Reload {
	if c.RPC.KeysFile == "" {
		return api.Reload{}
	}
	signals := make(chan os.Signal, 1)
	signal.Notify(signals, syscall.SIGHUP)
	context.AfterFunc(ctx, func() { signal.Stop(signals) })
	return api.Reload{When: signals, Read: func() (config.Config, error) { return c, nil }}
}

// serve announces the network once it is ready, and waits until ctx ends or a node fails.
func serve(ctx context.Context, o Options, nodes []*node.Node) error {
	failed, stop := context.WithCancelCause(ctx)
	defer stop(nil)
	watch(failed, nodes, stop)
	for _, n := range nodes {
		if err := n.WaitReady(failed); err != nil {
			return context.Cause(failed)
		}
	}
	protocol, err := nodes[0].Backend().ProtocolAt(nodes[0].Height())
	if err != nil {
		return fmt.Errorf("devnet: read the protocol version: %w", err)
	}
	description := describe(o, nodes[0].Network())
	description.Protocol = protocol
	if err := description.print(o); err != nil {
		return fmt.Errorf("devnet: print: %w", err)
	}
	if o.Ready != nil {
		o.Ready(description)
	}
	if o.Demo {
		newDemo(nodes[0], o.Log, cmp.Or(o.demoPause, demoPause)).run(failed)
	}
	<-failed.Done()
	return context.Cause(failed)
}

// stop stops all nodes at once.
func stop(nodes []*node.Node) error {
	ctx, cancel := awake.WithTimeout(context.Background(), node.StopWithin)
	defer cancel()
	for _, n := range nodes {
		n.ExpectEnd()
	}
	var group errgroup.Group
	for _, n := range nodes {
		group.Go(func() error { return n.Stop(ctx) })
	}
	return group.Wait()
}

// watch calls `stop` with the error if any node fails.
func watch[N interface {
	Failed() <-chan struct{}
	Wait() error
}](ctx context.Context, nodes []N, stop context.CancelCauseFunc) {
	for i, n := range nodes {
		go func() {
			select {
			case <-n.Failed():
				stop(fmt.Errorf("devnet: validator %d: %w", i, n.Wait()))
			case <-ctx.Done():
			}
		}()
	}
}
