// Package chainproof proves from the genesis document alone that a block, and the state after it, belong
// to a chain. A proof follows the validator set changes: each set signs a header that contains the hash of
// the next set.
//
// A node that starts from a snapshot initializes CometBFT from the verified proof. Every node that has the
// blocks builds a byte-identical proof for a given height.
//
// A proof does not prevent a long-range attack, in which former validators sign another history with retired
// keys. The only defence is to compare the block's hash with the hash that another member has.
package chainproof

import (
	"bytes"
	"errors"
	"fmt"

	sm "github.com/cometbft/cometbft/state"
	"github.com/cometbft/cometbft/types"
	"github.com/cometbft/cometbft/version"

	cmtstate "github.com/cometbft/cometbft/proto/tendermint/state"

	"github.com/tallystick/tallystick/node/comet/screen"
)

// HeadersFor returns the number of headers in a proof, including the header of the block to prove. The headers
// are needed to verify evidence of double signing, which is committed some blocks after the offence.
func HeadersFor(p types.EvidenceParams) int64 { return min(1000, p.MaxAgeNumBlocks) }

// Proof connects the genesis document to the state after a block.
type Proof struct {
	Block *types.Block // the last block applied to the state
	// Signed contains the last block signed by each outgoing validator set, in ascending order. It ends
	// with the child of Block, whose header contains the state root.
	Signed []*types.LightBlock
	// The After field is the validator set that follows the last block in Signed.
	After *types.ValidatorSet
	// Headers are the headers of Block and its ancestors, in descending order.
	Headers []*types.SignedHeader
}

// Header returns the header and validator set at a height, or nil if Headers does not include it.
func (p *Proof) Header(height int64) *types.LightBlock {
	below := p.Block.Height - height
	if below < 0 || below >= int64(len(p.Headers)) {
		return nil
	}
	return &types.LightBlock{SignedHeader: p.Headers[below], ValidatorSet: p.validators(height)}
}

// Verify checks p against the genesis validators and consensus parameters, and returns CometBFT's state
// after Block.
func (p *Proof) Verify(chainID string, founders *types.ValidatorSet, params types.ConsensusParams) (sm.State, error) {
	if p.Block == nil || len(p.Signed) == 0 || p.After == nil || len(p.Headers) == 0 {
		return sm.State{}, errors.New("the proof is incomplete")
	}
	c := newChecker(p.Block.Height, chainID, founders, params)
	for _, signed := range p.Signed {
		if err := c.link(signed); err != nil {
			return sm.State{}, err
		}
	}
	if err := c.end(p.After); err != nil {
		return sm.State{}, err
	}
	if len(p.Headers) != c.headers() {
		return sm.State{}, fmt.Errorf("the proof has %d headers, want %d", len(p.Headers), c.headers())
	}
	for _, header := range p.Headers {
		if err := c.header(header); err != nil {
			return sm.State{}, err
		}
	}
	return c.state(p.Block)
}

// checker verifies a proof incrementally, and stores only the parts that are already verified. Call its methods in
// this order: `link`, `end`, `header`, `state`.
type checker struct {
	chainID string
	params  types.ConsensusParams
	proof   *Proof // the verified parts
	height  int64  // the height of the block to prove

	validators []byte // the hash of the validator set that starts at height from
	from       int64
	terms      terms
}

func newChecker(height int64, chainID string, founders *types.ValidatorSet, params types.ConsensusParams) *checker {
	return &checker{chainID: chainID, params: params, proof: &Proof{}, height: height, validators: founders.Hash(), from: 1}
}

// link verifies the next signed block.
func (c *checker) link(signed *types.LightBlock) error {
	if err := signed.ValidateBasic(c.chainID); err != nil {
		return fmt.Errorf("invalid signed block: %w", err)
	}
	switch {
	case signed.Height < c.from || c.linked():
		return fmt.Errorf("block %d does not follow block %d", signed.Height, c.from-1)
	case signed.Height > c.height+1:
		return fmt.Errorf("block %d is beyond the height to be proved, %d", signed.Height, c.height)
	case signed.Height <= c.height && bytes.Equal(signed.ValidatorsHash, signed.NextValidatorsHash):
		return fmt.Errorf("block %d does not change the validator set", signed.Height) // this bounds the proof's size
	case !bytes.Equal(signed.ValidatorsHash, c.validators):
		return fmt.Errorf("block %d is signed by a validator set that does not follow from the genesis document", signed.Height)
	}
	if err := screen.VerifyCommit(c.chainID, signed.ValidatorSet, signed.Commit.BlockID, signed.Height, signed.Commit); err != nil {
		return fmt.Errorf("block %d: %w", signed.Height, err)
	}
	signed.ValidatorSet = types.NewValidatorSet(members(signed.ValidatorSet)) // discard the unverified proposer priorities
	c.proof.Signed = append(c.proof.Signed, signed)
	c.terms = append(c.terms, term{c.from, signed.ValidatorSet})
	c.validators, c.from = signed.NextValidatorsHash, signed.Height+1
	return nil
}

