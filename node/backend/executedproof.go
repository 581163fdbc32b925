package backend

import (
	"fmt"

	"github.com/cometbft/cometbft/types"

	"github.com/tallystick/tallystick/app"
	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/node/chainproof"
	"github.com/tallystick/tallystick/rpc/wire"
)

// ProveExecuted proves the receipt of the transaction at an index in block, without a node's
// stores. all has the block's results, and next is the following block, which commits to them.
func ProveExecuted(net *ledger.Network, block *types.Block, all []ledger.TxResult, at int, next *types.LightBlock) (*wire.ReceiptProof, error) {
	raw := block.Txs[at]
	proof := &wire.ReceiptProof{
		Format: wire.ReceiptProofFormat, Hash: crypto.Keccak256(raw), Raw: wire.Bytes(raw),
		Header: proofHeader(&block.Header), NextHeader: proofHeader(next.Header),
	}
	var err error
	if proof.TransactionPath, err = pathTo(block.DataHash, raw.Hash(), block.Txs.Proof(at).Proof); err != nil {
		return nil, fmt.Errorf("the transactions of block %d: %w", block.Height, err)
	}
	proved := app.ProvedResults(all)
	leaf, err := proved[at].Marshal()
	if err != nil {
		return nil, fmt.Errorf("encode result %d of block %d: %w", at, block.Height, err)
	}
	if proof.ResultPath, err = pathTo(next.LastResultsHash, leaf, proved.ProveResult(at)); err != nil {
		return nil, fmt.Errorf("the results of block %d: %w", block.Height, err)
	}
	(&Backend{Net: net}).addOutcome(proof, &all[at])
	proof.Commit, proof.Validators = proofVotes(next.Commit, next.ValidatorSet)
	return proof, nil
}

// FullProof adds the path from the genesis validators to a receipt proof. signed has the blocks up
// to the receipt's that change the validator set.
func FullProof(genesis string, founders *types.ValidatorSet, signed []*types.LightBlock, receipt *wire.ReceiptProof) *wire.FullReceiptProof {
	p := &wire.FullReceiptProof{Format: wire.FullReceiptProofFormat, Genesis: genesis, Links: []wire.ProofLink{}, Receipt: *receipt}
	for _, link := range chainproof.Shorten(founders, append(signed, lastLink(receipt))) {
		commit, validators := proofVotes(link.Commit, link.ValidatorSet)
		p.Links = append(p.Links, wire.ProofLink{Header: proofHeader(link.Header), Commit: commit, Validators: validators})
	}
	return p
}
