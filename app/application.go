package app

import (
	"fmt"
	"log/slog"
	"runtime"
	"sync"
	"sync/atomic"
	"time"

	abci "github.com/cometbft/cometbft/abci/types"
	"github.com/prometheus/client_golang/prometheus"

	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/ledger/store"
)

// Default limits for Options.
const (
	defaultCacheBytes   = 256 << 20
	defaultPendingTxs   = 50_000
	defaultPendingBytes = 256 << 20
)

// Options configures an Application. The zero value is valid.
type Options struct {
	// Logger receives messages for the operator. It defaults to slog.Default.
	Logger *slog.Logger
	// Metrics is the registry for the tallystick_app_* metrics. If it is nil, they are
	// not registered.
	Metrics prometheus.Registerer
	// Workers limits the goroutines that recover signers. Admission and block
	// processing can each use this many. It defaults to GOMAXPROCS.
	Workers int
	// SignerCacheBytes limits the estimated memory of the cache of decoded block
	// transactions and their signers. Pending transactions do not count towards it. It
	// defaults to 256 MiB.
	SignerCacheBytes int64
	// PendingTxs and PendingBytes limit the mempool by count and by memory, as measured
	// by the function PendingBytes. They default to 50,000 and 256 MiB.
	PendingTxs   int
	PendingBytes int64
	// AccountTxs and AccountBytes limit one sender's pending transactions. MemberTxs
	// and MemberBytes limit those of all accounts of one member. On a network with
	// members, the accounts without a sponsor share one member quota. By default, an
	// account may use an eighth of the pool and a member half, but at least 64
	// transactions and 4 MiB.
	AccountTxs   int
	AccountBytes int64
	MemberTxs    int
	MemberBytes  int64
	// Pace protects members that send few transactions while another member sends more than fit in a block. Pace
	// is the target latency for those low-volume members, as a percentage of the usual latency. This node shrinks
	// its proposals to meet the target. 0 disables pacing.
	Pace int
	// Linger is the maximum time that this node waits for transactions before it
	// proposes, so that the network produces fewer blocks. 0 disables waiting.
	Linger time.Duration
	// MaxBlockTimeAge limits how far the next block's time may lag real time. Beyond the limit,
	// this node proposes an empty block, so that block time catches up first. 0 disables the check.
	MaxBlockTimeAge time.Duration
	// MaxTxBytes limits the size of one transaction. It defaults to ledger.MaxTxBytes.
	MaxTxBytes int
	// SuccessorState returns the initial state of a successor network, which its genesis document does not contain.
	// It is needed only before block 1.
	SuccessorState func() (*ledger.GenesisState, error)
	// HoldHistory lets Admit reject payments to the IDs of ended holds. Optional.
	HoldHistory ledger.HoldHistory
	// Version is the software's version, for Info.
	Version string
	// The Committed callback runs after each commit is durable and visible to reads,
	// in order of height. It must not block: consensus waits for it.
	Committed func(ledger.Height)
	// MembersChanged is called after a commit that changed a member's record. It must
	// not block. Optional.
	MembersChanged func()
	// StateGrew is called after a commit with the block's time and its ledger.BlockResult.Growth, unless that is
	// empty. It must not block. Optional.
	StateGrew func(ledger.UnixTime, map[crypto.Address]int64)
	// Protocols lists the supported protocol versions. It defaults to ledger.Protocols.
	Protocols []uint64
	// SkipUpgrades lists the heights of upgrades that this node votes to skip. An upgrade is skipped once
	// validators with more than two thirds of the voting power vote to skip it.
	SkipUpgrades []ledger.Height
	// CatchingUp reports whether the node is fetching blocks with block sync instead of
	// taking part in consensus. If it is nil, the node is never catching up.
	CatchingUp func() bool
	// Decided, if set, reports whether the network is known to have committed a height. It must not block.
	Decided func(height int64) bool
	// Snapshots lists the snapshots available to peers, and SnapshotChunk returns one
	// chunk of a snapshot. If they are nil, no snapshots are served.
	Snapshots     func() []*abci.Snapshot
	SnapshotChunk func(height uint64, chunk uint32) []byte
	// Propose replaces PrepareProposal in tests that need a Byzantine proposer. The
	// request's Txs contains all pending transactions, and ProcessProposal accepts this
	// node's own blocks without validation. It is nil for an honest node.
	Propose func(*abci.RequestPrepareProposal) [][]byte
}

