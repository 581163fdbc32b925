package blocksync

import (
	"errors"
	"fmt"
	"time"

	"github.com/cometbft/cometbft/p2p"
	bcproto "github.com/cometbft/cometbft/proto/tendermint/blocksync"
	sm "github.com/cometbft/cometbft/state"
	"github.com/cometbft/cometbft/types"
	"github.com/cosmos/gogoproto/proto"

	"github.com/tallystick/tallystick/node/comet/screen"
)

// Consensus needs several round trips for each block that it has missed. After the first sync, the reactor therefore
// follows the chain: whenever a peer is two blocks ahead, it fetches blocks as before, and passes them to consensus.
// Consensus keeps running, and commits a block itself if it is quicker.

// Consensus is the consensus of a node that has finished its first sync.
type Consensus interface {
	// State returns the state after the latest block. It waits while a block is being executed.
	State() sm.State
	// Outdated reports whether the next block may need a later release.
	Outdated() bool
	// Ingest commits the valid block that follows a state, unless consensus has committed it meanwhile. Any error other than
	// ErrNoConsensus means that the commit is unusable.
	Ingest(sm.State, *types.Block, *types.PartSet, *types.Commit) error
	// Invalid stops the node, because the network has committed a block that this node considers invalid.
	Invalid(height int64, reason error)
}

// ErrNoConsensus means that consensus has ended.
var ErrNoConsensus = errors.New("consensus is not running")

// Announced records the latest block that a peer has announced in consensus. The first sync ignores announcements, because
// on a busy chain it would never catch up with them.
func (r *Reactor) Announced(peer p2p.Peer, height int64) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if s := r.pool.sources[peer.ID()]; r.pool.following && s != nil && height > s.height {
		if r.pool.claim(peer, s.base, height, time.Now()); height > r.o.Blocks.Height()+1 {
			r.notify()
		}
	}
}

// ProvenHeight returns the greatest height for which a connected peer has sent a valid commit while this node was behind.
func (r *Reactor) ProvenHeight() int64 {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.pool.proven()
}

// follow fetches blocks for running consensus, until the reactor stops or consensus ends. It never raises the message
// limit to its ceiling, because one peer's false height would be enough for that.
func (s *run) follow() {
	s.update(func() {
		s.pool.following = true
		s.requestStatus()
	})
	defer s.update(s.pool.end)
	for reviews := time.Tick(reviewInterval); ; {
		select {
		case <-s.stop:
			return
		case <-reviews:
			s.moveOn()
			s.reviewSources(time.Now())
		case <-s.wake:
			s.moveOn()
		}
		first, second := s.fetch()
		s.prove()
		if first != nil && second != nil && !s.ingest(first, second) {
			return
		}
	}
}

// moveOn moves the pool past the committed blocks, and compares them with the copies that it has rejected. The first block
// is left to consensus: while CometBFT ingests it, it announces a last commit, for which peers would disconnect the node.
func (s *run) moveOn() {
	committed := s.o.Blocks.Height()
	var latest *types.BlockMeta
	if committed >= s.pool.next { // only this goroutine changes that field
		latest = s.o.Blocks.LoadBlockMeta(committed)
	}
	s.mu.Lock()
	if latest != nil {
		s.pool.expected, s.pool.lastSize = int64(latest.BlockSize), int64(latest.BlockSize)
	}
	suspects := s.pool.moveTo(max(committed, s.state.InitialHeight)+1, time.Now())
	s.mu.Unlock()
	for _, suspect := range suspects {
		if block, stored := s.block(suspect.height).(*Block); stored {
			s.settle(suspect, block.Encoded)
		}
	}
}

func (s *run) reviewSources(now time.Time) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.pool.rehabilitate(now)
	s.pool.probe(now, requestBlock)
}

// requestStatus asks the sources for their ranges of blocks. The caller must hold mu.
func (s *run) requestStatus() {
	s.pool.askStatus(func(p p2p.Peer) bool {
		return enqueue(p, func() proto.Message { return &bcproto.StatusRequest{} })
	})
}

// prove verifies the commits of later blocks against the current validators. A failure is no fault, because the validators
// may have changed.
func (s *run) prove() {
	s.mu.Lock()
	commits := s.pool.takeCommits()
	s.mu.Unlock()
	if len(commits) == 0 {
		return
	}
	state := s.o.Consensus.State()
	for source, commit := range commits {
		if screen.VerifyForeignCommit(state.ChainID, state.Validators, commit) == nil {
			s.update(func() { source.proven = commit.Height })
		}
	}
}

// ingest passes the next block to consensus if it can be verified. It returns false if no later block can be committed.
func (s *run) ingest(first, second *fetched) bool {
	if s.state = s.o.Consensus.State(); s.state.LastBlockHeight+1 != first.height {
		if s.state.LastBlockHeight >= first.height { // consensus was quicker
			s.notify()
		}
		return true
	}
	if s.o.Consensus.Outdated() { // a halt within Ingest would leave an inconsistent round state, which the node keeps gossiping
		return true
	}
	parts, commit := s.verify(first, second)
	if commit == nil {
		return true
	}
	if head, _ := first.Head(); !head.Header.LastBlockID.Equals(s.state.LastBlockID) {
		// The comparison of histories disconnects the peer, and stores the evidence.
		s.reject(first, fmt.Errorf("block %d belongs to another history", first.height))
		return true
	}
	block, err := s.validate(first.Encoded, commit)
	if err != nil {
		s.o.Consensus.Invalid(first.height, err)
		return false
	}
	switch err := s.o.Consensus.Ingest(s.state, block, parts, commit); {
	case errors.Is(err, ErrNoConsensus):
		return false
	case err != nil:
		s.rejectCommit(second, err)
	default:
		s.finish(first, block)
	}
	return true
}
