package comet

import (
	"slices"
	"time"

	"github.com/cometbft/cometbft/mempool"
	"github.com/cometbft/cometbft/p2p"
	sm "github.com/cometbft/cometbft/state"

	"github.com/tallystick/tallystick/app"
	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/node/comet/amend"
	"github.com/tallystick/tallystick/node/comet/blocksync"
	"github.com/tallystick/tallystick/node/comet/wal"
)

// installBlockSync replaces CometBFT's block sync reactor.
func (e *Engine) installBlockSync(pool mempool.Mempool, batch blocksync.Batch, fail func(error)) {
	o := blocksync.Options{
		Blocks: e.Chain.BlockStore, Executor: e.newExecutor(pool, e.screen.SyncPool()), State: e.Consensus.GetState(), HaveThird: e.haveThird,
		MaxBlockSize: e.screen.MaxBlockSize, BlockSizeCeiling: e.screen.BlockSize(ledger.BlockBytesCeiling),
		Blame: e.screen.Blame, Fail: fail, Metrics: e.metrics.blocks, Log: e.Log.Log, Needed: e.Syncing, Explain: e.genesis.explain,
		Consensus: newIngester(e, fail),
		Batch:     batch,
		Ends:      func(state sm.State, caughtUp bool, idle time.Duration) bool { return e.endsSync(state, caughtUp, idle) },
		Done: func(state sm.State, skipWAL bool) {
			if skipWAL { // blocks were synced, and CometBFT writes end-of-height markers only during consensus
				e.amended.SkipWAL()
				if err := wal.AppendEndHeight(e.Config.Consensus.WalFile(), state.LastBlockHeight); err != nil {
					e.Log.Log.Warn("cannot write the end-of-height marker to the consensus WAL; "+
						"a crash during the next block would prevent its votes from being replayed",
						"err", err)
				}
			}
			outermost, _ := e.Switch().Reactor(ConsensusReactor)
			e.guardReplay(func() { // Wait reports a panic
				outermost.(interface{ SwitchToConsensus(sm.State, bool) }).SwitchToConsensus(state, false) // the replay also restores the lock
			})
		},
	}
	e.fetcher = blocksync.New(o)
	e.fetcher.SetLogger(e.Log)
	e.SetReactor(BlockSyncReactor, e.fetcher)
}

// EndSyncWhen sets the rule that ends block sync. It must be called before Start.
func (e *Engine) EndSyncWhen(rule blocksync.EndRule) { e.endsSync = rule }

// RequireSync makes an engine that has not started begin with block sync, which CometBFT skips for a sole validator.
func (e *Engine) RequireSync() { amend.RequireSync(e.node.ConsensusReactor()) }

func (e *Engine) haveThird(nodes []p2p.ID) bool {
	voters, _ := e.app.Voters() // if the members cannot be read, block sync ends later
	var power, total uint64
	for _, m := range voters {
		total += m.Power
		if slices.ContainsFunc(nodes, func(node p2p.ID) bool { return listsNode(m, node) }) {
			power += m.Power
		}
	}
	return power > total/3
}

func listsNode(m app.Voter, node p2p.ID) bool {
	return slices.ContainsFunc(m.Nodes, func(id ledger.NodeID) bool { return id.String() == string(node) })
}

// limitSnapshotChannels bounds the memory of the reactor that serves snapshots. A running node receives only requests on
// its channels, because `tally join` has its own connections.
func (e *Engine) limitSnapshotChannels() {
	reactor, _ := e.Switch().Reactor(SnapshotReactor)
	e.SetReactor(SnapshotReactor, snapshotServer{reactor})
}

type snapshotServer struct{ p2p.Reactor }

// GetChannels implements p2p.Reactor. CometBFT waits while a queue is full.
func (s snapshotServer) GetChannels() []*p2p.ChannelDescriptor {
	channels := s.Reactor.GetChannels()
	for _, c := range channels {
		c.RecvMessageCapacity, c.SendQueueCapacity = 1<<10, 4
	}
	return channels
}
