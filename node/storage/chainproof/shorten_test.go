package chainproof

import (
	"bytes"
	"math/rand/v2"
	"testing"

	cmtmath "github.com/cometbft/cometbft/libs/math"
	"github.com/cometbft/cometbft/types"

	"github.com/tallystick/tallystick/node/storage/chainproof/chaintest"
)

// hasty is a chain in which two of every three commits lack one vote, as if it arrived late. Each commit still has a
// quorum.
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

// A light client can skip more validator set changes if a block has more signatures. So if most commits lack a vote,
// Links.Until adds better-signed blocks, from which Shorten builds a shorter proof.
func TestProofIsShorterIfItCanUseBlocksWithMoreSignatures(t *testing.T) {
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

// verifyLinks verifies a sequence of signed headers from the genesis validators, as a CometBFT light client does.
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

// Shorten drops some of a proof's signed headers. The remaining headers must still pass light client verification.
func TestShortenedProofPassesLightClientVerification(t *testing.T) {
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
