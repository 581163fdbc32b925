package node

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/tallystick/tallystick/node/backend"
	"github.com/tallystick/tallystick/node/chainproof"
	"github.com/tallystick/tallystick/node/genesis"
	"github.com/tallystick/tallystick/node/nodehome"

	cometconfig "github.com/cometbft/cometbft/config"
	"github.com/cometbft/cometbft/consensus"
	cometjson "github.com/cometbft/cometbft/libs/json"
	cometnode "github.com/cometbft/cometbft/node"
	"github.com/cometbft/cometbft/p2p"
	"github.com/cometbft/cometbft/rpc/core"
	"github.com/cometbft/cometbft/types"
	"github.com/prometheus/client_golang/prometheus"

	"github.com/tallystick/tallystick/app"
	"github.com/tallystick/tallystick/config"
	"github.com/tallystick/tallystick/config/atomicfile"
	"github.com/tallystick/tallystick/explorer"
	explorerstore "github.com/tallystick/tallystick/explorer/store"
	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/ledger/store"
	"github.com/tallystick/tallystick/node/gossip"
	"github.com/tallystick/tallystick/node/headers"
	"github.com/tallystick/tallystick/node/index"
	"github.com/tallystick/tallystick/node/keepalive"
	"github.com/tallystick/tallystick/node/remotesigner"
	"github.com/tallystick/tallystick/node/retention"
	"github.com/tallystick/tallystick/node/signer"
	"github.com/tallystick/tallystick/node/snapshot"
	"github.com/tallystick/tallystick/node/webhook"
	"github.com/tallystick/tallystick/rpc"
	"github.com/tallystick/tallystick/rpc/jsonrpc"
	"github.com/tallystick/tallystick/rpc/ratelimit"
)

// Options are what a node may be given besides its configuration. The zero
// value works.
type Options struct {
	// Logger gets the node's log. nil: standard error, as the configuration says.
	Logger *slog.Logger
	// Version is the program's, shown to clients and peers. "": "dev".
	Version string
	// Application is passed on to the application, but for what the node
	// itself sets (logger, metrics, version, sizes and Committed). Tests use
	// it to make a node dishonest.
	Application app.Options
	// Reload says when to read the configuration again. The zero value: never.
	Reload Reload
	// LocalPages lets scripts of pages that are served on the reader's own machine call the
	// node, beside those of rpc.allowed_origins.
	LocalPages bool
}

// Node is a running, or about to be running, member of a network. Its methods
// may be called from any goroutine.
type Node struct {
	config  config.Config
	comet   *cometconfig.Config
	home    nodehome.Dir
	options Options
	log     *slog.Logger
	genesis *genesis.Document
	key     *p2p.NodeKey

	// From the bottom up; each is nil until build has made it.
	registry  *prometheus.Registry
	bytes     byteCounters // between peers
	store     *store.Store
	app       *app.Application
	databases *databases
	chain     *cometnode.Node
	env       *core.Environment // CometBFT's parts, by the one call that hands them out
	consensus *consensus.State
	signer    *signer.Signer
	remote    *remotesigner.Client // has the validator's key; nil where the node has it
	guarded   chan struct{}        // closed when signer and consensus are there
	signal    *mempoolSignal
	headers   *headers.Reactor
	index     *index.Index
	again     *rerun // for an index that is made anew
	snapshots *snapshot.Keeper
	backend   *backend.Backend
	rpc       *rpc.Server
	webhooks  *webhook.Sender // nil for none
	servers   servers
	explorer  string // where it listens; empty for none
	explored  atomic.Pointer[explorerstore.Store]

	certificate certificate // of JSON-RPC; none is plain HTTP
	reload      reloading

	monitor    monitor
	clocks     *nodeGauge                  // ClockMetric
	away       *nodeGauge                  // AwayMetric
	status     cachedSyncStatus            // of how the node stands to its network
	quiet      atomic.Bool                 // the node is stopping: nothing that ends is a failure
	panicked   atomic.Pointer[string]      // why consensus ended, once it did
	follower   atomic.Pointer[index.Index] // to be told of commits
	filter     *peerFilter                 // who may be connected
	members    chan struct{}               // capacity 1: some member has changed
	signed     chan ledger.Height          // capacity 1: the latest, for the votes' watch
	born       time.Time
	lastCommit atomic.Int64 // nanoseconds after born
	// settled is the height up to which commits are over: the application holds
	// none of their transactions as pending any more. The index goes no further,
	// so what is pending is never indexed.
	settled atomic.Uint64

	unexplored atomic.Bool // the explorer needs blocks that are not here, and has ended

	quit    chan struct{}      // closed when the node begins to stop
	cancel  context.CancelFunc // ends what Start began; nil before
	routine sync.WaitGroup     // what Start began and Stop waits for

	failOnce sync.Once
	failed   chan struct{} // closed once failure is set
	failure  error         // why the node must not go on; read after failed is closed
	stopOnce sync.Once
	stopped  chan struct{} // closed when Stop has ended
	stopErr  error         // read after stopped is closed
}

