package amend

import (
	"fmt"
	"sync"

	cstypes "github.com/cometbft/cometbft/consensus/types"
	"github.com/cometbft/cometbft/p2p"
	cmtproto "github.com/cometbft/cometbft/proto/tendermint/types"
	"github.com/cometbft/cometbft/types"
)

// Consensus skips to a later round once it has that round's prevotes or precommits of more than two thirds. Package
// relay sends such votes to a lagging node, and this file makes sure that the node can use them.

// laterRounds lets consensus collect the votes of every round that an honest validator has reached. Consensus alone
// accepts only two later rounds from each peer, however often the node falls behind at one height.
type laterRounds struct {
	chainID    string
	votes      *cstypes.HeightVoteSet
	validators *types.ValidatorSet

	mu      sync.Mutex
	reached []int32 // the highest round of a verified vote, by validator index; guarded by mu
}

func newLaterRounds(chainID string, rs *cstypes.RoundState) *laterRounds {
	return &laterRounds{chainID: chainID, votes: rs.Votes, validators: rs.Validators.Copy(), reached: make([]int32, rs.Validators.Size())}
}

// ExpectVote must be called before a peer's vote is queued. The vote may be nil or invalid. ExpectVote is safe for
// concurrent use, and does not wait for the consensus mutex.
func (c *Consensus) ExpectVote(vote *cmtproto.Vote) {
	if later := c.later.Load(); later != nil {
		later.expect(vote)
	}
}

func (l *laterRounds) expect(message *cmtproto.Vote) {
	if message.GetHeight() != l.votes.Height() || l.votes.Prevotes(message.Round) != nil {
		return
	}
	vote, err := types.VoteFromProto(message)
	if err != nil || vote.ValidateBasic() != nil {
		return
	}
	_, author := l.validators.GetByIndex(vote.ValidatorIndex)
	if author != nil && vote.Verify(l.chainID, author.PubKey) == nil && l.thirdHasReached(vote) {
		trackRound(l.votes, vote.Round)
	}
}

// trackRound makes consensus collect the votes of a round. A vote from a new peer creates its round, even if the vote is
// then rejected.
func trackRound(votes *cstypes.HeightVoteSet, round int32) {
	_, _ = votes.AddVote(&types.Vote{Type: cmtproto.PrevoteType, Round: round}, p2p.ID(fmt.Sprint("round ", round)), false)
}

// thirdHasReached counts a verified vote, and reports whether more than a third of the voting power has voted in its
// round or a later one.
func (l *laterRounds) thirdHasReached(vote *types.Vote) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.reached[vote.ValidatorIndex] = max(l.reached[vote.ValidatorIndex], vote.Round)
	var power int64
	for i, round := range l.reached {
		if round >= vote.Round {
			power += l.validators.Validators[i].VotingPower
		}
	}
	return 3*power > l.validators.TotalVotingPower()
}

// setRound moves consensus to a round without starting that round.
func (c *Consensus) setRound(round int32) {
	c.round.Round = round
	c.round.Votes.SetRound(round + 1)
	c.rotateProposer()
}

// rotateProposer gives the current round the proposer that a node has if it has skipped no round. CometBFT rescales
// the proposers' priorities once per skip instead of once per round, so nodes could expect different proposers.
func (c *Consensus) rotateProposer() {
	if c.round.Round > 0 {
		c.round.Validators = validatorsOfRound(c.committedState().Validators, c.round.Round)
	}
}

// validatorsOfRound returns the validators of round 0 with the priorities of a later round.
func validatorsOfRound(first *types.ValidatorSet, round int32) *types.ValidatorSet {
	set := first.Copy()
	for range round {
		set.IncrementProposerPriority(1)
	}
	return set
}
