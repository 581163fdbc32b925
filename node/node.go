// Package node assembles and runs a Tallystick node: one process with one home directory.
//
// This file shows the whole life cycle. New opens the components from the bottom up, Start runs them,
// and Stop closes them in reverse order. services.go wires the optional services. The components are
// in the subpackages:
//
//	setup      the home directory, keys, member cards and the genesis document
//	comet      CometBFT, and most of the workarounds for it
//	storage    the data directory, the receipt index, snapshots, pruning and archives
//	validator  signing, and protection from double-signing and forks
//	peers      peer authorisation, dialling and gossip
//	monitor    sync status, health checks and metrics
//	api        JSON-RPC, the embedded explorer and webhooks
//
// Package devnet runs several nodes in one process. The offline tools, which do not use Node, are in
// the top-level directory tools.
package node

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"sync/atomic"
	"time"

	abci "github.com/cometbft/cometbft/abci/types"
	cometconfig "github.com/cometbft/cometbft/config"
	"github.com/cometbft/cometbft/p2p"
	"github.com/cometbft/cometbft/types"
	"github.com/prometheus/client_golang/prometheus"

	"github.com/tallystick/tallystick/app"
	"github.com/tallystick/tallystick/config"
	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/internal/awake"
	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/node/api"
	"github.com/tallystick/tallystick/node/api/backend"
	"github.com/tallystick/tallystick/node/comet"
	"github.com/tallystick/tallystick/node/control"
	"github.com/tallystick/tallystick/node/monitor"
	"github.com/tallystick/tallystick/node/monitor/statesize"
	"github.com/tallystick/tallystick/node/monitor/syncstatus"
	"github.com/tallystick/tallystick/node/peers"
	"github.com/tallystick/tallystick/node/setup/genesis"
	"github.com/tallystick/tallystick/node/setup/nodehome"
	"github.com/tallystick/tallystick/node/storage/chainproof"
	"github.com/tallystick/tallystick/node/storage/datadir"
	"github.com/tallystick/tallystick/node/storage/replay"
	"github.com/tallystick/tallystick/node/storage/snapshot"
	"github.com/tallystick/tallystick/node/validator"
	"github.com/tallystick/tallystick/node/validator/signer"
)

const (
	// proposalLinger is the longest time that a proposer waits for more transactions.
	proposalLinger = 250 * time.Millisecond
	// A block's time counts as stale once its age exceeds the idle block interval plus blockTimeMargin. The
	// margin covers a commit, a failed round and small clock skew.
	blockTimeMargin = 2 * time.Second
	// startWait is the longest time that Start waits for the receipt index, and then for the saved mempool. It is
	// short, because the validator does not vote meanwhile, and rebuilding the whole index can take hours.
	startWait = 5 * time.Second
	// replayLogBlocks is the number of blocks between progress messages while the ledger is rebuilt.
	replayLogBlocks = 10_000
)

// Options are a node's inputs other than its configuration. The zero value works.
type Options struct {
	Logger  *slog.Logger // defaults to standard error, in the configured format
	Version string       // shown to clients and peers; defaults to "dev"
	// Application is passed to the application, except for the fields that the node sets. Tests use it
	// to make a node dishonest.
	Application app.Options
	Reload      api.Reload
	// BlockReaders runs the explorer and webhooks. If it is nil, New rejects the settings that enable them.
	BlockReaders BlockReaders
	// LocalPages accepts JSON-RPC requests from pages served on the client's own machine, in addition
	// to rpc.allowed_origins.
	LocalPages bool
	// NewChainUntil is the time until which a founder without a last-sign state may sign block 1, although some of its
	// peers have not confirmed that the network is new.
	NewChainUntil time.Time

	peersWait time.Duration // tests set validator.Options.PeersWait, so that they do not depend on the speed of the machine
}

// Node is one node of a network. Its methods are safe for concurrent use.
type Node struct {
	*lifecycle
	options  Options
	registry *prometheus.Registry

	// The components, in the order in which New opens them.
	peers     *peers.List
	api       *api.Server
	data      *datadir.Dir
	stateSize *statesize.Tracker
	app       *app.Application
	validator *validator.Validator
	filter    *peers.Filter
	engine    *comet.Engine
	sync      *syncstatus.Tracker
	monitor   *monitor.Monitor
	backend   *backend.Backend
	snapshots *snapshot.Keeper

	id p2p.ID
	// settled is the latest height whose commit is durable and has removed the block's transactions from the mempool.
	// The receipt index never passes this height, so a transaction is never both pending and indexed. See settle.
	settled atomic.Uint64
	// unrestored lists the saved transactions that restoreMempool has yet to admit.
	unrestored atomic.Pointer[[]savedTx]
}

