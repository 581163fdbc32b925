package backend

import (
	"fmt"

	"github.com/cometbft/cometbft/crypto/ed25519"
	"github.com/cometbft/cometbft/types"

	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/node/storage/chainproof"
	"github.com/tallystick/tallystick/rpc/wire"
)

// History is the chain of validator sets since genesis, which full receipt proofs need.
type History struct {
	Genesis  string // the document's text
	Founders *types.ValidatorSet
	// Predecessor is the network that the genesis continues, or nil.
	Predecessor *ledger.Predecessor
	// Links returns the signed blocks up to height that change the validator set.
	Links func(height int64) ([]*types.LightBlock, error)
}

// FullReceiptProof implements rpc.Backend.
func (b *Backend) FullReceiptProof(hash crypto.Hash) (*wire.FullReceiptProof, error) {
	receipt, err := b.ReceiptProof(hash)
	if err != nil || receipt == nil {
		return nil, err
	}
	signed, err := b.History.Links(int64(receipt.Header.Height))
	if err != nil {
		return nil, b.fail(fmt.Errorf("prove receipt %s: %w", hash, err))
	}
	return FullProof(b.History.Genesis, b.History.Founders, signed, receipt), nil
}

// FullProof extends a receipt proof with the chain of validator sets since genesis. The `signed` argument
// lists the blocks that change the validator set, up to the receipt's block.
func FullProof(genesis string, founders *types.ValidatorSet, signed []*types.LightBlock, receipt *wire.ReceiptProof) *wire.FullReceiptProof {
	p := &wire.FullReceiptProof{Format: wire.FullReceiptProofFormat, Genesis: genesis, Links: []wire.ProofLink{}, Receipt: *receipt}
	for _, link := range chainproof.Shorten(founders, append(signed, lastLink(receipt))) {
		commit, validators := proofVotes(link.Commit, link.ValidatorSet)
		p.Links = append(p.Links, wire.ProofLink{Header: proofHeader(link.Header), Commit: commit, Validators: validators})
	}
	return p
}

// lastLink rebuilds the light block that proves a receipt, with its signers but no signatures.
func lastLink(p *wire.ReceiptProof) *types.LightBlock {
	set, commit := &types.ValidatorSet{}, &types.Commit{}
	for _, v := range p.Validators {
		member := types.NewValidator(ed25519.PubKey(v.PublicKey), int64(v.Power))
		vote := types.NewCommitSigAbsent()
		if v.Vote == "signed" {
			vote = types.CommitSig{BlockIDFlag: types.BlockIDFlagCommit, ValidatorAddress: member.Address}
		}
		set.Validators, commit.Signatures = append(set.Validators, member), append(commit.Signatures, vote)
	}
	header := &types.Header{Height: int64(p.NextHeader.Height), ValidatorsHash: []byte(p.NextHeader.ValidatorsHash)}
	return &types.LightBlock{SignedHeader: &types.SignedHeader{Header: header, Commit: commit}, ValidatorSet: set}
}
