package chainproof

import (
	"bytes"
	"math/rand/v2"
	"testing"

	"github.com/cometbft/cometbft/types"

	"github.com/tallystick/tallystick/node/storage/chainproof/chaintest"
)

// withHeaders builds a proof with the given number of headers, drops its first `omitted` validator set changes, and
// verifies it.
func withHeaders(t *testing.T, c *chain, links Links, height, headers int64, omitted int) error {
	t.Helper()
	p, err := links.Build(c, height, headers)
	if err != nil {
		t.Fatal(err)
	}
	params := *c.Genesis.ConsensusParams
	params.Evidence.MaxAgeNumBlocks, p.Signed = headers, p.Signed[omitted:]
	_, err = p.Verify(chaintest.ID, c.Founders, params)
	return err
}

// faultyOf selects the validators that will misbehave. It returns the most powerful validator if `largest` is set, and
// otherwise the least powerful ones, up to a third of the total power.
func faultyOf(set *types.ValidatorSet, largest bool) []*types.Validator {
	if largest {
		return set.Validators[:1]
	}
	first := set.Size()
	for power := int64(0); ; first-- {
		if power += set.Validators[first-1].VotingPower; 3*power > set.TotalVotingPower() {
			return set.Validators[first:]
		}
	}
}

func TestProofVerifiesDespiteWrongProposerAddresses(t *testing.T) {
	const top = 24
	for seed := range uint64(6) {
		r, faults := rand.New(rand.NewPCG(seed, 1)), map[int64]chaintest.Fault{}
		var plan map[int64]int64 // nil selects random validator set changes
		if seed < 2 {
			plan = map[int64]int64{}
		}
		honest := chaintest.NewPlanned(t, rand.New(rand.NewPCG(seed, 0)), top, plan)
		for h := int64(1); h <= top; h++ {
			set := honest.After[h-1].Validators
			if r.IntN(2) == 0 {
				faults[h] = chaintest.Fault{Round: 1 + r.Int32N(3), OtherProposer: r.IntN(2) == 0}
			}
			for _, v := range faultyOf(set, seed%2 == 0) {
				if bytes.Equal(v.Address, set.GetProposer().Address) {
					faults[h] = chaintest.Fault{OtherProposer: true}
				}
			}
		}
		c, links := &chain{chaintest.NewFaulty(t, rand.New(rand.NewPCG(seed, 0)), top, plan, faults)}, Links(t.TempDir())
		for height := int64(1); height <= top-2; height++ {
			if err := withHeaders(t, c, links, height, 1+r.Int64N(top), 0); err != nil {
				t.Fatalf("seed %d, height %d: %v", seed, height, err)
			}
		}
	}
}

func TestProofThatOmitsEarlyValidatorChangesIsRejected(t *testing.T) {
	c := &chain{chaintest.NewPlanned(t, rand.New(rand.NewPCG(9, 9)), 40, map[int64]int64{5: 2500, 10: 1000})}
	if withHeaders(t, c, Links(t.TempDir()), 35, 12, 2) == nil {
		t.Error("the proof is accepted")
	}
}