// New opens a node's home and everything in it, and brings the application up
// to the last block that is stored, which takes as long as those blocks took to
// run. It listens on no port yet. Errors name the file or setting that is
// wrong. Call Stop, even if Start is never called.
func New(c config.Config, home string, o Options) (*Node, error) {
	n, err := unopened(c, home, o)
	if err != nil {
		return nil, err
	}
	if err := n.build(); err != nil {
		n.quiet.Store(true)
		return nil, errors.Join(err, n.release())
	}
	return n, nil
}

// unopened is a node that has none of its parts yet.
func unopened(c config.Config, home string, o Options) (*Node, error) {
	if o.Logger == nil {
		o.Logger = NewLogger(os.Stderr, c.Log)
	}
	if o.Version == "" {
		o.Version = "dev"
	}
	home, err := filepath.Abs(home) // CometBFT joins relative paths to its own root
	if err != nil {
		return nil, fmt.Errorf("home: %w", err)
	}
	return &Node{
		config: c, home: nodehome.Dir(home), options: o, log: o.Logger, born: time.Now(),
		signed: make(chan ledger.Height, 1), quit: make(chan struct{}), guarded: make(chan struct{}), members: make(chan struct{}, 1), failed: make(chan struct{}), stopped: make(chan struct{}),
	}, nil
}

// build creates the node's components, from the bottom up.
func (n *Node) build() error {
	for _, step := range []func() error{n.prepare, n.openLedger, n.openChain, n.openIndex, n.openSnapshots, n.openRPC, n.openWebhooks} {
		if err := n.failureOr(step()); err != nil {
			return err
		}
	}
	return nil
}

// prepare reads what the node starts from, and writes nothing.
func (n *Node) prepare() error {
	if err := n.config.Validate(); err != nil {
		return fmt.Errorf("configuration:\n%w", err)
	}
	var err error
	if n.comet, err = cometConfig(n.config, n.home); err != nil {
		return fmt.Errorf("configuration: %w", err)
	}
	withoutAdaptiveSync(n.comet, n.log)
	if n.genesis, err = genesis.Read(n.home.GenesisFile()); err != nil {
		return err
	}
	if n.key, err = nodehome.ReadNodeKey(n.home); err != nil {
		return err
	}
	pair, err := readCertificate(n.config.RPC, n.home, n.log)
	if err != nil {
		return fmt.Errorf("configuration: %w", err)
	}
	n.certificate.current.Store(pair)
	if n.reload.access, err = readAccess(n.config.RPC, n.home, n.log); err != nil {
		return fmt.Errorf("configuration: %w", err)
	}
	n.reload.access.LocalPages = n.options.LocalPages
	n.reload.now = n.config
	warnOfAccess(n.config, n.log)
	if most := ratelimit.Connections(n.config.RPC.MaxConnections); most < n.config.RPC.MaxConnections {
		n.log.Warn("this process may open few files, of which its databases need most: the JSON-RPC takes fewer connections than rpc.max_connections; "+
			"raise the limit (LimitNOFILE of systemd, ulimit -n) to 65536", "connections", most)
	}
	n.registry = newRegistry(n.options.Version)
	if err := os.MkdirAll(n.home.DataDir(), 0o700); err != nil {
		return Advised(err, n.home.DataDir())
	}
	if err := checkDisk(n.home); err != nil {
		return err
	}
	return finishRestore(n.home)
}

