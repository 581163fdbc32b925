package signer

import (
	"bytes"

	cstypes "github.com/cometbft/cometbft/consensus/types"
	"github.com/cometbft/cometbft/p2p"
	cmtcons "github.com/cometbft/cometbft/proto/tendermint/consensus"
	"github.com/cometbft/cometbft/state"
	"github.com/cometbft/cometbft/types"
)

// ConsensusReactor is CometBFT's consensus reactor, or a wrapper of it.
type ConsensusReactor interface {
	p2p.Reactor
	SwitchToConsensus(s state.State, skipWAL bool)
}

// Reactor wraps CometBFT's consensus reactor. It delays consensus until peers have reported this
// validator's latest vote, and passes the validator's own votes from peers to the Signer.
type Reactor struct {
	ConsensusReactor
	signer *Signer
	peers  *Peers
	quit   <-chan struct{}
}

// NewReactor wraps r. Closing the `quit` channel ends the wait for peers. The caller must close that channel
// before the switch stops.
func NewReactor(r ConsensusReactor, s *Signer, p *Peers, quit <-chan struct{}) *Reactor {
	return &Reactor{r, s, p, quit}
}

// SwitchToConsensus is called when block sync ends. A sole validator usually skips block sync.
func (r *Reactor) SwitchToConsensus(s state.State, skipWAL bool) {
	_, own := s.Validators.GetByAddress(r.signer.address)
	commitsAlone := own == nil || own.VotingPower*3 > s.Validators.TotalVotingPower()*2
	if !r.peers.Wait(commitsAlone, r.quit) {
		return
	}
	r.signer.SeeChain()
	if connected, _ := r.peers.state(); connected > 0 && s.LastBlockHeight > 0 {
		r.signer.Listen(r.quit)
	}
	r.ConsensusReactor.SwitchToConsensus(s, skipWAL)
}

// Receive implements p2p.Reactor.
func (r *Reactor) Receive(e p2p.Envelope) {
	r.signer.SeeMessage(e)
	r.ConsensusReactor.Receive(e)
}

// SeeMessage calls See if a peer's consensus message is a vote with this validator's address.
func (s *Signer) SeeMessage(e p2p.Envelope) {
	if m, is := e.Message.(*cmtcons.Vote); is && m.Vote != nil && bytes.Equal(m.Vote.ValidatorAddress, s.address) {
		if vote, err := types.VoteFromProto(m.Vote); err == nil {
			s.See(vote)
		}
	}
}

// oldCommits is the number of recent commits that are searched for a validator's signature. If the
// validator has no vote in any of them, the network has been committing blocks without it.
const oldCommits = 1000

// Newest returns the latest of a validator's votes that this node has seen. It searches the current consensus
// height and the stored commits. It returns nil if there is none.
func Newest(rs *cstypes.RoundState, chain Chain, address types.Address) *types.Vote {
	if height := chain.Height(); height >= rs.Height { // during block sync, the round state is stale
		if vote := VoteIn(chain.LoadSeenCommit(height), address); vote != nil {
			return vote
		}
	}
	for round := rs.Round + 1; round >= 0; round-- {
		for _, votes := range []*types.VoteSet{rs.Votes.Precommits(round), rs.Votes.Prevotes(round)} {
			if vote := voteOf(votes, address); vote != nil {
				return vote
			}
		}
	}
	if vote := voteOf(rs.LastCommit, address); vote != nil {
		return vote
	}
	return newestIn(chain, address, 0)
}

// newestIn returns a validator's latest vote in the stored commits above a height, or nil.
func newestIn(chain Chain, address types.Address, above int64) *types.Vote {
	top := chain.Height()
	for height := top; height > max(top-oldCommits, above, 0); height-- {
		commit := chain.LoadBlockCommit(height) // the latest block has only a seen commit
		if height == top {
			commit = chain.LoadSeenCommit(height)
		}
		if vote := VoteIn(commit, address); vote != nil {
			return vote
		}
	}
	return nil
}

// voteOf returns a validator's vote in a set, or nil.
func voteOf(set *types.VoteSet, address types.Address) *types.Vote {
	for _, vote := range votesIn(set) {
		if bytes.Equal(vote.ValidatorAddress, address) {
			return vote
		}
	}
	return nil
}

// votesIn returns one vote of each validator in a set, which may be nil. Of two conflicting votes, it returns the one that
// belongs to the majority. It avoids VoteSet.List, which does not lock the set against concurrent additions.
func votesIn(set *types.VoteSet) (votes []*types.Vote) {
	for i := range set.Size() {
		if vote := set.GetByIndex(int32(i)); vote != nil {
			votes = append(votes, vote)
		}
	}
	return votes
}