// New opens the node in the directory `home`, and replays any stored blocks that the ledger has not
// applied. It opens no client port. Errors name the file or setting at fault. The caller must call Stop,
// even if it never calls Start.
func New(c config.Config, home string, o Options) (*Node, error) {
	if o.Logger == nil {
		o.Logger = NewLogger(os.Stderr, c.Log)
	}
	o.Version = cmp.Or(o.Version, "dev")
	home, err := filepath.Abs(home) // CometBFT resolves relative paths against its own root
	if err != nil {
		return nil, fmt.Errorf("home: %w", err)
	}
	n := &Node{lifecycle: newLifecycle(nodehome.Dir(home), o.Logger), options: o, registry: monitor.NewRegistry(o.Version)}
	if err := n.failureOr(n.open(c)); err != nil {
		n.quiet.Store(true)
		return nil, errors.Join(err, n.close())
	}
	return n, nil
}

// open reads and checks all input files before it writes anything, then opens the components.
func (n *Node) open(c config.Config) error {
	started := time.Now()
	if err := errors.Join(c.Validate(), n.options.CheckServices(c)); err != nil {
		return fmt.Errorf("configuration:\n%w", err)
	}
	cometConfig, err := comet.Config(c, n.home, n.log)
	if err != nil {
		return fmt.Errorf("configuration: %w", err)
	}
	g, err := genesis.Read(n.home.GenesisFile())
	if err == nil {
		err = g.CheckStateFile()
	}
	if err != nil {
		return err
	}
	key, err := nodehome.ReadNodeKey(n.home)
	if err != nil {
		return err
	}
	n.id = key.ID()
	n.peers = peers.NewList(n.id, c.P2P.Peers)
	if n.api, err = api.New(api.Options{
		Config: c, Home: n.home, Version: n.options.Version, LocalPages: n.options.LocalPages, Reload: n.options.Reload, Registry: n.registry, Log: n.log,
		SetPeers: n.peers.Set,
	}); err != nil {
		return fmt.Errorf("configuration: %w", err)
	}

	if n.data, err = datadir.Open(datadir.Options{Config: c, Home: n.home, Genesis: g, Log: n.log, Failed: n.fail}); err != nil {
		return err
	}
	control.Announce(n.home.DataDir())
	n.settled.Store(uint64(n.data.Ledger.Height()))
	n.data.Batch.Ended = func() { n.settle(n.data.Ledger.Height()) }
	n.stateSize = statesize.New(n.data.Ledger, n.log)
	if n.app, err = app.New(n.data.Ledger, n.appOptions()); err != nil {
		return err
	}
	if err := n.openConsensus(cometConfig, key, started); err != nil {
		return err
	}
	g.ReleaseOpening()
	n.openMonitors()
	if err := n.openAPI(); err != nil {
		return err
	}
	return n.openServices()
}

// appOptions configures the application. Its callbacks refer to components that are opened later.
func (n *Node) appOptions() app.Options {
	c, o := n.data.Config, n.data.ExecutionOptions(n.options.Application)
	o.Metrics = n.registry
	o.Version = n.options.Version
	o.SignerCacheBytes = c.Admission.SignerCacheBytes
	pool := c.Mempool
	o.PendingTxs = pool.MaxTxs
	o.PendingBytes = pool.MaxBytes
	o.MaxTxBytes = pool.MaxTxBytes
	o.Pace = pool.Pace
	o.AccountTxs = pool.AccountTxs
	o.AccountBytes = pool.AccountBytes
	o.MemberTxs = pool.MemberTxs
	o.MemberBytes = pool.MemberBytes
	o.Linger = min(proposalLinger, c.Consensus.TimeoutPropose/4) // well within the other validators' timeout
	o.MaxBlockTimeAge = c.Consensus.HeartbeatInterval + c.Consensus.TimeoutCommit + blockTimeMargin
	o.Committed, o.StateGrew = n.committed, n.stateSize.Add
	o.MembersChanged = func() { n.filter.MembersChanged() }
	o.CatchingUp = func() bool { return n.engine != nil && n.engine.Syncing() }
	o.Decided = func(height int64) bool { return n.engine != nil && n.engine.ProvenHeight() >= height }
	o.HoldHistory = func(addresses []crypto.Address) int { return n.backend.HoldHistory(addresses) }
	o.Snapshots = func() []*abci.Snapshot { return n.snapshots.Offers() }
	o.SnapshotChunk = func(height uint64, chunk uint32) []byte { return n.snapshots.Chunk(height, chunk) }
	return o
}

