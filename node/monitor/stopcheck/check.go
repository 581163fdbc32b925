// Package stopcheck tells an operator whether the chain would continue without their own validator.
//
// The answer is yes only if other validators with more than two thirds of the voting power have voted for one block, at
// a height that began after the request, and no change of powers is pending. The votes are those that consensus has
// verified. Prevotes count, because a commit closes as soon as it has enough precommits, usually including this node's.
//
// A node that is behind sees old heights begin, so the local height proves nothing. A block's time does: it is the
// median time of the precommits for the previous block, and the block's hash covers them. Votes for the block were
// therefore cast after that time.
//
// The check reserves nothing, so two operators who ask at the same time can both get a yes.
package stopcheck

import (
	"bytes"
	"context"
	"fmt"
	"strings"
	"time"

	cstypes "github.com/cometbft/cometbft/consensus/types"
	"github.com/cometbft/cometbft/types"

	"github.com/tallystick/tallystick/internal/awake"
	"github.com/tallystick/tallystick/node/monitor/syncstatus"
)

// Answer says whether the chain would continue without this node.
type Answer string

// The answers. Missing votes give Unknown, because they may only have arrived too late to be recorded.
const (
	Yes     Answer = "yes"
	No      Answer = "no"
	Unknown Answer = "unknown"
)

const (
	// clockMargin allows for differences between clocks that are too small to raise an alert.
	clockMargin  = 5 * time.Second
	pollInterval = 100 * time.Millisecond

	noNewBlock = "no block that began after the request has been committed; wait longer, and check the clocks with `tally doctor`"
)

// view is the state of a node at one moment.
type view struct {
	status      syncstatus.Status
	round       *cstypes.RoundState // its vote sets keep filling until the height ends
	changing    bool                // the validator sets of that height and the next differ
	clockBehind time.Duration       // by how much the local clock trails the peers' clocks
}

// source is the node that is checked.
type source interface {
	// view returns an error if waiting cannot lead to an answer.
	view() (view, error)
	// block returns a committed block's header and verified commit. Either is nil if it is not stored.
	block(height int64) (*types.BlockMeta, *types.Commit)
	name(validator types.Address) string
}

// check is one request.
type check struct {
	source
	own         types.Address
	requested   time.Time
	first       int64               // the local height at the request
	clockBehind time.Duration       // the most that any view has shown, and at least 0
	watched     *cstypes.RoundState // of the previous view
	reason      string              // why the answer is still unknown
}

// run returns the answer for the validator `own`, with a reason unless it is Yes. It returns Unknown when ctx ends.
func run(ctx context.Context, s source, own types.Address) (Answer, string) {
	c := &check{source: s, own: own, requested: time.Now(), reason: noNewBlock}
	for {
		v, err := s.view()
		if err != nil {
			return Unknown, err.Error()
		}
		if answer, reason := c.observe(v); answer != Unknown || !awake.Sleep(ctx, pollInterval) {
			return answer, reason
		}
	}
}

// observe returns the answer that follows from a view and those before it.
func (c *check) observe(v view) (Answer, string) {
	if c.watched == nil {
		c.watched, c.first = v.round, v.round.Height
	}
	previous, set := c.watched, v.round.Validators
	c.watched, c.clockBehind = v.round, max(c.clockBehind, v.clockBehind)
	switch _, own := set.GetByAddress(c.own); {
	case v.status.State == syncstatus.Behind:
		return Unknown, "this node may be behind: " + v.status.Reason
	case v.status.State == syncstatus.Stalled:
		return No, "the chain is already halted: " + v.status.Reason
	case v.changing || !bytes.Equal(previous.Validators.Hash(), set.Hash()):
		return Unknown, "the validators or their voting powers are changing"
	case own != nil && 3*own.VotingPower >= set.TotalVotingPower():
		return No, fmt.Sprintf("this validator has %d of %d voting power, and the chain halts without a third", own.VotingPower, set.TotalVotingPower())
	case previous.Height > c.first && previous.Height < v.round.Height:
		return c.count(previous)
	}
	return Unknown, c.reason
}

// count adds up the other validators' votes at a height that has ended.
func (c *check) count(round *cstypes.RoundState) (Answer, string) {
	meta, commit := c.block(round.Height)
	if meta == nil || commit == nil || !c.followsRequest(meta.Header.Time) {
		return Unknown, c.reason
	}
	var power int64
	var missing []string
	for i, v := range round.Validators.Validators {
		switch {
		case bytes.Equal(v.Address, c.own):
		case votedFor(commit, round.Votes, i):
			power += v.VotingPower
		default:
			missing = append(missing, c.name(v.Address))
		}
	}
	total := round.Validators.TotalVotingPower()
	if 3*power > 2*total {
		return Yes, ""
	}
	c.reason = fmt.Sprintf("the other validators' votes for block %d had %d of %d voting power, but more than two thirds are needed; votes were missing from %s",
		round.Height, power, total, strings.Join(missing, ", "))
	return Unknown, c.reason
}

// followsRequest reports whether a block's time is between the request and now. A time in the future is left over from
// wrong clocks, and proves nothing.
func (c *check) followsRequest(blockTime time.Time) bool {
	age := time.Since(blockTime) + c.clockBehind
	return age >= -clockMargin && age+clockMargin < time.Since(c.requested)
}

// votedFor reports whether the validator with an index has voted for a committed block. A nil vote does not count, because a
// validator that rejects every block still casts those.
func votedFor(commit *types.Commit, votes *cstypes.HeightVoteSet, index int) bool {
	if commit.Signatures[index].BlockIDFlag == types.BlockIDFlagCommit {
		return true
	}
	for _, set := range []*types.VoteSet{votes.Prevotes(commit.Round), votes.Precommits(commit.Round)} {
		if vote := set.GetByIndex(int32(index)); vote != nil && vote.BlockID.Equals(commit.BlockID) { // a nil set has no votes
			return true
		}
	}
	return false
}
