package chainproof

import (
	"bytes"
	"fmt"
	"slices"

	"github.com/cometbft/cometbft/types"
)

// checkRotation checks the headers against the computed validator sets. Each commit's round, which no hash covers, must
// match its signed votes. A proof could also omit a validator set change and its later reversal. If both precede the
// headers, only the order of the proposers reveals them.
func (p *Proof) checkRotation(chainID string, t *rotation) error {
	turns := turns{misnamed: map[string]int64{}}
	for _, h := range slices.Backward(p.Headers) {
		set, err := t.to(h.Height)
		if err != nil {
			return err
		}
		if !bytes.Equal(h.ValidatorsHash, set.Hash()) || !isVotedOn(chainID, h.Commit, set) {
			return fmt.Errorf("the commit of header %d has the wrong round or validator set", h.Height)
		}
		if h.Commit.Round == 0 { // otherwise the block may have been proposed in an earlier round
			turns.add(h.ProposerAddress, set)
		}
		if !bytes.Equal(h.ValidatorsHash, h.NextValidatorsHash) {
			clear(turns.misnamed) // a member can change its key
		}
	}
	if fromGenesis := p.Headers[len(p.Headers)-1].Height == 1; !fromGenesis && turns.widespread && 3*turns.unexpected > turns.all {
		return fmt.Errorf("the proof omits validator set changes: of %d blocks, %d have an unexpected proposer", turns.all, turns.unexpected)
	}
	return nil
}

// turns compares the proposers that headers name with the rotation. A faulty validator can name any validator, but only
// in its own turns. Those can be most of the blocks that are committed in round 0, so their number alone proves nothing.
type turns struct {
	all, unexpected int
	// misnamed has the power of the current set's validators in whose turns a header named another, by address.
	misnamed map[string]int64
	// widespread is true if those were ever several validators with more than a third of the power.
	widespread bool
}

func (t *turns) add(named types.Address, set *types.ValidatorSet) {
	t.all++
	expected := set.GetProposer()
	if bytes.Equal(named, expected.Address) {
		return
	}
	t.unexpected++
	t.misnamed[string(expected.Address)] = expected.VotingPower
	var total int64
	for _, power := range t.misnamed {
		total += power
	}
	t.widespread = t.widespread || len(t.misnamed) > 1 && 3*total > set.TotalVotingPower()
}