// committed is called within each commit, and must not block.
func (n *Node) committed(height ledger.Height) {
	if !n.data.Batch.Open() {
		n.settle(height)
	}
	if n.engine == nil { // New is replaying stored blocks, and the later components do not exist yet
		if height%replayLogBlocks == 1 {
			n.log.Info("executing stored blocks; the node serves clients afterwards", "height", height)
		}
		return
	}
	n.sync.Committed()
	n.snapshots.Committed(n.data.Ledger.Time())
}

// openConsensus loads the consensus key and opens CometBFT, which replays the missing blocks, and the receipt index.
func (n *Node) openConsensus(c *cometconfig.Config, key *p2p.NodeKey, started time.Time) (err error) {
	if n.validator, err = validator.Open(validator.Options{
		Data: n.data, NodeKey: key, Peers: n.peers.EverListed, PeersWait: n.options.peersWait,
		NewChainUntil: n.options.NewChainUntil,
		PeerHeights:   func() map[string]ledger.Height { return peers.Heights(n.engine) },
		Started:       started, Stopping: n.stopping, Fail: n.fail, External: c.PrivValidatorListenAddr != "",
	}); err != nil {
		return err
	}
	n.filter = peers.NewFilter(peers.FilterOptions{
		Peers: n.peers, Nodes: n.app.Nodes, Diverged: n.validator.Diverged, Log: n.log,
		CatchingUp: n.listsMayBeOutdated, Syncing: func() bool { return n.engine.Syncing() },
		Uncompared: n.validator.MayHaveForkedFrom, Replaced: n.data.Config.P2P.ReplacedNodes,
	})
	if n.engine, err = n.data.OpenEngine(comet.Options{
		Config: c, App: n.app, NodeKey: key, Signer: n.validator.Signer(), Registry: n.registry, Version: n.options.Version,
		Batch: &n.data.Batch, Log: comet.Logger{Log: n.log, Quiet: n.quiet.Load, Reported: signer.ErrPaused},
	}); err != nil {
		return err
	}
	defer func() { // CometBFT panics if the blocks that the validator reads are corrupt
		if r := recover(); r != nil {
			err = n.data.Damaged(fmt.Errorf("%v", r))
		}
	}()
	if err := n.openIndex(); err != nil { // first, because the validator must know of any lost blocks
		return err
	}
	if err := n.validator.Attach(n.engine, n.memberName, n.registry); err != nil {
		return err
	}
	peers.InstallReactors(n.engine, n.app, n.data.Ledger.Height, n.registry)
	n.filter.Install(n.engine)
	return nil
}

// listsMayBeOutdated reports whether blocks that this node lacks may list other nodes. A chain that seems halted may have
// continued on such nodes.
func (n *Node) listsMayBeOutdated() bool {
	return n.data.Ledger.Height() == 0 || n.sync.Status().State != syncstatus.Current || n.validator.Unsure()
}

func (n *Node) memberName(nodeID string) string {
	return comet.MemberName(n.app, n.engine.ValidatorOf(p2p.ID(nodeID)), p2p.ID(nodeID))
}

