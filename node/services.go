package node

import (
	"context"
	"time"

	"github.com/tallystick/tallystick/config"
	"github.com/tallystick/tallystick/explorer"
	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/node/api/explorerhost"
	"github.com/tallystick/tallystick/node/api/webhook"
	"github.com/tallystick/tallystick/node/control"
	"github.com/tallystick/tallystick/node/monitor/clock"
	"github.com/tallystick/tallystick/node/monitor/diskspace"
	"github.com/tallystick/tallystick/node/storage/archiver"
	"github.com/tallystick/tallystick/node/storage/chainproof"
	"github.com/tallystick/tallystick/node/storage/checkpoint"
	"github.com/tallystick/tallystick/node/storage/disk"
	"github.com/tallystick/tallystick/node/storage/prune"
	"github.com/tallystick/tallystick/node/storage/scrub"
	"github.com/tallystick/tallystick/node/storage/snapshot"
)

// services holds the optional services that the node calls after they have started. This file wires all
// optional services. Each service owns its state, and consensus depends on none of them.
type services struct {
	snapshots *snapshot.Keeper
	webhooks  *webhook.Sender    // nil if there are none
	explorer  *explorerhost.Host // nil if disabled, and before Start
}

// openServices reads the services' files, so that New reports any error in those files.
func (n *Node) openServices() error {
	if err := explorerhost.CheckFiles(n.data.Config, n.home, n.log); err != nil {
		return err
	}
	if err := n.openSnapshots(); err != nil {
		return err
	}
	return n.openWebhooks()
}

func (n *Node) startServices() error {
	readers, err := n.startBlockReaders()
	if err != nil {
		return err
	}
	n.spawn(n.snapshots.Run, func(ctx context.Context) { n.archiveAndPrune(ctx, readers) })
	n.spawn(func(ctx context.Context) { n.engine.TrimResults(ctx, n.Height) }, func(ctx context.Context) {
		n.engine.TrimWAL(ctx, func() (ledger.Height, time.Time) { return n.data.Ledger.Height(), n.sync.LastCommit() })
	})

	n.registry.MustRegister(checkpoint.LastBackup(n.home), diskspace.Metric(n.home.DataDir()), n.stateSize)
	n.startControl()
	n.spawn(scrub.New(n.data, n.registry).Run)

	n.spawnFallible(func(ctx context.Context) error { return diskspace.Watch(ctx, n.home.DataDir(), n.log) })
	clocks := clock.Monitor{Self: n.ID(), Peers: n.engine.Peers, Owner: n.memberName, Tolerance: n.engine.Config.Consensus.BlockTimeTolerance, Log: n.log}
	n.spawn(func(ctx context.Context) { clocks.Run(ctx, n.registry) })
	return nil
}

// startControl serves the commands that need the running node's databases.
func (n *Node) startControl() {
	checkpoints := &checkpoint.Server{Data: n.data}
	n.spawn(checkpoints.RemoveAbandoned)
	control.Server{DataDir: n.home.DataDir(), Spawn: n.spawn, Log: n.log, Handlers: map[string]control.Handler{
		control.Archive:    archiver.Handler(n.home, n.engine.Chain, n.log),
		control.Checkpoint: checkpoints.Handle,
		control.Snapshot: func(ctx context.Context, _ control.Request, report control.Reporter) (string, error) {
			return n.snapshots.TakeNow(ctx, report.Progress)
		},
	}}.Start()
}

