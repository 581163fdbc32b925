package chainproof

import (
	"bytes"
	"errors"
	"fmt"
	"io/fs"
	"slices"

	"github.com/cometbft/cometbft/types"

	"github.com/tallystick/tallystick/node/comet/chaindb"
)

// Shorten takes the signed blocks from Links.Until, and keeps only the blocks that a verifier needs to get from the
// genesis validators to the last block. If validators with more than two thirds of an earlier set's power signed a
// later block, Shorten skips the set changes in between. It also removes unnecessary votes. The result excludes the
// last block.
func Shorten(founders *types.ValidatorSet, signed []*types.LightBlock) (links []*types.LightBlock) {
	at := trust(founders, founders.Hash())
	for next := 0; ; next++ {
		far := next
		for i := next; i < len(signed) && at.mayLeadTo(signed[i]); i++ {
			if at.leadsTo(signed[i].ValidatorsHash, signed[i].ValidatorSet, signed[i].Commit) {
				far = i
			}
		}
		if next = far; next+1 >= len(signed) {
			return links
		}
		links = append(links, at.withNeededVotes(signed[next]))
		at = trust(signed[next].ValidatorSet, signed[next].NextValidatorsHash)
	}
}

// trustedSet is the latest validator set that the verifier trusts.
type trustedSet struct {
	powers map[string]int64 // voting power by address
	total  int64
	next   []byte // the hash of the next validator set
}

func trust(set *types.ValidatorSet, next []byte) trustedSet {
	p := trustedSet{powers: map[string]int64{}, next: next}
	for _, v := range set.Validators {
		p.powers[string(v.Address)] = v.VotingPower
		p.total += v.VotingPower
	}
	return p
}

// leadsTo reports whether a commit by the given validator set is enough to trust the committed block.
func (p *trustedSet) leadsTo(hash []byte, set *types.ValidatorSet, commit *types.Commit) bool {
	if bytes.Equal(hash, p.next) {
		return true
	}
	var signed int64
	for i, s := range commit.Signatures {
		if s.BlockIDFlag == types.BlockIDFlagCommit {
			signed += p.powers[string(set.Validators[i].Address)]
		}
	}
	return signed > p.total*2/3
}

// mayLeadTo reports whether a block could be trusted if all its validators had signed it.
func (p *trustedSet) mayLeadTo(block *types.LightBlock) bool {
	var power int64
	for _, v := range block.ValidatorSet.Validators {
		power += p.powers[string(v.Address)]
	}
	return power > p.total*2/3 || bytes.Equal(block.ValidatorsHash, p.next)
}

// withNeededVotes removes votes, lowest power first, as long as the remaining ones satisfy leadsTo and
// have more than two thirds of the power of the block's own validator set.
func (p *trustedSet) withNeededVotes(block *types.LightBlock) *types.LightBlock {
	own := trust(block.ValidatorSet, nil)
	votes := block.Commit
	commit := &types.Commit{Height: votes.Height, Round: votes.Round, BlockID: votes.BlockID, Signatures: slices.Clone(votes.Signatures)}
	for i, vote := range slices.Backward(votes.Signatures) { // validators are sorted by descending power
		commit.Signatures[i] = types.NewCommitSigAbsent()
		if vote.BlockIDFlag == types.BlockIDFlagCommit &&
			!(own.leadsTo(block.ValidatorsHash, block.ValidatorSet, commit) && p.leadsTo(block.ValidatorsHash, block.ValidatorSet, commit)) {
			commit.Signatures[i] = vote
		}
	}
	return &types.LightBlock{SignedHeader: &types.SignedHeader{Header: block.Header, Commit: commit}, ValidatorSet: block.ValidatorSet}
}

// maxSearchBlocks limits the search in keepFullest.
const maxSearchBlocks = 1000

// keepFullest finds the block with the most votes among the earlier blocks signed by the link's validator set, and
// stores that block next to the link. Most commits lack some votes, because two thirds suffice. A commit with more
// votes lets Shorten skip more validator set changes.
func (l Links) keepFullest(c Chain, link *types.LightBlock) error {
	count := func(commit *types.Commit) (votes int) {
		for _, s := range commit.Signatures {
			if s.BlockIDFlag == types.BlockIDFlagCommit {
				votes++
			}
		}
		return votes
	}
	fullest, maxVotes := link, count(link.Commit)
	for h := link.Height - 1; h >= max(c.Base(), link.Height-maxSearchBlocks) && maxVotes < len(link.ValidatorSet.Validators); h-- {
		header := chaindb.LoadSignedHeader(c, h)
		if header == nil || !bytes.Equal(header.ValidatorsHash, link.ValidatorsHash) {
			break
		}
		if votes := count(header.Commit); votes > maxVotes {
			fullest, maxVotes = &types.LightBlock{SignedHeader: header, ValidatorSet: link.ValidatorSet}, votes
		}
	}
	if fullest == link {
		return nil
	}
	correct(c, fullest.SignedHeader, fullest.ValidatorSet)
	return l.write(l.fullestFile(link.Height), fullest)
}

// fullestFile returns the file that keepFullest writes for a link. Links.heights ignores that file.
func (l Links) fullestFile(height int64) string { return l.file(height) + ".fullest" }

// The Until method returns the links up to a height. If keepFullest stored a block for a link, that block precedes
// the link. The block above that height must exist.
func (l Links) Until(c Chain, height int64) ([]*types.LightBlock, error) {
	if err := l.Extend(c, height); err != nil {
		return nil, err
	}
	links, err := l.read(height)
	if err != nil {
		return nil, err
	}
	var out []*types.LightBlock
	for _, link := range links {
		fullest, err := readSigned(l.fullestFile(link.Height))
		if err == nil {
			out = append(out, fullest)
		} else if !errors.Is(err, fs.ErrNotExist) {
			return nil, fmt.Errorf("read %s: %w", l.fullestFile(link.Height), err)
		}
		out = append(out, link)
	}
	for _, signed := range out { // earlier releases stored links without correcting them
		correct(c, signed.SignedHeader, signed.ValidatorSet)
	}
	return out, nil
}
