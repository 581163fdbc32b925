package chainproof

import (
	"bytes"
	"fmt"
	"slices"

	"github.com/cometbft/cometbft/types"
)

// A term is a validator set together with the first height at which that set is active.
type term struct {
	from int64
	set  *types.ValidatorSet
}

// terms lists all validator sets of a chain, starting at height 1.
type terms []term

// rotation computes the proposer priorities at each height. Headers do not contain them, but CometBFT's
// algorithm derives them from the genesis validators, so no peer has to be trusted.
type rotation struct {
	set    *types.ValidatorSet
	height int64
	later  terms // the terms that start above height
}

func (t terms) begin() *rotation {
	return &rotation{types.NewValidatorSet(members(t[0].set)), 1, t[1:]}
}

// The `to` method advances to a height and returns that height's validator set, which the caller must not
// modify.
func (t *rotation) to(height int64) (*types.ValidatorSet, error) {
	t.set = t.set.Copy() // the copy's Proposer still points into the old set
	for len(t.later) > 0 && t.later[0].from <= height {
		next := t.later[0]
		advance(t.set, next.from-1-t.height)
		if err := t.set.UpdateWithChangeSet(changes(t.set, next.set)); err != nil {
			return nil, fmt.Errorf("cannot apply the validator set change at block %d: %w", next.from, err)
		}
		t.set.IncrementProposerPriority(1)
		t.height, t.later = next.from, t.later[1:]
	}
	advance(t.set, height-t.height)
	t.height = height
	return t.set, nil
}

// members returns copies of a set's validators, with zero proposer priority.
func members(set *types.ValidatorSet) []*types.Validator {
	out := make([]*types.Validator, len(set.Validators))
	for i, v := range set.Validators {
		out[i] = types.NewValidator(v.PubKey, v.VotingPower)
	}
	return out
}

// changes returns the updates that turn one set into another. Power 0 removes a validator.
func changes(from, to *types.ValidatorSet) (out []*types.Validator) {
	for _, v := range to.Validators {
		if _, old := from.GetByAddress(v.Address); old == nil || old.VotingPower != v.VotingPower {
			out = append(out, types.NewValidator(v.PubKey, v.VotingPower))
		}
	}
	for _, v := range from.Validators {
		if !to.HasAddress(v.Address) {
			out = append(out, types.NewValidator(v.PubKey, 0))
		}
	}
	return out
}

// advance moves the proposer priorities of an unchanged validator set forward by a number of heights. It uses
// CometBFT only to rescale the priorities and to set the proposer. For heights that need neither, it calls the
// `pass` function.
func advance(set *types.ValidatorSet, heights int64) {
	for heights > 0 {
		set.IncrementProposerPriority(1)
		heights--
		heights -= pass(set, heights-1)
	}
}

// The `pass` function advances the proposer priorities by at most `heights` steps, and returns the number of steps
// taken. It stops early if the priorities need rescaling. Priorities are periodic, so it skips whole cycles, which
// it finds with Brent's algorithm.
func pass(set *types.ValidatorSet, heights int64) (passed int64) {
	inOrder := slices.Clone(set.Validators) // the lower address wins a tie
	slices.SortFunc(inOrder, func(a, b *types.Validator) int { return bytes.Compare(a.Address, b.Address) })
	now := make([]int64, len(inOrder))
	for i, v := range inOrder {
		now[i] = v.ProposerPriority
	}
	total := set.TotalVotingPower()
	before := slices.Clone(now)
	steps := int64(0)
	limit := int64(1)
	for ; passed < heights && slices.Max(now)-slices.Min(now) <= types.PriorityWindowSizeFactor*total; passed++ {
		if steps > 0 && slices.Equal(now, before) {
			passed = heights - (heights-passed)%steps
			steps, limit = 0, heights // less than one cycle remains
			if passed == heights {
				break
			}
		}
		if steps == limit {
			copy(before, now)
			steps, limit = 0, 2*limit
		}
		first := 0
		for i, v := range inOrder {
			if now[i] += v.VotingPower; now[i] > now[first] {
				first = i
			}
		}
		now[first] -= total
		steps++
	}
	for i, v := range inOrder {
		v.ProposerPriority = now[i]
	}
	return passed
}