// openStore opens the committed state, and rebuilds it from a snapshot if necessary.
func (n *Node) openStore() error {
	open := func() (err error) {
		n.store, err = store.Open(n.home.LedgerDir(), store.Options{
			CacheBytes:      n.config.State.CacheBytes,
			BufferBytes:     n.config.State.BufferBytes,
			ProvableHeights: n.config.State.ProvableHeights,
			ProvablePeriod:  n.config.State.ProvablePeriod,
			Failed:          n.databaseFailed,
		})
		return err
	}
	if err := open(); err != nil {
		return err
	}
	if n.store.Height() > 0 {
		return removeJoinLeftovers(n.home)
	}
	base, _, err := keptBlocks(n.home, n.config.State)
	if err != nil || base <= 1 {
		return nil // all blocks are run again, or openChain says what is wrong with them
	}
	if err := n.remakeLedger(base); err != nil {
		return err
	}
	return open()
}

// openChain builds CometBFT's node over the application, which replays what the
// application has not seen.
func (n *Node) openChain() (err error) {
	if err := n.openSigner(); err != nil {
		return err
	}
	defer func() { // a damaged store makes CometBFT panic
		if r := recover(); r != nil {
			why, is := r.(error)
			if !is {
				why = fmt.Errorf("%v", r)
			}
			err = n.chainDamaged(why)
		}
	}()
	n.filter = newPeerFilter(n.app.ClientCreator(), n.config.P2P.Peers, n.app.Nodes, n.mayBeBehind, n.log)
	n.databases = &databases{dir: n.home.DataDir(), bufferBytes: n.config.State.BufferBytes, failed: n.databaseFailed,
		syncing: func() bool { return n.env != nil && n.chain.IsRunning() && n.syncing() }}
	document := func() (*types.GenesisDoc, error) { return n.genesis.Doc, nil }
	n.headers = headers.New(func() headers.Blocks { return n.env.BlockStore })
	n.chain, err = cometnode.NewNode(n.comet, n.signer, n.key,
		n.filter,
		document, n.databases.provide, n.cometMetrics(),
		newCometLogger(n.log, &n.quiet, n.consensusPanicked),
		cometnode.CustomReactors(map[string]p2p.Reactor{"KEEPALIVE": keepalive.New(n.store.Height), "HEADERS": n.headers}))
	// The state has blocks that the block store has not, or lacks some that are no longer kept.
	if err != nil && (strings.Contains(err.Error(), "is higher than core") || strings.Contains(err.Error(), "too far below block store base")) {
		return n.chainDamaged(err)
	}
	if err != nil {
		return fmt.Errorf("open the chain in %s: %w", n.home.DataDir(), err)
	}
	if err := n.checkChain(); err != nil {
		return err
	}
	n.installGossip()
	if n.env, err = n.chain.ConfigureRPC(); err != nil {
		return fmt.Errorf("open the chain: %w", err)
	}
	state, ok := n.env.ConsensusState.(*consensus.State)
	if !ok {
		panic("node: CometBFT's consensus state is not what v0.40 has")
	}
	n.consensus = state
	if err := n.guardVotes(); err != nil {
		return err
	}
	retention.Install(n.chain.Switch())
	n.signal = newMempoolSignal(n.env.Mempool)
	n.app.SetSignal(n.signal)
	return nil
}

