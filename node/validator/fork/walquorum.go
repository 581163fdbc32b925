package fork

import (
	"slices"

	"github.com/cometbft/cometbft/p2p"
	cmtcons "github.com/cometbft/cometbft/proto/tendermint/consensus"
	cmtproto "github.com/cometbft/cometbft/proto/tendermint/types"
	"github.com/cometbft/cometbft/types"
)

// maxBallotsPerValidator limits the ballots that one validator's votes add to a search, because a faulty validator can
// sign any number. Its further votes still count in the ballots that others add, so a quorum is missed only if all its
// members exceed the limit. An honest validator adds at most two ballots per round.
const maxBallotsPerValidator = 1024

// ballot is what the votes of a quorum have in common.
type ballot struct {
	round           int32
	kind            cmtproto.SignedMsgType
	hash, partsHash string
	parts           uint32
}

func ballotOf(v *types.Vote) ballot {
	parts := v.BlockID.PartSetHeader
	return ballot{v.Round, v.Type, string(v.BlockID.Hash), string(parts.Hash), parts.Total}
}

// ballotCount is the validators whose votes in a ballot are verified.
type ballotCount struct {
	voters []int32
	power  int64
}

// quorumSearch finds quorums among peers' votes at the height after the parent commit. It reads the files several
// times, so that it keeps nothing in memory that a peer could forge.
type quorumSearch struct {
	files      walFiles
	chainID    string
	parent     *types.Commit
	validators *types.ValidatorSet
}

// foreignBlocks returns the foreign blocks that have a quorum.
func (s quorumSearch) foreignBlocks() (blocks []foreignBlock, err error) {
	quorums, err := s.quorums()
	if err != nil || len(quorums) == 0 {
		return nil, err
	}
	err = s.files.each(func(m *cmtcons.WALMessage) {
		if header, ok := foreignHeader(m, s.parent); ok {
			if quorum, ok := quorums[string(header.Hash())]; ok {
				blocks = append(blocks, foreignBlock{header, quorum})
				delete(quorums, quorum.hash)
			}
		}
	})
	return blocks, err
}

// quorums returns one ballot with a quorum for each block that has any, by block hash.
func (s quorumSearch) quorums() (map[string]ballot, error) {
	counts, added := map[ballot]*ballotCount{}, map[int32]int{}
	err := s.eachVote(func(vote *types.Vote, _ p2p.ID) {
		if b := ballotOf(vote); counts[b] == nil && added[vote.ValidatorIndex] < maxBallotsPerValidator {
			if count := new(ballotCount); s.add(count, vote) {
				counts[b] = count
				added[vote.ValidatorIndex]++
			}
		}
	})
	if err != nil {
		return nil, err
	}
	quorums := map[string]ballot{}
	err = s.eachVote(func(vote *types.Vote, _ p2p.ID) {
		b := ballotOf(vote)
		if _, found := quorums[b.hash]; !found && counts[b] != nil {
			if s.add(counts[b], vote); s.isQuorum(counts[b]) {
				quorums[b.hash] = b
			}
		}
	})
	return quorums, err
}

// votes returns the votes that form a ballot's quorum, and the peer that sent the last of them.
func (s quorumSearch) votes(b ballot) (last p2p.ID, votes []*types.Vote, err error) {
	var count ballotCount
	err = s.eachVote(func(vote *types.Vote, peer p2p.ID) {
		if ballotOf(vote) == b && !s.isQuorum(&count) && s.add(&count, vote) {
			last, votes = peer, append(votes, vote)
		}
	})
	return last, votes, err
}

func (s quorumSearch) eachVote(visit func(*types.Vote, p2p.ID)) error {
	return s.files.each(func(m *cmtcons.WALMessage) {
		if vote, peer := peerVote(m, s.parent.Height+1); vote != nil {
			visit(vote, peer)
		}
	})
}

// add counts a vote, and returns false if it is invalid or repeated.
func (s quorumSearch) add(count *ballotCount, vote *types.Vote) bool {
	_, validator := s.validators.GetByIndex(vote.ValidatorIndex)
	if validator == nil || slices.Contains(count.voters, vote.ValidatorIndex) || vote.Verify(s.chainID, validator.PubKey) != nil {
		return false
	}
	count.voters, count.power = append(count.voters, vote.ValidatorIndex), count.power+validator.VotingPower
	return true
}

func (s quorumSearch) isQuorum(count *ballotCount) bool {
	return count.power > s.validators.TotalVotingPower()*2/3
}