// linked reports whether the signed blocks verified so far include the child of the block to prove.
func (c *checker) linked() bool { return c.from > c.height+1 }

// next returns the header of the child of the block to prove.
func (c *checker) next() *types.Header { return c.proof.Signed[len(c.proof.Signed)-1].Header }

// The `end` method verifies the validator set that follows the signed blocks.
func (c *checker) end(after *types.ValidatorSet) error {
	if !c.linked() {
		return fmt.Errorf("the proof ends with block %d, before block %d", c.from-1, c.height+1)
	}
	if !bytes.Equal(after.Hash(), c.validators) {
		return fmt.Errorf("the proof's last validator set does not match block %d", c.from-1)
	}
	c.proof.After, c.terms = after, append(c.terms, term{c.from, after})
	c.params.Version.App = c.next().Version.App
	if !bytes.Equal(c.params.Hash(), c.next().ConsensusHash) {
		return fmt.Errorf("the consensus parameters of block %d differ from the genesis document", c.next().Height)
	}
	return nil
}

// headers returns the required number of headers.
func (c *checker) headers() int { return int(min(HeadersFor(c.params.Evidence), c.height)) }

// header verifies the next header, in descending order.
func (c *checker) header(below *types.SignedHeader) error {
	above := c.next()
	if n := len(c.proof.Headers); n > 0 {
		above = c.proof.Headers[n-1].Header
	}
	if err := CheckBelow(c.chainID, above, below); err != nil {
		return err
	}
	c.proof.Headers = append(c.proof.Headers, below)
	return nil
}

// CheckBelow checks that the header `below` is the parent of `above`, and that `above` refers to the commit in
// `below`.
func CheckBelow(chainID string, above *types.Header, below *types.SignedHeader) error {
	if err := below.ValidateBasic(chainID); err != nil {
		return fmt.Errorf("invalid header: %w", err)
	}
	if below.Height != above.Height-1 || !below.Commit.BlockID.Equals(above.LastBlockID) || !bytes.Equal(below.Commit.Hash(), above.LastCommitHash) {
		return fmt.Errorf("header %d is not the parent of block %d", below.Height, above.Height)
	}
	return nil
}

// The `state` method verifies the block to prove, and returns CometBFT's state after that block.
func (c *checker) state(block *types.Block) (sm.State, error) {
	next, height := c.next(), c.height
	if err := checkBlock(block, next); err != nil {
		return sm.State{}, err
	}
	c.proof.Block = block
	rotation := c.terms.begin()
	if err := c.proof.checkRotation(c.chainID, rotation); err != nil {
		return sm.State{}, err
	}
	var sets [3]*types.ValidatorSet // at height, height+1 and height+2
	for i := range sets {
		var err error
		if sets[i], err = rotation.to(height + int64(i)); err != nil {
			return sm.State{}, err
		}
	}
	return sm.State{
		Version: cmtstate.Version{Consensus: next.Version, Software: version.TMCoreSemVer},
		ChainID: c.chainID, InitialHeight: 1,
		LastBlockHeight: height, LastBlockID: next.LastBlockID, LastBlockTime: block.Time,
		LastValidators: sets[0], Validators: sets[1], NextValidators: sets[2],
		LastHeightValidatorsChanged: height + 2, // CometBFT stores the full set at this height
		ConsensusParams:             c.params, LastHeightConsensusParamsChanged: height + 1,
		LastResultsHash: next.LastResultsHash, AppHash: next.AppHash,
	}, nil
}

// checkBlock checks that block is valid and is the parent of the header `next`.
func checkBlock(block *types.Block, next *types.Header) error {
	if err := block.ValidateBasic(); err != nil {
		return fmt.Errorf("block %d: %w", block.Height, err)
	}
	parts, err := block.MakePartSet(types.BlockPartSizeBytes)
	if err != nil {
		return fmt.Errorf("block %d: %w", block.Height, err)
	}
	if id := (types.BlockID{Hash: block.Hash(), PartSetHeader: parts.Header()}); !id.Equals(next.LastBlockID) {
		return fmt.Errorf("block %d is not the parent of block %d", block.Height, next.Height)
	}
	return nil
}

// isVotedOn reports whether one of a commit's votes verifies against the commit's round and block. One vote is
// enough, because the next header's hash already covers all the signatures. A signature that is also valid for
// another message proves nothing and is skipped: a key of small order has such a signature.
func isVotedOn(chainID string, c *types.Commit, set *types.ValidatorSet) bool {
	if !screen.NamesBlock(c) || len(c.Signatures) != len(set.Validators) {
		return false
	}
	for i, vote := range c.Signatures {
		if key := set.Validators[i].PubKey; vote.BlockIDFlag == types.BlockIDFlagCommit && !key.VerifySignature(nil, vote.Signature) {
			return key.VerifySignature(c.VoteSignBytes(chainID, int32(i)), vote.Signature)
		}
	}
	return false
}
