package fork

import (
	"log/slog"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/cometbft/cometbft/p2p"
	"github.com/cometbft/cometbft/types"
	"github.com/prometheus/client_golang/prometheus"

	"github.com/tallystick/tallystick/node/comet/screen"
)

const (
	// refuseFor is how long a diverged peer cannot reconnect. Afterwards, its history is compared again,
	// because the operator may have repaired the peer.
	refuseFor = 10 * time.Second
	// reportFor is how long a diverged peer is counted in the diverged_peers metric if it does not reconnect.
	reportFor = 5 * time.Minute
	// matchedFor is how long Matched relies on a comparison. A peer that was behind may fetch another history meanwhile.
	matchedFor = 5 * time.Minute
	// runbook is the reference that is appended to messages about forks.
	runbook = "see docs/recover/forks.md"
	// lossRunbook is the reference for messages about lost blocks.
	lossRunbook = "see docs/RECOVERY.md"
)

// Blocks is the part of CometBFT's block store that this package reads.
type Blocks interface {
	Height() int64
	LoadBlock(height int64) *types.Block
	LoadBlockMeta(height int64) *types.BlockMeta
	LoadBlockCommit(height int64) *types.Commit
	LoadSeenCommit(height int64) *types.Commit
}

// Options describe the node to a Guard. All but Floor and Peers are required.
type Options struct {
	ChainID string
	Blocks  Blocks
	// Validators returns the validator set that signs a height.
	Validators func(height int64) (*types.ValidatorSet, error)
	// ConflictsDir is where evidence is stored.
	ConflictsDir string
	// LockFile is the validator's lock record, which has copies of some votes in the WAL.
	LockFile string
	// Floor covers the blocks that this node is known to have lost.
	Floor Floor
	// Peers is optional, and returns the IDs of the configured peers.
	Peers func() []string
	// Owner names the member that operates a node, for the log.
	Owner func(nodeID string) string
	Log   *slog.Logger
}

// Guard is the reactor that compares histories with peers. Reactors that must not see
// another history are wrapped with Gate. Its methods may be called from any goroutine.
type Guard struct {
	p2p.BaseReactor
	options Options

	stores  sync.RWMutex // read-locked while the node's databases are in use
	stopped bool         // the databases may be closed; guarded by stores

	mu       sync.Mutex
	diverged map[p2p.ID]divergence // guarded by mu, which also serializes SaveConflict
	matched  map[p2p.ID]time.Time  // guarded by mu; see Matched
}

// divergence is the latest comparison in which a peer's history differed from this node's.
type divergence struct {
	at     time.Time
	signed bool // a valid commit for the other history was seen
	search search
}

// New returns a Guard, and logs any evidence that is already stored.
func New(o Options) *Guard {
	g := &Guard{options: o, diverged: map[p2p.ID]divergence{}, matched: map[p2p.ID]time.Time{}}
	g.BaseReactor = *p2p.NewBaseReactor("History", g)
	setAsideFalseConflicts(o.ConflictsDir, o.Log)
	if g.hasEvidence() {
		o.Log.Error("evidence of a conflicting history is stored; "+runbook, "evidence", o.ConflictsDir)
	}
	return g
}

// Floor returns Options.Floor.
func (g *Guard) Floor() Floor { return g.options.Floor }

// Register adds the guard's metrics to r.
func (g *Guard) Register(r prometheus.Registerer) {
	gauge := func(name, help string, value func() float64) {
		r.MustRegister(prometheus.NewGaugeFunc(prometheus.GaugeOpts{Namespace: "tallystick", Name: name, Help: help}, value))
	}
	gauge("diverged_peers", "Peers that had a different history when last compared, within the last five minutes.", func() float64 {
		return float64(g.DivergedPeers())
	})
	gauge("conflicting_history", "1 while evidence of a validly signed conflicting history is stored.", func() float64 {
		if g.hasEvidence() {
			return 1
		}
		return 0
	})
}

// DivergedPeers counts the peers that had a different history when last compared, within reportFor.
func (g *Guard) DivergedPeers() int {
	g.mu.Lock()
	defer g.mu.Unlock()
	maps.DeleteFunc(g.diverged, func(_ p2p.ID, d divergence) bool { return time.Since(d.at) > reportFor })
	return len(g.diverged)
}

// hasEvidence reports whether evidence of a conflict is stored. It also returns true if the directory or a file is
// unreadable, because it may contain evidence.
func (g *Guard) hasEvidence() bool {
	conflicts, err := ReadConflicts(g.options.ConflictsDir)
	return len(conflicts) > 0 || err != nil
}

// Refuses reports whether a node may not reconnect yet, because its history was recently found to differ.
func (g *Guard) Refuses(nodeID string) bool {
	g.mu.Lock()
	defer g.mu.Unlock()
	d, found := g.diverged[p2p.ID(nodeID)]
	return found && time.Since(d.at) < refuseFor
}

