package node

import (
	"context"
	"errors"
	"fmt"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/tallystick/tallystick/config"
	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/node/api"
	"github.com/tallystick/tallystick/node/api/backend"
	"github.com/tallystick/tallystick/node/comet/chaindb"
	"github.com/tallystick/tallystick/node/control"
	"github.com/tallystick/tallystick/node/monitor/clock"
	"github.com/tallystick/tallystick/node/monitor/diskspace"
	"github.com/tallystick/tallystick/node/storage/archiver"
	"github.com/tallystick/tallystick/node/storage/chainproof"
	"github.com/tallystick/tallystick/node/storage/checkpoint"
	"github.com/tallystick/tallystick/node/storage/datadir"
	"github.com/tallystick/tallystick/node/storage/disk"
	"github.com/tallystick/tallystick/node/storage/prune"
	"github.com/tallystick/tallystick/node/storage/replay"
	"github.com/tallystick/tallystick/node/storage/scrub"
	"github.com/tallystick/tallystick/node/storage/snapshot"
)

// This file wires the optional services. Each service owns its state, and consensus depends on none of them.

// BlockReaders are the services that read every block at their own pace: the explorer and webhooks.
type BlockReaders interface {
	// NoteLostBlocks passes the last block that a service has stored to datadir.Dir.NoteBlock. It precedes Open.
	NoteLostBlocks(*datadir.Dir, chaindb.Chain) error
	// Open reads the services' files, so that New reports any error in them.
	Open(*datadir.Dir, *api.Server, *backend.Backend, *replay.Source, *prometheus.Registry) error
	// Start opens the services' ports and spawns their tasks. A task that returns an error stops the node.
	Start(spawn func(func(context.Context) error)) error
	// Needs lists the blocks that each service still needs.
	Needs() map[string]prune.Reader
}

// ErrNoService means that a setting enables a service that Options do not provide.
var ErrNoService = errors.New("this binary does not include the service")

// CheckServices returns an error that wraps ErrNoService if the node cannot run a service that c enables.
func (o Options) CheckServices(c config.Config) (err error) {
	if o.BlockReaders == nil && c.Explorer.Listen != "" {
		err = fmt.Errorf("explorer.listen is set, but %w", ErrNoService)
	}
	if o.BlockReaders == nil && c.Webhooks.File != "" {
		err = errors.Join(err, fmt.Errorf("webhooks.file is set, but %w", ErrNoService))
	}
	return err
}

func (n *Node) openServices() error {
	if err := n.openSnapshots(); err != nil {
		return err
	}
	if readers := n.options.BlockReaders; readers != nil {
		return readers.Open(n.data, n.api, n.backend, n.source(), n.registry)
	}
	return nil
}

func (n *Node) startServices() error {
	needs := func() map[string]prune.Reader { return nil }
	if readers := n.options.BlockReaders; readers != nil {
		if err := readers.Start(n.spawnFallible); err != nil {
			return err
		}
		needs = readers.Needs
	}
	n.spawn(n.snapshots.Run, func(ctx context.Context) { n.archiveAndPrune(ctx, needs) })
	n.spawn(func(ctx context.Context) { n.engine.TrimResults(ctx, n.data.Index) })
	n.spawn(func(ctx context.Context) { n.engine.TrimWAL(ctx, n.settledHead) })

	n.registry.MustRegister(checkpoint.LastBackup(n.home), diskspace.Metric(n.home.DataDir()), n.stateSize)
	n.startControl()
	n.spawn(scrub.New(n.data, n.engine.Chain.BlockStore, n.engine.Chain.StateDB, n.registry).Run)

	n.spawnFallible(func(ctx context.Context) error { return diskspace.Watch(ctx, n.home.DataDir(), n.log) })
	n.spawn(func(ctx context.Context) { n.clocks().Run(ctx, n.registry) })
	return nil
}

func (n *Node) clocks() clock.Monitor {
	return clock.Monitor{Self: n.ID(), Peers: n.engine.Peers, Owner: n.memberName, Tolerance: n.engine.Config.Consensus.BlockTimeTolerance, Log: n.log}
}

// startControl serves the commands that need the running node's databases.
func (n *Node) startControl() {
	checkpoints := &checkpoint.Server{Data: n.data}
	n.spawn(checkpoints.RemoveAbandoned)
	control.Server{DataDir: n.home.DataDir(), Spawn: n.spawn, Log: n.log, Handlers: map[string]control.Handler{
		control.Archive:    archiver.Handler(n.home, n.durableChain(), n.log),
		control.Checkpoint: checkpoints.Handle,
		control.Snapshot: func(ctx context.Context, _ control.Request, report control.Reporter) (string, error) {
			return n.snapshots.TakeNow(ctx, report.Progress)
		},
	}}.Start()
}

func (n *Node) openSnapshots() (err error) {
	c := n.data.Config
	g := n.data.Genesis
	chain := n.engine.Chain
	n.snapshots, err = snapshot.NewKeeper(snapshot.Options{
		Dir: n.home.SnapshotsDir(), Interval: c.Snapshot.Interval, Network: n.Network(), Store: n.data.Ledger,
		Base:      func() ledger.Height { return ledger.Height(chain.Base()) },
		Retention: snapshot.RetentionOf(c.Storage, g),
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
	c, chain := n.data.Config.Storage, n.durableChain()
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
