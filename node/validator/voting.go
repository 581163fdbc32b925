package validator

import (
	"fmt"
	"sync"

	cmtproto "github.com/cometbft/cometbft/proto/tendermint/types"
	"github.com/cometbft/cometbft/types"
)

// voteLog wraps the key that consensus signs with, and records the outcome of its votes.
type voteLog struct {
	types.PrivValidator

	mu          sync.Mutex // guards the fields below
	first, last int64      // the heights of votes for a block since the start or the latest failure; 0 for none
	failure     error      // of the latest vote
}

// SignVote implements types.PrivValidator.
func (l *voteLog) SignVote(chainID string, vote *cmtproto.Vote) error {
	err := l.PrivValidator.SignVote(chainID, vote)
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.failure = err; err != nil {
		l.first, l.last = 0, 0
	} else if len(vote.BlockID.Hash) > 0 {
		if l.last = vote.Height; l.first == 0 {
			l.first = vote.Height
		}
	}
	return err
}

// problem explains why the votes do not show a working validator at a committed height, or returns "". A healthy
// validator misses some blocks, because the others do not wait for it.
func (l *voteLog) problem(height int64) string {
	l.mu.Lock()
	defer l.mu.Unlock()
	switch {
	case l.failure != nil:
		return "this validator's latest vote was not signed: " + l.failure.Error()
	case l.first == 0 || l.first > height:
		return "this validator has not voted for a committed block yet; on an idle network, that takes up to consensus.heartbeat_interval"
	case l.last <= height-recentCommits:
		return fmt.Sprintf("this validator has not voted for a block since height %d", l.last)
	}
	return ""
}

// NotVoting explains why the network cannot rely on this node's vote, or returns "". Unlike Paused, it requires proof:
// the absence of a known problem is not enough.
func (v *Validator) NotVoting() string {
	height := int64(v.o.Data.Ledger.Height())
	if !v.validates(height+1) || !v.validates(height+2) { // a change of the set is known two blocks ahead
		return "this node's consensus key is not in the validator set, or is about to leave it"
	}
	if reason := v.Paused(); reason != "" {
		return reason
	}
	return v.votes.problem(height)
}