// Application is the ABCI application for one store. Create it with New.
type Application struct {
	abci.BaseApplication // handles vote extensions, which are disabled

	store        *store.Store
	options      Options
	log          *slog.Logger
	metrics      *metrics
	cache        *txCache
	pending      *pendingTable
	congestion   congestion
	pacer        *blockPacer
	lingerPolicy lingerPolicy
	timeGuard    timeGuard
	recent       recentTable
	recovery     chan struct{} // semaphore that limits signer recovery during admission

	latest atomic.Pointer[committed] // never nil
	signal atomic.Pointer[Signal]    // nil until SetSignal

	outdatedOnce  sync.Once
	missedUpgrade atomic.Pointer[OutdatedError] // set if the network applied an unsupported upgrade that this node is configured to skip
	releaseOnce   sync.Once
	released      chan struct{} // closed by Release

	failOnce sync.Once
	failed   chan struct{} // closed once failure is set
	failure  error         // what stopped the application; read after failed is closed

	mu       sync.Mutex
	genesis  *genesis   // the state from InitChain, until block 1 is committed; guarded by mu
	running  *execution // execution of the block that may be decided next; guarded by mu
	decided  *execution // the finalized execution, until Commit; guarded by mu
	proposer []byte     // this node's address, recorded only if Options.Propose is set; guarded by mu
	closed   bool       // guarded by mu
}

// committed is an immutable view of committed state, from which reads are served.
type committed struct {
	net        *ledger.Network // nil before genesis
	height     ledger.Height   // 0: the genesis state, not yet durable
	time       ledger.UnixTime // the block's time, or the genesis time at height 0
	root       [32]byte
	reader     ledger.Reader
	protocol   uint64          // the active protocol version; an upgrade may change it in the next block
	hasMembers bool            // the network has members
	weights    weights         // for weighing transactions in the next block
	maxBytes   uint64          // the next block's limit on transaction bytes
	upgrade    *ledger.Upgrade // the scheduled upgrade, or nil
}

// New creates an application for an open store. It reads the network's identity, if the
// store has one, and writes nothing. Close the application before the store.
func New(s *store.Store, o Options) (*Application, error) {
	o = o.withDefaults()
	a := &Application{
		store: s, options: o, log: o.Logger,
		cache: newTxCache(o.SignerCacheBytes), pacer: newBlockPacer(o.Pace),
		recovery: make(chan struct{}, o.Workers), failed: make(chan struct{}), released: make(chan struct{}),
	}
	a.pending = newPendingTable(o.limits(), a.pacer)
	a.pending.network = a.Network
	a.metrics = newMetrics(o.Metrics, a)
	c, err := a.load()
	if err != nil {
		return nil, fmt.Errorf("open application: %w", err)
	}
	a.latest.Store(c)
	a.pending.setState(c)
	if err := a.checkProtocol(); err != nil {
		err.Starting = true
		return nil, fmt.Errorf("open application: %w", err)
	}
	return a, nil
}

func (o Options) withDefaults() Options {
	if o.Logger == nil {
		o.Logger = slog.Default()
	}
	if o.Workers <= 0 {
		o.Workers = runtime.GOMAXPROCS(0)
	}
	if len(o.Protocols) == 0 {
		o.Protocols = ledger.Protocols()
	}
	if o.SignerCacheBytes <= 0 {
		o.SignerCacheBytes = defaultCacheBytes
	}
	if o.PendingTxs <= 0 {
		o.PendingTxs = defaultPendingTxs
	}
	if o.PendingBytes <= 0 {
		o.PendingBytes = defaultPendingBytes
	}
	if o.MaxTxBytes <= 0 {
		o.MaxTxBytes = ledger.MaxTxBytes
	}
	return o
}