// GetChannels implements p2p.Reactor.
func (*Guard) GetChannels() []*p2p.ChannelDescriptor {
	return []*p2p.ChannelDescriptor{{
		ID: Channel, Priority: 10, SendQueueCapacity: 4, RecvMessageCapacity: maxMessageBytes, MessageType: &message{},
	}}
}

// OnStop implements service.Service. The databases may be closed once it returns.
func (g *Guard) OnStop() {
	g.stores.Lock()
	defer g.stores.Unlock()
	g.stopped = true
}

// InitPeer implements p2p.Reactor.
func (g *Guard) InitPeer(p p2p.Peer) p2p.Peer {
	p.Set(connectionKey, &connection{guard: g, peer: p})
	return p
}

// AddPeer implements p2p.Reactor.
func (*Guard) AddPeer(p p2p.Peer) { connectionOf(p).start() }

// Receive implements p2p.Reactor.
func (g *Guard) Receive(e p2p.Envelope) {
	m, ours := e.Message.(*message)
	switch {
	case ours && m.kind == kindRequest:
		latest := g.options.Blocks.Height()
		response := &message{kind: kindResponse, height: latest, commit: g.commit(min(latest, m.height))}
		e.Src.TrySend(p2p.Envelope{ChannelID: Channel, Message: response})
	case ours && m.kind == kindResponse:
		connectionOf(e.Src).receiveResponse(m)
	}
}

// commit returns the local commit for a height, or nil if the node does not have it.
func (g *Guard) commit(height int64) *types.Commit {
	g.stores.RLock()
	defer g.stores.RUnlock()
	if g.stopped {
		return nil
	}
	return loadCommit(g.options.Blocks, height)
}

// loadCommit prefers the seen commit, which this node has verified. A node has one for each stored block.
func loadCommit(blocks Blocks, height int64) *types.Commit {
	if height < 1 {
		return nil
	}
	if commit := blocks.LoadSeenCommit(height); commit != nil {
		return commit
	}
	// If a pruned node's first block is N, the node can serve a peer at height N-1, so it must be able to
	// compare histories at N-1 too. The only remaining commit for N-1 may be inside block N.
	if child := blocks.LoadBlock(height + 1); child != nil {
		return parentCommit(child.Header, child.LastCommit)
	}
	if commit, child := blocks.LoadBlockCommit(height), blocks.LoadBlockMeta(height+1); commit != nil && child != nil {
		return parentCommit(child.Header, commit)
	}
	return nil
}

// parentCommit returns a block's last commit with the height and the block ID from the block's header. No hash
// covers those fields of the commit, so a faulty proposer can misstate them.
func parentCommit(child types.Header, last *types.Commit) *types.Commit {
	return &types.Commit{Height: child.Height - 1, Round: last.Round, BlockID: child.LastBlockID, Signatures: last.Signatures}
}

// verify reports whether more than two thirds of the local validator set signed a commit.
func (g *Guard) verify(commit *types.Commit) bool {
	g.stores.RLock()
	defer g.stores.RUnlock()
	if g.stopped || commit == nil {
		return false
	}
	validators, err := g.options.Validators(commit.Height)
	return err == nil && screen.VerifyForeignCommit(g.options.ChainID, validators, commit) == nil
}

// report counts and logs a diverged peer, and stores the conflict if it is validly signed.
func (g *Guard) report(c Conflict) {
	signed := g.verify(c.PeerCommit)
	log := g.options.Log.With("nodeId", c.Peer, "member", g.options.Owner(string(c.Peer)),
		"height", c.Height, "localHash", c.LocalHash.String(), "peerHash", c.PeerHash.String())
	g.mu.Lock()
	defer g.mu.Unlock()
	before := g.diverged[c.Peer]
	narrowed := search{before.search.same, min(before.search.differs, c.Height)}
	if before.search.done() {
		narrowed = search{differs: c.Height}
	}
	g.diverged[c.Peer] = divergence{at: time.Now(), signed: signed || before.signed, search: narrowed}
	if time.Since(before.at) > reportFor {
		log.Warn("disconnecting a peer that has a different history; " + runbook)
	}
	if !signed {
		return
	}
	if err := SaveConflict(g.options.ConflictsDir, c); err != nil {
		log.Error("cannot store evidence of a conflicting history", "err", err)
	}
	if !before.signed {
		log.Error("the validators have signed two conflicting histories; "+runbook, "evidence", g.options.ConflictsDir)
	}
}

// forget stops counting a peer whose history no longer differs. `matched` means that the comparison covered its last block.
func (g *Guard) forget(id p2p.ID, matched bool) {
	g.mu.Lock()
	defer g.mu.Unlock()
	delete(g.diverged, id)
	if matched && g.options.Peers != nil && slices.Contains(g.options.Peers(), string(id)) {
		g.matched[id] = time.Now()
	}
}

// Matched reports whether a recent comparison has shown that this node has all the blocks of a configured peer.
func (g *Guard) Matched(nodeID string) bool {
	g.mu.Lock()
	defer g.mu.Unlock()
	return time.Since(g.matched[p2p.ID(nodeID)]) < matchedFor
}
