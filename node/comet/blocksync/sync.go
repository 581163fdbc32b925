package blocksync

import (
	"cmp"
	"fmt"
	"runtime"
	"time"

	sm "github.com/cometbft/cometbft/state"
)

const (
	// reviewInterval is how often the node decides whether to start consensus, and asks its peers for their heights. The
	// first interval gives peers time to connect.
	reviewInterval = time.Second
	// giveUpAfter is the least time without a block after which the node starts consensus without the missing blocks.
	// A node that is far behind waits for longer.
	giveUpAfter = 30 * time.Second
	// disputedTransferTime limits the extra wait for arriving data while a peer reports that there are no further blocks.
	disputedTransferTime = time.Minute
	// raiseLimitAfter is the time without a block after which the node accepts messages of any valid size. The block that
	// raises maxBlockBytes can be verified only with the next block, which may already be larger.
	raiseLimitAfter = 10 * time.Second
	// recentAge is the age of a block that is close enough to the end of the chain for consensus to catch up.
	recentAge = time.Minute
	// farBehind is the number of missing blocks above which the node executes them in batches. An ordinary restart lacks
	// fewer, so a crash during it leaves data that earlier releases can open.
	farBehind = 1000
)

// Batch lets consecutive blocks share their disk syncs. Only the first sync uses it, because a validator must not vote on the basis
// of blocks that a crash can lose.
type Batch interface {
	// Add includes the next block in a batch.
	Add() error
	// End makes all added blocks durable.
	End() error
}

// run is the state of the goroutine that executes blocks.
type run struct {
	*Reactor
	state     sm.State
	started   time.Time
	requested time.Time // when the first block was requested
	executed  time.Time // when the latest block was executed; zero before the first
	invalid   error     // why this node cannot execute the next block, although it was committed; cleared at each review
}

// sync runs the first sync if it is needed, and then follows the chain.
func (r *Reactor) sync(needed bool) {
	defer func() { // CometBFT panics if a store fails
		reason := recover()
		if _, bug := reason.(runtime.Error); bug {
			panic(reason)
		} else if reason != nil {
			r.o.Fail(fmt.Errorf("block sync stopped: %v", reason))
		}
	}()
	s := &run{Reactor: r, state: r.o.State, started: time.Now()}
	if !needed || s.catchUp() {
		s.follow()
	}
}

// catchUp executes blocks until the node has caught up, and then starts consensus. It returns false if the reactor stops first.
func (s *run) catchUp() bool {
	s.o.Metrics.Syncing.Set(1)
	for reviews := time.Tick(reviewInterval); ; {
		select {
		case <-s.stop:
			return false
		case <-reviews:
			// The review can change the signer's files, or start consensus. This also releases the blocks of a slow sync.
			mustWrite(s.o.Batch.End())
			if s.review(time.Now()) {
				s.o.Metrics.Syncing.Set(0)
				s.o.Done(s.state, !s.executed.IsZero())
				return true
			}
		case <-s.wake:
		}
		if first, second := s.fetch(); first != nil && second != nil && s.invalid == nil {
			s.execute(first, second)
		}
	}
}

// execute stores and executes the next block if it can be verified.
func (s *run) execute(first, second *fetched) {
	parts, commit := s.verify(first, second)
	if commit == nil {
		return
	}
	block, err := s.validate(first.Encoded, commit)
	if err != nil {
		if s.invalid = err; s.o.Explain != nil {
			s.invalid = cmp.Or(s.o.Explain(first.height, err.Error()), err)
		}
		s.Logger.Error("cannot execute a committed block", "height", first.height, "err", s.invalid)
		return
	}
	if s.isFarBehind() {
		mustWrite(s.o.Batch.Add())
	} else {
		mustWrite(s.o.Batch.End())
	}
	s.o.Blocks.SaveBlock(block, parts, commit) // after a crash, the stored block is replayed
	if s.state, err = s.o.Executor.ApplyVerifiedBlock(s.state, commit.BlockID, block); err != nil {
		panic(fmt.Sprintf("execute committed block %d: %v", block.Height, err))
	}
	s.finish(first, block)
	if s.state.Version.Consensus.App != block.Version.App { // an outdated release halts within the next block
		mustWrite(s.o.Batch.End())
	}
}

// isFarBehind takes any peer's word, because a batch is safe at any height.
func (s *run) isFarBehind() bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, source := range s.pool.sources {
		if source.height > s.pool.next+farBehind {
			return true
		}
	}
	return false
}

// mustWrite panics after a failed write, like CometBFT's stores. The sync method recovers, and stops the node.
func mustWrite(err error) {
	if err != nil {
		panic(err)
	}
}

// review reports whether block sync ends. Otherwise it asks the peers for their heights.
func (s *run) review(now time.Time) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.invalid = nil // the cause may be this node's clock
	if !s.o.Ends(s.state, s.caughtUp(now), now.Sub(cmp.Or(s.executed, s.started))) {
		s.requestStatus()
		if since := cmp.Or(s.executed, s.requested); !since.IsZero() && now.Sub(since) > raiseLimitAfter {
			s.allow(s.o.BlockSizeCeiling)
		}
		return false
	}
	for _, source := range s.pool.sources {
		if source.rejected != nil && source.rejected.height >= s.pool.next {
			// The peer is not blamed, because every honest peer also serves a faulty block that was committed.
			s.o.Log.Warn("block sync ends at a block that it cannot verify; if no peer's block can be verified, see docs/releases/faulty-blocks.md",
				"peer", string(source.id), "reason", source.rejected.reason.Error())
		}
	}
	return true
}

// caughtUp reports whether the node is better off in consensus. A peer can claim any height, and then supply no blocks, or
// only the new blocks that the network commits.
func (s *run) caughtUp(now time.Time) bool {
	connected, ahead, level := s.pool.survey()
	idle, age := now.Sub(s.pool.progressed), now.Sub(s.state.LastBlockTime)
	stalled := idle - s.pool.transferTime()
	if len(level) > 0 { // the network may be waiting for this node's vote
		stalled = max(stalled, idle-disputedTransferTime)
	}
	switch {
	case connected == 0:
		s.pool.progressed = now
		return false
	case ahead == 0:
		return true
	case len(level) > 0 && age < recentAge && s.state.LastBlockTime.After(s.started):
		return true
	case idle > s.pool.patience() && s.o.HaveThird(level):
		return true
	case !s.executed.IsZero():
		return stalled > max(giveUpAfter+s.pool.patience(), age/100)
	}
	return stalled > giveUpAfter
}