// load reads the store's last commit.
func (a *Application) load() (*committed, error) {
	c := &committed{height: a.store.Height(), time: a.store.Time(), root: a.store.Root(), protocol: ledger.FirstProtocol}
	if c.height > 0 {
		view := a.store.Latest()
		net, err := ledger.ReadNetwork(view)
		if err != nil {
			return nil, err
		}
		if old := a.Network(); old != nil && old.ID == net.ID {
			net = old
		}
		if err := c.read(net, view); err != nil {
			return nil, err
		}
	}
	return c, nil
}

// read sets c's reader and loads the values that c caches.
func (c *committed) read(net *ledger.Network, r ledger.Reader) error {
	p, err := ledger.ReadParams(r)
	if err != nil {
		return fmt.Errorf("read params: %w", err)
	}
	c.net, c.reader = net, r
	c.weights, c.maxBytes = weightsOf(&p), p.MaxBlockBytes
	members, err := ledger.ReadMembers(r)
	if err != nil {
		return fmt.Errorf("read members: %w", err)
	}
	c.hasMembers = len(members) > 0
	if c.protocol, err = ledger.ReadProtocol(r); err != nil {
		return fmt.Errorf("read protocol version: %w", err)
	}
	next, scheduled, err := ledger.ReadUpgrade(r)
	if err != nil {
		return fmt.Errorf("read upgrade: %w", err)
	}
	if scheduled {
		c.upgrade = &next
	}
	return nil
}

// next returns the height of the block that follows c.
func (c *committed) next() int64 { return int64(c.height) + 1 }

// Network returns the network's identity, or nil before genesis.
func (a *Application) Network() *ledger.Network {
	if c := a.latest.Load(); c != nil {
		return c.net
	}
	return nil
}

// MaxBlockBytes returns the limit on the transaction bytes of the next block, or 0 before genesis.
func (a *Application) MaxBlockBytes() uint64 { return a.latest.Load().maxBytes }

// Decode decodes a transaction, valid or not, and recovers its signers. Calling RecoverSigners on the result
// reports any decoding or signature error, without repeating the work. The result may come from the cache of
// includable transactions. Decode must not be called before genesis. The result retains raw, may be shared and
// must not be modified.
func (a *Application) Decode(raw []byte) *ledger.Tx {
	tx, _, known := a.lookup(a.Network(), raw)
	if !known {
		a.recoverSigners(tx) // the result is not cached, because the transaction has not been validated
	}
	return tx
}

// Err returns the environment failure that stopped the application, or nil.
func (a *Application) Err() error {
	select {
	case <-a.failed:
		return a.failure
	default:
		return nil
	}
}

// Failed returns a channel that is closed once Err returns an error.
func (a *Application) Failed() <-chan struct{} { return a.failed }

// fail records the first failure, which stops the application, and returns err.
func (a *Application) fail(err error) error {
	a.failOnce.Do(func() {
		a.failure = err
		close(a.failed)
		a.log.Error("application stopped after a storage or system failure", "err", err)
	})
	return err
}

// enter starts a consensus method by locking mu. It returns an error if the application
// has failed or is closed. The caller must call leave even after an error.
func (a *Application) enter() error {
	a.mu.Lock()
	if err := a.Err(); err != nil {
		return fmt.Errorf("application stopped earlier: %w", err)
	}
	if a.closed {
		return errClosed
	}
	return nil
}

func (a *Application) leave() { a.mu.Unlock() }

// Close cancels any background execution and waits for it to finish. Afterwards, the
// consensus methods return an error and the store may be closed.
func (a *Application) Close() {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.closed = true
	a.drop()
}