// installGossip puts ours in the place of CometBFT's mempool reactor, before
// the node starts.
func (n *Node) installGossip() {
	s := n.chain.Switch()
	s.RemoveReactor("MEMPOOL", n.chain.MempoolReactor())
	g := gossip.New(n.app, n.syncing, n.registry)
	g.SetLogger(newCometLogger(n.log, &n.quiet, n.consensusPanicked))
	s.AddReactor("MEMPOOL", g)
}

// chainDamaged says what to do about stores that cannot be read or have lost
// what others still have.
func (n *Node) chainDamaged(why error) error {
	if advice := diskAdvice(why, n.home.DataDir()); advice != "" { // what is stored is good
		return fmt.Errorf("open the chain in %s: %w: %s", n.home.DataDir(), why, advice)
	}
	return fmt.Errorf("open the chain in %s: %w: what is stored is damaged or does not fit together; %s", n.home.DataDir(), why, n.joinAgain())
}

// checkChain refuses a genesis document that is not the one this chain began
// with, which CometBFT remembers and would use without a word.
func (n *Node) checkChain() error {
	began, err := cometjson.Marshal(n.chain.GenesisDoc())
	if err != nil {
		return fmt.Errorf("genesis document: %w", err)
	}
	given, err := cometjson.Marshal(n.genesis.Doc)
	if err != nil {
		return fmt.Errorf("genesis document: %w", err)
	}
	if string(began) != string(given) {
		return n.foreignGenesis(n.chain.GenesisDoc())
	}
	if _, err := os.Stat(n.home.GenesisHashFile()); errors.Is(err, fs.ErrNotExist) {
		if err := atomicfile.WriteFile(n.home.GenesisHashFile(), 0o644, fmt.Appendf(nil, "%x\n", n.genesis.Hash)); err != nil {
			return err
		}
	}
	if n.app.Network() == nil {
		return errors.New("the application knows no network after the chain was opened")
	}
	return nil
}

// foreignGenesis says that the chain began with another genesis document than the one in
// its place, and what to do.
func (n *Node) foreignGenesis(began *types.GenesisDoc) error {
	known := fmt.Sprintf("of the network %q", began.ChainID)
	if hash, err := os.ReadFile(n.home.GenesisHashFile()); err == nil { // earlier releases did not keep it
		known += fmt.Sprintf(" and has the hash %s", bytes.TrimSpace(hash))
	}
	return fmt.Errorf("genesis document %s: it is not the one that the chain in %s began with: that is %s, and this one is of the network %q "+
		"and has the hash %x; get that one from another member, look at it with `tally genesis verify`, and put it in place; "+
		"for another network make another --home", n.home.GenesisFile(), n.home.DataDir(), known, n.genesis.Doc.ChainID, n.genesis.Hash)
}

// openIndex opens the receipt index.
func (n *Node) openIndex() error {
	o := index.Options{
		Network: n.app.Network(), Genesis: n.genesis.Events, Logger: n.log.With("module", "index"),
		BufferBytes: n.config.State.BufferBytes, Failed: n.databaseFailed,
	}
	if n.env.BlockStore.Base() > 1 {
		o.Start = n.startIndex
	}
	x, err := index.Open(n.home.IndexDir(), o)
	if err != nil {
		return err
	}
	n.index, n.again = x, &rerun{Node: n, dir: filepath.Join(n.home.IndexDir(), "rerun")}
	n.follower.Store(x)
	n.openMonitor()
	n.registerMetrics()
	return nil
}

