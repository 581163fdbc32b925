package chainproof

import (
	"math/rand/v2"
	"testing"

	"github.com/cometbft/cometbft/crypto/ed25519"
	"github.com/cometbft/cometbft/types"

	"github.com/tallystick/tallystick/node/comet/chaindb"
	"github.com/tallystick/tallystick/node/storage/chainproof/chaintest"
)

const faultyHeight = 7

var flaws = map[string]chaintest.Fault{
	"encoding": {Padded: true},
	"round":    {Round: 1, LastCommit: func(c *types.Commit) { c.Round++ }},
	"height":   {Round: 1, LastCommit: func(c *types.Commit) { c.Height = 0 }},
	"hash":     {Round: 1, LastCommit: func(c *types.Commit) { c.BlockID.Hash = make([]byte, 32) }},
	"parts":    {Round: 1, LastCommit: func(c *types.Commit) { c.BlockID.PartSetHeader.Total++ }},
}

// faultyChain returns a chain with a faulty block at faultyHeight. Its validator set changes after the block at height
// `link`.
func faultyChain(t *testing.T, fault chaintest.Fault, link int64) *chain {
	faults := map[int64]chaintest.Fault{faultyHeight: fault}
	return &chain{chaintest.NewFaulty(t, rand.New(rand.NewPCG(1, 0)), faultyHeight+4, map[int64]int64{link - 1: 1500}, faults)}
}

// A node can start from a snapshot of the block after a faulty block, as docs/releases/faulty-blocks.md says.
func TestProofIsValidForTheBlockAfterAFaultyBlock(t *testing.T) {
	t.Parallel()
	for name, fault := range flaws {
		t.Run(name, func(t *testing.T) {
			for _, link := range []int64{faultyHeight - 1, faultyHeight} {
				prove(t, faultyChain(t, fault, link), Links(t.TempDir()), faultyHeight+1)
			}
		})
	}
}

// withoutHeaders is a chain whose headers have been pruned.
type withoutHeaders struct{ *chain }

func (withoutHeaders) Base() int64                          { return faultyHeight + 1 }
func (withoutHeaders) LoadBlockMeta(int64) *types.BlockMeta { return nil }

// A link is the signed header of the last block before a validator set change. Links.Until must return a valid link even
// if the next block, which contains its commit, is faulty.
func TestValidatorChangeIsProvableIfTheNextBlockIsFaulty(t *testing.T) {
	t.Parallel()
	for name, fault := range flaws {
		t.Run(name, func(t *testing.T) {
			c := faultyChain(t, fault, faultyHeight-1)
			check := func(links Links, from Chain) {
				t.Helper()
				signed, err := links.Until(from, faultyHeight+1)
				if err != nil || len(signed) != 1 {
					t.Fatal(signed, err)
				}
				verifyLinks(t, c.Founders, signed)
			}
			links := Links(t.TempDir())
			check(links, c)
			check(links, withoutHeaders{c})

			// Store the header with the wrong commit from the faulty block, as earlier releases did.
			if err := links.Keep(&types.LightBlock{SignedHeader: chaindb.LoadSignedHeader(c, faultyHeight-1), ValidatorSet: c.Founders}); err != nil {
				t.Fatal(err)
			}
			check(links, c)
			prove(t, c, links, faultyHeight+1)
		})
	}
}

// An Ed25519 key of small order has a signature that is valid for every message. isVotedOn must not accept that signature
// as proof of a commit's round.
func TestWrongCommitRoundIsRejectedDespiteASmallOrderKey(t *testing.T) {
	t.Parallel()
	c := faultyChain(t, chaintest.Fault{}, faultyHeight)
	set, commit := c.Founders.Copy(), c.LoadBlockCommit(1).Clone()
	identity := make([]byte, ed25519.SignatureSize)
	identity[0] = 1
	set.Validators[0].PubKey, commit.Signatures[0].Signature = ed25519.PubKey(identity[:ed25519.PubKeySize]), identity
	if !isVotedOn(chaintest.ID, commit, set) {
		t.Error("the true round was rejected")
	}
	if commit.Round++; isVotedOn(chaintest.ID, commit, set) {
		t.Error("a wrong round was accepted")
	}
}