func (n *Node) openMonitors() {
	n.sync = syncstatus.New(syncstatus.Options{
		Engine: n.engine, Height: n.data.Ledger.Height, Voters: n.app.Voters, GenesisTime: n.data.Genesis.Doc.GenesisTime, Peers: n.peers.IDs, Log: n.log,
		Diverged: n.validator.DivergedPeers, Behind: n.validator.Behind, Discounted: n.validator.Discounted, Recorded: n.validator.RecordedHeight,
	})
	n.monitor = monitor.New(monitor.Options{
		Data: n.data, App: n.app, Engine: n.engine, Sync: n.sync, Peers: n.peers.IDs, Obstacles: n.validator.Obstacles,
		Unsure: n.validator.Unsure, NotVoting: n.validator.NotVoting, KeyChanged: n.validator.KeyChanged,
		Failure: func() error { return n.failureOr(nil) }, Stopping: n.quiet.Load, Registry: n.registry, ClockAhead: n.clocks().Ahead,
	})
}

// openAPI creates the JSON-RPC server over the other components.
func (n *Node) openAPI() error {
	g, chain := n.data.Genesis, n.engine.Chain
	n.backend = &backend.Backend{
		Net: n.Network(), Genesis: backend.GenesisBlock(g, n.data.Index), Params: g.Params, Protocol: g.Ledger.InitialProtocol(),
		App: n.app, Store: n.data.Ledger, Index: n.data.Index, StartHeight: n.data.Ledger.Height(),
		History: backend.History{
			Genesis:     g.Text(),
			Predecessor: g.Ledger.Predecessor,
			Founders:    g.Founders(),
			Links: func(height int64) ([]*types.LightBlock, error) {
				return chainproof.Links(n.home.LinksDir()).Until(chain, height)
			},
		},
		Blocks: chain.BlockStore, States: chain.States, Failed: n.fail, Behind: n.CatchingUp, Causes: n.monitor.Explain,
		Committed: n.sync.LastCommit, Configured: n.peers.Peers, Connected: n.engine.Peers, ValidatorOf: n.engine.ValidatorOf,
		Version: n.options.Version, NodeID: n.ID(), Validator: n.engine.PubKey.Address(),
	}
	return n.api.SetBackend(n.backend)
}

// Start opens the ports, starts the services and joins consensus. Before the network's genesis time,
// it waits until then or until ctx ends. After an error, the caller must call Stop.
func (n *Node) Start(ctx context.Context) error {
	if err := n.api.Listen(); err != nil {
		return err
	}
	n.startIndex(ctx)
	n.restoreMempool(ctx)
	n.spawn(n.engine.SignalPending, n.engine.Relay, n.sync.Run, n.monitor.WatchSigning, n.monitor.WatchPeers, n.monitor.WatchRecoveries, n.api.WatchReloads)
	n.spawn(func(ctx context.Context) { n.validator.Run(ctx, n.sync) })
	n.spawn(func(ctx context.Context) {
		n.engine.ReportPresence(ctx, func() bool { return n.validator.Paused() == "" })
	})
	if err := n.startServices(); err != nil {
		return err
	}
	n.api.Serve(n.monitor.Handler(), n.fail)

	c, g := n.data.Config, n.data.Genesis
	if wait := time.Until(g.Doc.GenesisTime); wait > 0 {
		n.log.Info("waiting for the genesis time", "genesisTime", g.Doc.GenesisTime, "wait", wait.Round(time.Second))
		if !awake.Sleep(ctx, wait) {
			return fmt.Errorf("wait for the genesis time: %w", ctx.Err())
		}
	}
	if len(n.peers.IDs()) == 0 && g.Founders().Size() > 1 {
		n.log.Warn("p2p.peers is empty, so this node receives no blocks unless another node connects to it", "home", string(n.home))
	}
	if err := n.failureOr(n.startConsensus()); err != nil {
		return err
	}
	n.log.Info("node started", "nodeId", n.ID(), "networkId", n.Network().ID, "chainId", n.Network().ChainID,
		"height", n.data.Ledger.Height(), "rpc", n.RPCAddress(), "metrics", n.MetricsAddress(), "p2p", c.P2P.Listen)
	return nil
}

// startIndex starts the receipt index and waits for it to reach the ledger's height. A crash loses the index's
// latest blocks, and until it has them again, clients would not find payments that the node has confirmed.
func (n *Node) startIndex(ctx context.Context) {
	ctx, cancel := awake.WithTimeout(ctx, startWait)
	defer cancel()
	n.spawnFallible(func(ctx context.Context) error {
		defer cancel() // a failed index ends the wait
		return n.runIndex(ctx)
	})
	_ = n.data.Index.WaitHeight(ctx, n.data.Ledger.Height()) // after a timeout, /readyz reports the lag
}

