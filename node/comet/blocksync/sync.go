package blocksync

import (
	"cmp"
	"crypto/sha256"
	"errors"
	"fmt"
	"runtime"
	"time"

	"github.com/cometbft/cometbft/p2p"
	bcproto "github.com/cometbft/cometbft/proto/tendermint/blocksync"
	cmtproto "github.com/cometbft/cometbft/proto/tendermint/types"
	sm "github.com/cometbft/cometbft/state"
	"github.com/cometbft/cometbft/types"
	"github.com/cosmos/gogoproto/proto"
)

const (
	// reviewInterval is how often the node decides whether to start consensus, and asks its peers for their heights. The
	// first interval gives peers time to connect.
	reviewInterval = time.Second
	// giveUpAfter is the least time without a block after which the node leaves the missing blocks to consensus, which is
	// slower. A node that is far behind waits for longer.
	giveUpAfter = 30 * time.Second
	// disputedTransferTime limits the extra wait for arriving data while a peer reports that there are no further blocks.
	disputedTransferTime = time.Minute
	// raiseLimitAfter is the time without a block after which the node accepts messages of any valid size. The block that
	// raises maxBlockBytes can be verified only with the next block, which may already be larger.
	raiseLimitAfter = 10 * time.Second
	// recentAge is the age of a block that is close enough to the end of the chain for consensus to catch up.
	recentAge = time.Minute
)

// run is the state of the goroutine that executes blocks.
type run struct {
	*Reactor
	state     sm.State
	started   time.Time
	requested time.Time // when the first block was requested
	executed  time.Time // when the latest block was executed; zero before the first
	invalid   error     // why this node cannot execute the next block, although it was committed; cleared at each review
}

// sync executes blocks until the node has caught up, and then starts consensus.
func (r *Reactor) sync() {
	defer func() { // CometBFT panics if a store fails
		reason := recover()
		if _, bug := reason.(runtime.Error); bug {
			panic(reason)
		} else if reason != nil {
			r.o.Fail(fmt.Errorf("block sync stopped: %v", reason))
		}
	}()
	r.o.Metrics.Syncing.Set(1)
	s := &run{Reactor: r, state: r.o.State, started: time.Now()}
	for reviews := time.Tick(reviewInterval); ; {
		select {
		case <-r.stop:
			return
		case <-reviews:
			if s.review(time.Now()) {
				r.o.Metrics.Syncing.Set(0)
				r.o.Done(s.state, !s.executed.IsZero())
				return
			}
		case <-r.wake:
		}
		s.step()
	}
}

// step sends requests, and executes the next block if it can be verified.
func (s *run) step() {
	s.mu.Lock()
	s.pool.schedule(time.Now(), func(p p2p.Peer, height int64) bool {
		s.requested = cmp.Or(s.requested, time.Now())
		return enqueue(p, func() proto.Message { return &bcproto.BlockRequest{Height: height} })
	})
	height := s.pool.next
	first, second := s.pool.blocks[height], s.pool.blocks[height+1]
	s.mu.Unlock()
	if first == nil || second == nil || s.invalid != nil {
		return
	}
	head, _ := second.Head() // it was decoded on arrival
	commit := head.LastCommit
	if err := s.state.Validators.VerifyCommit(s.state.ChainID, commit.BlockID, height, commit); err != nil {
		s.update(func() {
			s.pool.reject(second, height+1, fmt.Errorf("block %d has an invalid last commit: %w", height+1, err))
		})
		return
	}
	parts := types.NewPartSetFromData(first.Encoded, types.BlockPartSizeBytes)
	if !parts.HasHeader(commit.BlockID.PartSetHeader) {
		s.update(func() { s.pool.reject(first, height, fmt.Errorf("block %d differs from the committed block", height)) })
		return
	}
	if s.invalid = s.execute(first.Encoded, parts, commit); s.invalid != nil {
		if s.o.Explain != nil {
			s.invalid = cmp.Or(s.o.Explain(height, s.invalid.Error()), s.invalid)
		}
		s.Logger.Error("cannot execute a committed block", "height", height, "err", s.invalid)
		return
	}
	var suspects []*source
	s.update(func() { suspects = s.pool.advance(first.Size(), time.Now()) })
	for _, suspect := range suspects {
		if !isHonestCopy(suspect.rejected.sum, first.Encoded) {
			s.o.Blame(suspect.id, suspect.rejected.reason)
		}
	}
}

// isHonestCopy reports whether a checksum is that of a committed block, or of its canonical encoding, which earlier
// releases serve. Either is rejected if the committed block is faulty.
func isHonestCopy(sum [sha256.Size]byte, committed []byte) bool {
	var block cmtproto.Block
	_ = block.Unmarshal(committed) // it has been executed
	canonical, _ := block.Marshal()
	return sum == sha256.Sum256(committed) || sum == sha256.Sum256(canonical)
}

// execute stores and executes a committed block. It does not verify the block's last commit, because the chain cannot
// continue without the block.
func (s *run) execute(encoded []byte, parts *types.PartSet, commit *types.Commit) error {
	var message cmtproto.Block
	if err := message.Unmarshal(encoded); err != nil {
		return err
	}
	block, err := types.BlockFromProto(&message)
	if err != nil {
		return err
	}
	if !block.HashesTo(commit.BlockID.Hash) {
		return errors.New("the commit names another header")
	}
	if err := s.o.Executor.ValidateBlockSkipLastCommit(s.state, block); err != nil {
		return err
	}
	s.o.Blocks.SaveBlock(block, parts, commit) // after a crash, the stored block is replayed
	if s.state, err = s.o.Executor.ApplyVerifiedBlock(s.state, commit.BlockID, block); err != nil {
		panic(fmt.Sprintf("execute committed block %d: %v", block.Height, err))
	}
	s.executed = time.Now()
	m := s.o.Metrics
	m.NumTxs.Set(float64(len(block.Txs)))
	m.TotalTxs.Add(float64(len(block.Txs)))
	m.BlockSizeBytes.Set(float64(len(encoded)))
	m.LatestBlockHeight.Set(float64(block.Height))
	return nil
}

// review reports whether block sync ends. Otherwise it asks the peers for their heights.
func (s *run) review(now time.Time) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.invalid = nil // the cause may be this node's clock
	done := s.o.Ends(s.state, s.caughtUp(now), now.Sub(cmp.Or(s.executed, s.started)))
	for _, source := range s.pool.sources {
		switch {
		case done && source.rejected != nil && source.rejected.height >= s.pool.next:
			// The peer is not blamed, because every honest peer also serves a faulty block that was committed.
			s.o.Log.Warn("block sync ends at a block that it cannot verify; if no peer's block can be verified, see docs/OLDER-RELEASES.md#faulty-blocks",
				"peer", string(source.id), "reason", source.rejected.reason.Error())
		case !done && source.peer != nil:
			enqueue(source.peer, func() proto.Message { return &bcproto.StatusRequest{} })
		}
	}
	if done {
		s.pool.end()
	} else if since := cmp.Or(s.executed, s.requested); !since.IsZero() && now.Sub(since) > raiseLimitAfter {
		s.allow(s.o.BlockSizeCeiling)
	}
	return done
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
