package chainproof

import (
	"bytes"
	"math/rand/v2"
	"testing"

	cmtmath "github.com/cometbft/cometbft/libs/math"
	"github.com/cometbft/cometbft/types"

	"github.com/tallystick/tallystick/node/storage/chainproof/chaintest"
)

// hasty is a chain whose commits omit one dispensable vote, as if it arrived late. Every third commit is complete.
type hasty struct{ *chain }

func (h hasty) LoadBlockCommit(height int64) *types.Commit {
	commit := h.chain.LoadBlockCommit(height)
	set, err := h.LoadValidators(height)
	if commit == nil || err != nil || height%3 == 0 {
		return commit
	}
	at := int(height) % len(set.Validators)
	if 3*set.Validators[at].VotingPower < set.TotalVotingPower() {
		commit.Signatures[at] = types.NewCommitSigAbsent()
	}
	return commit
}

// If most commits lack votes, choosing the blocks with the most signatures lets a proof omit more links.
func TestBlocksWithMoreSignaturesShortenProofs(t *testing.T) {
	c := hasty{newChain(t, rand.New(rand.NewPCG(5, 5)), 400)}
	links := Links(t.TempDir())
	signed, err := links.Until(c, 398)
	if err != nil {
		t.Fatal(err)
	}
	only, err := links.read(398)
	if err != nil {
		t.Fatal(err)
	}
	last, err := signedBlock(c, 399)
	if err != nil {
		t.Fatal(err)
	}
	with, without := Shorten(c.Founders, append(signed, last)), Shorten(c.Founders, append(only, last))
	if t.Logf("%d links, and %d without those blocks", len(with), len(without)); len(with) >= len(without) {
		t.Error("they leave out none")
	}
	verifyLinks(t, c.Founders, append(with, last))
	verifyLinks(t, c.Founders, append(without, last))
}

// verifyLinks follows links by CometBFT's own rule for light clients.
func verifyLinks(t *testing.T, founders *types.ValidatorSet, links []*types.LightBlock) {
	t.Helper()
	before, next := founders, founders.Hash()
	for _, b := range links {
		if err := b.ValidatorSet.VerifyCommitLight(chaintest.ID, b.Commit.BlockID, b.Height, b.Commit); err != nil {
			t.Fatal(err)
		}
		if !bytes.Equal(b.ValidatorsHash, next) {
			if err := types.VerifyCommitLightTrusting(chaintest.ID, before, b.Commit, cmtmath.Fraction{Numerator: 2, Denominator: 3}); err != nil {
				t.Fatalf("block %d does not follow: %v", b.Height, err)
			}
		}
		before, next = b.ValidatorSet, b.NextValidatorsHash
	}
}

// Shortening removes links, and the rest still verify every height under CometBFT's light client rule.
func TestShorten(t *testing.T) {
	seed := rand.Uint64()
	t.Logf("seed %d", seed)
	c := newChain(t, rand.New(rand.NewPCG(seed, 0)), 120)
	links := Links(t.TempDir())
	all := 0
	left := 0
	for height := int64(1); height <= 118; height++ {
		signed, err := links.Until(c, height)
		if err != nil {
			t.Fatal(err)
		}
		last, err := signedBlock(c, height+1)
		if err != nil {
			t.Fatal(err)
		}
		short := Shorten(c.Founders, append(signed, last))
		all, left = all+len(signed), left+len(short)
		verifyLinks(t, c.Founders, append(short, last))
	}
	if t.Logf("%d links of %d", left, all); left >= all {
		t.Error("none was left out")
	}
}
