package signer

import (
	"context"
	"errors"
	"time"

	cmtproto "github.com/cometbft/cometbft/proto/tendermint/types"
	"github.com/cometbft/cometbft/types"

	"github.com/tallystick/tallystick/internal/awake"
	"github.com/tallystick/tallystick/node/internal/reactor"
)

// Consensus requests each vote once, but the network may be waiting for it. Only the latest vote matters: consensus passes
// a step without its own vote only if it has the votes of more than two thirds, which it also sends to its peers.

// retryInterval is the delay after a retry that has failed.
const retryInterval = 500 * time.Millisecond

// retryState is guarded by Signer.mu, except for the channel.
type retryState struct {
	vote    *cmtproto.Vote // the missing vote, or nil
	wake    chan struct{}  // capacity 1; signals that `vote` was set
	running bool           // the current request is a retry
	stopped bool           // the node may have closed its data
}

// note records the result of a request for a vote.
func (r *retryState) note(asked cmtproto.Vote, err error) {
	_, remote := errors.AsType[*remoteError](err)
	if errors.Is(err, ErrSecondBlock) {
		asked.BlockID = cmtproto.BlockID{}
	} else if !remote {
		if r.vote != nil && VoteHRS(r.vote).Compare(VoteHRS(&asked)) < 0 {
			r.vote = nil
		}
		return
	}
	asked.Timestamp = asked.Timestamp.Add(repeatOffset)
	r.vote = &asked
	reactor.TrySend(r.wake, struct{}{})
}

// Retry repeats each vote that the remote signer has failed to sign, and passes the signed vote to `cast`, until ctx ends.
func (s *Signer) Retry(ctx context.Context, cast func(*types.Vote)) {
	for {
		select {
		case <-ctx.Done():
			return
		case <-s.retry.wake:
		}
		if vote := s.signMissed(); vote != nil {
			cast(vote)
		} else if !awake.Sleep(ctx, retryInterval) {
			return
		}
	}
}

// StopRetries keeps Retry from using the node's data again. It does not wait for a pending request, which can take minutes
// with an external signer.
func (s *Signer) StopRetries() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.retry.stopped = true
}

// signMissed requests the missing vote again, and returns nil if there is none or signing fails. A vote for the latest block
// is no longer needed, but shows whether the signer has recovered while the chain is idle.
func (s *Signer) signMissed() *types.Vote {
	s.requesting.Lock()
	defer s.requesting.Unlock()
	s.mu.Lock()
	defer s.mu.Unlock()
	vote := s.retry.vote
	s.retry.vote = nil
	if vote == nil || s.retry.stopped || s.superseded(vote) {
		return nil
	}
	s.retry.running = true
	defer func() { s.retry.running = false }()
	if s.castVote(s.ChainID, vote) != nil {
		return nil
	}
	late, _ := types.VoteFromProto(vote) // the vote has passed checkEncodable
	return late
}

// superseded reports whether the chain has a later block than a vote's, or the lock record has a later request. The caller
// must hold mu.
func (s *Signer) superseded(vote *cmtproto.Vote) bool {
	return vote.Height < s.chain.Height() || VoteHRS(vote).Compare(s.lock.Request.HRS) < 0
}
