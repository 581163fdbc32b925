package blocksync

import (
	"cmp"
	"crypto/sha256"
	"errors"
	"fmt"
	"time"

	"github.com/cometbft/cometbft/p2p"
	bcproto "github.com/cometbft/cometbft/proto/tendermint/blocksync"
	cmtproto "github.com/cometbft/cometbft/proto/tendermint/types"
	"github.com/cometbft/cometbft/types"
	"github.com/cosmos/gogoproto/proto"
)

// This file has the steps that each block passes, both in the first sync and while following.

// fetch sends requests, and returns the next two blocks. Each is nil until it has arrived.
func (s *run) fetch() (first, second *fetched) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.pool.schedule(time.Now(), func(p p2p.Peer, height int64) bool {
		s.requested = cmp.Or(s.requested, time.Now())
		return requestBlock(p, height)
	})
	return s.pool.blocks[s.pool.next], s.pool.blocks[s.pool.next+1]
}

func requestBlock(p p2p.Peer, height int64) bool {
	return enqueue(p, func() proto.Message { return &bcproto.BlockRequest{Height: height} })
}

// verify returns the parts and the commit of the first block. If either block is false, it rejects that block and returns nil.
func (s *run) verify(first, second *fetched) (*types.PartSet, *types.Commit) {
	head, _ := second.Head() // it was decoded on arrival
	commit := head.LastCommit
	if err := s.state.Validators.VerifyCommit(s.state.ChainID, commit.BlockID, first.height, commit); err != nil {
		s.rejectCommit(second, err)
		return nil, nil
	}
	parts := types.NewPartSetFromData(first.Encoded, types.BlockPartSizeBytes)
	if !parts.HasHeader(commit.BlockID.PartSetHeader) {
		s.reject(first, fmt.Errorf("block %d differs from the committed block", first.height))
		return nil, nil
	}
	return parts, commit
}

func (s *run) reject(b *fetched, reason error) { s.update(func() { s.pool.reject(b, reason) }) }

func (s *run) rejectCommit(b *fetched, reason error) {
	s.reject(b, fmt.Errorf("block %d has an invalid last commit: %w", b.height, reason))
}

// validate decodes a committed block, and checks it against this node's state. It does not verify the block's last commit,
// because the chain cannot continue without the block.
func (s *run) validate(encoded []byte, commit *types.Commit) (*types.Block, error) {
	var message cmtproto.Block
	if err := message.Unmarshal(encoded); err != nil {
		return nil, err
	}
	block, err := types.BlockFromProto(&message)
	if err != nil {
		return nil, err
	}
	if !block.HashesTo(commit.BlockID.Hash) {
		return nil, errors.New("the commit names another header")
	}
	return block, s.o.Executor.ValidateBlockSkipLastCommit(s.state, block)
}

// finish records that a block has been executed.
func (s *run) finish(b *fetched, block *types.Block) {
	s.executed = time.Now()
	m := s.o.Metrics
	m.NumTxs.Set(float64(len(block.Txs)))
	m.TotalTxs.Add(float64(len(block.Txs)))
	m.BlockSizeBytes.Set(float64(b.Size()))
	m.LatestBlockHeight.Set(float64(block.Height))
	var suspects []*rejection
	s.update(func() { suspects = s.pool.advance(b.Size(), s.executed) })
	for _, suspect := range suspects {
		s.settle(suspect, b.Encoded)
	}
}

// settle blames or clears the source of a rejected block, now that the committed block is known.
func (s *run) settle(r *rejection, committed []byte) {
	if !isHonestCopy(r.sum, committed) {
		s.o.Blame(r.from.id, r.reason)
		return
	}
	s.update(func() { r.from.rejected, r.from.penalty = nil, 0 })
}

// isHonestCopy reports whether a checksum is that of a committed block, or of its canonical encoding, which earlier
// releases serve. Either is rejected if the committed block is faulty.
func isHonestCopy(sum [sha256.Size]byte, committed []byte) bool {
	var block cmtproto.Block
	_ = block.Unmarshal(committed) // it has been executed
	canonical, _ := block.Marshal()
	return sum == sha256.Sum256(committed) || sum == sha256.Sum256(canonical)
}