func (n *Node) openSnapshots() (err error) {
	c, g, chain := n.data.Config, n.data.Genesis, n.engine.Chain
	keep, _ := config.ParseKeep(c.Storage.Keep) // validated
	n.snapshots, err = snapshot.NewKeeper(snapshot.Options{
		Dir: n.home.SnapshotsDir(), Interval: c.Snapshot.Interval, Network: n.Network(), Store: n.data.Ledger,
		Base: func() ledger.Height { return ledger.Height(chain.Base()) }, Pruned: keep != config.Keep{},
		Prove: func(ctx context.Context, height ledger.Height) (*chainproof.Proof, error) {
			if err := n.data.Index.WaitHeight(ctx, height+2); err != nil {
				return nil, err
			}
			proof, _, err := snapshot.ProveHeight(g, chainproof.Links(n.home.LinksDir()), chain, int64(height))
			return proof, err
		},
		CheckSpace: func() error { return disk.CheckSpare(n.home.DataDir(), "snapshots", "free some space") },
		Log:        n.log.With("module", "snapshot"),
	})
	if err != nil {
		return err
	}
	return n.snapshots.RestoreLinks(g, n.home.LinksDir())
}

// archiveAndPrune extends the configured archive, and prunes the blocks that are archived and that the
// explorer and webhooks no longer need.
func (n *Node) archiveAndPrune(ctx context.Context, readers func() map[string]prune.Reader) {
	c, chain := n.data.Config.Storage, n.engine.Chain
	keep, _ := config.ParseKeep(c.Keep) // validated
	o := prune.Options{
		Keep: keep, Blocks: chain.BlockStore, States: chain.States, BlockDB: chain.BlockDB, StateDB: chain.StateDB, Index: n.data.Index,
		Snapshots: n.snapshots.Heights, Headers: chainproof.HeadersFor(n.data.Genesis.Doc.ConsensusParams.Evidence), Readers: readers,
		Log: n.log.With("module", "prune"),
	}
	if c.Archive != "" {
		keeper, ok := archiver.NewKeeper(ctx, n.home, chain, c.Archive, n.registry, n.log.With("module", "archive"))
		if !ok {
			return
		}
		o.Archive = keeper
		n.spawn(func(ctx context.Context) { keeper.Run(ctx, chain.Height) })
	}
	if keep != (config.Keep{}) || chain.Base() > 1 {
		prune.New(o).Run(ctx)
	}
}

func (n *Node) openWebhooks() error {
	hooks, err := webhook.LoadConfigured(n.data.Config.Webhooks, string(n.home), n.log)
	if err != nil || len(hooks) == 0 {
		return err
	}
	n.webhooks, err = webhook.New(hooks, webhook.Options{
		Dir: n.home.WebhooksDir(), NetworkID: n.Network().ID, ChainID: n.Network().ChainID,
		Feed: n.api.RPC.Feed(), Logger: n.log.With("module", "webhook"), Metrics: n.registry,
	})
	return err
}

// startBlockReaders starts the services that read every block at their own pace: the explorer and webhooks.
// It returns a function that lists the blocks that each service still needs.
func (n *Node) startBlockReaders() (needs func() map[string]prune.Reader, err error) {
	if n.data.Config.Explorer.Listen != "" {
		if n.explorer, err = explorerhost.Listen(explorerhost.Options{
			Config: n.data.Config, Home: n.home, Source: n.explorerSource(), TrustedProxies: n.api.TrustedProxies,
			Version: n.options.Version, Registry: n.registry, Log: n.log,
		}); err != nil {
			return nil, err
		}
		n.spawn(n.explorer.Run)
	}
	if n.webhooks != nil {
		n.spawnFallible(n.webhooks.Run)
	}
	return func() map[string]prune.Reader {
		readers := map[string]prune.Reader{}
		if n.explorer != nil {
			if r, ok := n.explorer.Needs(); ok {
				readers["the explorer"] = r
			}
		}
		if n.webhooks != nil {
			for name, height := range n.webhooks.Needs() {
				readers["webhook "+name] = prune.Reader{Above: ledger.Height(height)}
			}
		}
		return readers
	}, nil
}

func (n *Node) explorerSource() explorer.Source {
	return explorerhost.NewSource(n.backend, n.source(), n.data.Genesis)
}

// ExplorerAddress returns the host:port of the explorer after Start, or "" if it is disabled.
func (n *Node) ExplorerAddress() string {
	if n.explorer == nil {
		return ""
	}
	return n.explorer.Address()
}