// runIndex adds committed blocks to the receipt index until ctx ends.
func (n *Node) runIndex(ctx context.Context) error {
	results := &replay.Results{Data: n.data, Chain: n.engine.Chain, App: n.data.ExecutionOptions(n.options.Application), Stopping: n.stopping}
	source := n.source()
	source.Replay = results.Recompute
	return errors.Join(n.data.Index.Run(ctx, source), results.Close())
}

// source returns the committed blocks with their results.
func (n *Node) source() *replay.Source {
	return &replay.Source{
		Executed: n.app.Executed, Decode: n.app.Decode, Blocks: n.engine.Chain.BlockStore, Results: n.engine.Chain.States, Index: n.data.Index,
		Committed: n.settledHeight,
	}
}

// startConsensus starts CometBFT and the tasks that need it to be running.
func (n *Node) startConsensus() (err error) {
	defer func() { // CometBFT panics if a database fails while it starts
		if r := recover(); r != nil {
			if err = n.failureOr(nil); err == nil {
				panic(r)
			}
		}
	}()
	if err := n.engine.Start(); err != nil {
		return err
	}
	n.spawn(n.monitor.WatchCommits,
		func(ctx context.Context) { n.filter.Enforce(ctx, n.engine.Switch()) },
		func(ctx context.Context) { peers.BackfillHeaders(ctx, n.engine, n.home, n.log) })
	n.spawnFallible(func(ctx context.Context) error {
		select {
		case <-n.app.Failed():
			return fmt.Errorf("the application failed at height %d: %w", n.data.Ledger.Height(), n.app.Err())
		case <-ctx.Done():
			return nil
		}
	})
	// Stop does not wait for these two goroutines, because a dial cannot be cancelled and engine.Wait may
	// never return.
	go peers.Dial(n.tasksCtx, n.engine.Switch(), n.home.PeersFile(), n.peers, n.log)
	go func() {
		if err := n.engine.Wait(); err != nil {
			n.fail(err)
		}
	}()
	return nil
}

// Stop answers waiting JSON-RPC calls, stops the node and closes its files. It is idempotent. If ctx ends
// first, Stop returns ctx's error, and the process can exit without losing data.
func (n *Node) Stop(ctx context.Context) error {
	return n.stopOnce(ctx, func() error {
		n.app.Release()
		err := n.api.Shutdown(ctx)
		n.saveMempool() // before the slower steps, which ctx may cut short
		n.endTasks()
		return errors.Join(err, n.engine.Stop(), n.close())
	})
}

// close closes the components that open created.
func (n *Node) close() (err error) {
	if n.validator != nil {
		err = n.validator.Close()
	}
	if n.app != nil {
		n.app.Close()
	}
	if n.data != nil {
		err = errors.Join(err, n.data.Close())
	}
	if n.api != nil {
		n.api.AccessLog.Close()
	}
	return err
}

// WaitReady waits until the node serves its first block and is ready for clients, or until ctx ends.
func (n *Node) WaitReady(ctx context.Context) error {
	if err := n.data.Index.WaitHeight(ctx, 1); err != nil {
		return err
	}
	for len(n.monitor.Unready()) > 0 {
		if !awake.Sleep(ctx, 20*time.Millisecond) {
			return ctx.Err()
		}
	}
	return nil
}

// ID returns the node's ID: 40 hexadecimal digits.
func (n *Node) ID() string { return string(n.id) }

// Network returns the identity of the node's network.
func (n *Node) Network() *ledger.Network { return n.app.Network() }

// Height returns the highest height that the node serves, which is committed and indexed.
func (n *Node) Height() ledger.Height { return n.data.Index.Height() }

// CatchingUp reports whether the network may have blocks that this node lacks.
func (n *Node) CatchingUp() bool { return n.sync.CatchingUp() }

// Backend returns the interface behind JSON-RPC, for programs in the same process.
func (n *Node) Backend() backend.Local { return n.backend }

// RPCAddress returns the host:port of JSON-RPC, after Start.
func (n *Node) RPCAddress() string { return n.api.RPCAddress() }

// MetricsAddress returns the host:port of metrics and health checks, or "" if they are disabled.
func (n *Node) MetricsAddress() string { return n.api.MetricsAddress() }