// openRPC makes the wallets' server, over everything below.
func (n *Node) openRPC() error {
	validator := n.env.PubKey.Address()
	founders, err := n.genesis.Founders()
	if err != nil {
		return err
	}
	n.backend = &backend.Backend{
		Net: n.app.Network(), Genesis: n.genesis.BlockResults(n.app.Network()), Params: n.genesis.Params, App: n.app, Store: n.store, Index: n.index,
		History: backend.History{Genesis: n.genesis.Text(), Founders: founders, Links: func(height int64) ([]*types.LightBlock, error) {
			return chainproof.Links(n.home.LinksDir()).Until(n.chainStores(), height)
		}},
		Blocks: n.env.BlockStore, States: n.env.StateStore, Failed: n.fail, Behind: n.CatchingUp, Explain: n.explain,
		Committed: n.lastBlock, Connected: n.peers,
		Version: n.options.Version, NodeID: string(n.key.ID()), Validator: validator,
	}
	n.rpc, err = rpc.NewServer(n.backend, jsonrpc.Options{
		Access:       n.reload.access,
		MaxBodyBytes: n.config.RPC.MaxBodyBytes, MaxBatch: n.config.RPC.MaxBatch,
		MaxWaiting: n.config.RPC.MaxWaiting, MaxConcurrent: n.config.RPC.MaxConcurrent,
		MaxConnections:   ratelimit.Connections(n.config.RPC.MaxConnections),
		MaxSubscriptions: n.config.RPC.MaxSubscriptions, MaxConnectionSubscriptions: n.config.RPC.MaxConnectionSubscriptions,
		WaitTimeout: n.config.RPC.WaitTimeout, ReadTimeout: n.config.RPC.ReadTimeout,
		Logger: n.log.With("module", "rpc"), Metrics: n.registry, Version: n.options.Version,
	})
	return err
}

// committed hears of every commit, within it, and must not block.
func (n *Node) committed(height ledger.Height) {
	n.lastCommit.Store(int64(time.Since(n.born)))
	n.settled.Store(uint64(height))
	if x := n.follower.Load(); x != nil {
		x.Notify()
	}
	if n.snapshots != nil { // there are none while stored blocks are run at the start
		n.snapshots.Committed(n.store.Time())
	}
	select {
	case n.signed <- height:
	default: // the watch is busy with an earlier one, which tells as much
	}
}

// lastBlock is when this node committed its last block; when it was made where it
// has committed none since.
func (n *Node) lastBlock() time.Time { return n.born.Add(time.Duration(n.lastCommit.Load())) }

// membersChanged hears of it when a block changed a member, and must not block.
func (n *Node) membersChanged() {
	select {
	case n.members <- struct{}{}:
	default: // the review is still to come
	}
}

// mayBeBehind reports whether the state may be older than the network's: the node
// is behind, or has no block yet.
func (n *Node) mayBeBehind() bool {
	return n.store.Height() == 0 || n.env != nil && n.CatchingUp()
}

// source is the chain as the receipt index reads it.
func (n *Node) source() *backend.Source {
	return &backend.Source{
		Executed: n.app.Executed, Blocks: n.env.BlockStore, Results: n.env.StateStore,
		Committed: func() ledger.Height { return ledger.Height(n.settled.Load()) }, Decode: n.app.Decode,
		Index: n.index, Again: n.again.block,
	}
}

// ID returns the node's ID: 40 hexadecimal digits.
func (n *Node) ID() string { return string(n.key.ID()) }

// Height returns the highest height that the node answers for: committed, and
// indexed.
func (n *Node) Height() ledger.Height { return n.index.Height() }

// CatchingUp reports whether the network may have blocks that this node has not.
func (n *Node) CatchingUp() bool { return n.syncStatus().state == behind }

// syncing reports whether CometBFT fetches blocks and takes no part in consensus yet.
// That ends once, and says nothing of what comes after.
func (n *Node) syncing() bool { return n.env.ConsensusReactor.WaitSync() }

// Network returns the identity of the node's network.
func (n *Node) Network() *ledger.Network { return n.app.Network() }

// Backend returns the node as its RPC sees it, for programs in the same process.
func (n *Node) Backend() rpc.Backend { return n.backend }

// ExplorerSource is the chain for an explorer in this process.
func (n *Node) ExplorerSource() explorer.Source {
	return backend.NewExplorerSource(n.backend, n.source(), n.genesis)
}
