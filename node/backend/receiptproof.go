package backend

import (
	"bytes"
	"fmt"
	"math/bits"
	"time"

	"github.com/cometbft/cometbft/crypto/merkle"
	"github.com/cometbft/cometbft/types"

	"github.com/tallystick/tallystick/app"
	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/rpc/native"
	"github.com/tallystick/tallystick/rpc/wire"
)

// ReceiptProof implements rpc.Backend. What it reads of the stores must fit together,
// as it did when the block was committed: else the node is damaged.
func (b *Backend) ReceiptProof(hash crypto.Hash) (*wire.ReceiptProof, error) {
	at, committed, err := b.Index.Place(hash)
	if err != nil || !committed {
		return nil, err
	}
	switch {
	case at.Height >= b.Height():
		return nil, &native.NotYetProvableError{Height: uint64(at.Height)}
	case b.pruned(at.Height):
		return nil, native.ErrBlockPruned
	}
	proof, err := b.proveReceipt(at.Height, int(at.Index))
	if err != nil && b.pruned(at.Height) { // pruned while it was being read
		return nil, native.ErrBlockPruned
	}
	if err != nil {
		return nil, b.damage(fmt.Errorf("prove receipt %s: %w", hash, err))
	}
	return proof, nil
}

// pruned reports whether the block at height or its receipts are no longer retained.
func (b *Backend) pruned(height ledger.Height) bool {
	return height <= b.Index.Base() || int64(height) < b.Blocks.Base()
}

func (b *Backend) proveReceipt(height ledger.Height, at int) (*wire.ReceiptProof, error) {
	_, block, err := loadBlock(b.Blocks, height)
	if err != nil {
		return nil, err
	}
	next := b.Blocks.LoadBlockMeta(int64(height) + 1)
	if next == nil {
		return nil, fmt.Errorf("block %d is not in the block store", height+1)
	}
	all, err := results(b.Index, height, len(block.Txs))
	if err != nil {
		return nil, err
	}
	if at >= len(block.Txs) {
		return nil, fmt.Errorf("block %d has %d transactions, and number %d is wanted", height, len(block.Txs), at)
	}
	commit, set, err := b.loadCommit(next)
	if err != nil {
		return nil, err
	}
	signed := &types.SignedHeader{Header: &next.Header, Commit: commit}
	return ProveExecuted(b.Net, block, all, at, &types.LightBlock{SignedHeader: signed, ValidatorSet: set})
}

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
	addOutcome(net, proof, &all[at])
	proof.Commit, proof.Validators = proofVotes(next.Commit, next.ValidatorSet)
	return proof, nil
}

// addOutcome adds the transaction's result to its proof.
func addOutcome(net *ledger.Network, p *wire.ReceiptProof, r *ledger.TxResult) {
	p.Code, p.BodyHash, p.Outcome, p.Events = uint32(r.Code), r.BodyHash, r.Outcome(), make([]wire.Event, len(r.Events))
	for i := range r.Events {
		p.Events[i].Event = r.Events[i]
	}
	if r.BodyHash == (crypto.Hash{}) {
		return // the bytes are not to be read on any network
	}
	p.Network = &wire.ProofNetwork{ChainID: net.ChainID}
	plain, err := ledger.NewNetwork(net.ID, net.ChainID, crypto.Address{}, 0)
	if err == nil {
		tx, _ := ledger.Decode(plain, p.Raw)
		if tx.RecoverSigners(); tx.BodyHash == r.BodyHash {
			return
		}
	}
	p.Network.Settlement = &wire.ProofSettlement{Asset: net.Settlement, Decimals: net.SettlementDecimals}
}

// loadCommit returns the commit of the block next and its validators.
func (b *Backend) loadCommit(next *types.BlockMeta) (*types.Commit, *types.ValidatorSet, error) {
	height := next.Header.Height
	commit := b.Blocks.LoadBlockCommit(height)
	if commit == nil { // it is the newest block
		commit = b.Blocks.LoadSeenCommit(height)
	}
	set, err := LoadValidators(b.States, height)
	if err != nil {
		return nil, nil, fmt.Errorf("read the validators of height %d: %w", height, err)
	}
	if commit == nil || !commit.BlockID.Equals(next.BlockID) || len(commit.Signatures) != len(set.Validators) || !bytes.Equal(set.Hash(), next.Header.ValidatorsHash) {
		return nil, nil, fmt.Errorf("the commit of block %d is not there, or not by its %d validators", height, len(set.Validators))
	}
	return commit, set, nil
}

// proofVotes is a commit by a set of validators.
func proofVotes(commit *types.Commit, set *types.ValidatorSet) (wire.ProofCommit, []wire.ProofValidator) {
	validators := make([]wire.ProofValidator, len(set.Validators))
	for i, v := range set.Validators {
		sig := commit.Signatures[i]
		out := wire.ProofValidator{PublicKey: v.PubKey.Bytes(), Power: uint64(v.VotingPower), Vote: "missing", Signature: wire.Bytes{}}
		if sig.BlockIDFlag != types.BlockIDFlagAbsent {
			out.Vote, out.Time, out.Signature = "signed", proofTime(sig.Timestamp), sig.Signature
		}
		if sig.BlockIDFlag == types.BlockIDFlagNil {
			out.Vote = "nil"
		}
		validators[i] = out
	}
	return wire.ProofCommit{Round: uint32(commit.Round), Parts: proofParts(commit.BlockID.PartSetHeader)}, validators
}

// pathTo is CometBFT's proof of a leaf as a path, which names no numbers that the root
// does not bind.
func pathTo(root, leaf []byte, p merkle.Proof) ([]wire.MerkleStep, error) {
	if err := p.Verify(root, leaf); err != nil {
		return nil, fmt.Errorf("they are not those that the header commits to: %w", err)
	}
	sides := make([]string, 0, len(p.Aunts)) // from the root
	for index, total := p.Index, p.Total; total > 1; {
		left := int64(1) << (bits.Len64(uint64(total-1)) - 1) // the largest power of two below total
		if index < left {
			sides, total = append(sides, wire.SideRight), left
		} else {
			sides, index, total = append(sides, wire.SideLeft), index-left, total-left
		}
	}
	path := make([]wire.MerkleStep, len(p.Aunts))
	for i, aunt := range p.Aunts {
		path[i] = wire.MerkleStep{Side: sides[len(sides)-1-i], Hash: hash32(aunt)}
	}
	return path, nil
}

func proofHeader(h *types.Header) wire.ProofHeader {
	return wire.ProofHeader{
		BlockVersion: h.Version.Block, AppVersion: h.Version.App, ChainID: h.ChainID, Height: uint64(h.Height), Time: proofTime(h.Time),
		LastBlockID:    wire.ProofBlockID{Hash: present(h.LastBlockID.Hash), Parts: proofParts(h.LastBlockID.PartSetHeader)},
		LastCommitHash: present(h.LastCommitHash), DataHash: present(h.DataHash), ValidatorsHash: present(h.ValidatorsHash),
		NextValidatorsHash: present(h.NextValidatorsHash), ConsensusHash: present(h.ConsensusHash), AppHash: present(h.AppHash),
		LastResultsHash: present(h.LastResultsHash), EvidenceHash: present(h.EvidenceHash), ProposerAddress: present(h.ProposerAddress),
	}
}

func proofParts(p types.PartSetHeader) wire.ProofParts {
	return wire.ProofParts{Total: p.Total, Hash: present(p.Hash)}
}

// present is bytes that are 0x in JSON where there are none, and not null.
func present(b []byte) wire.Bytes {
	if b == nil {
		return wire.Bytes{}
	}
	return b
}

func proofTime(t time.Time) string { return t.UTC().Format(time.RFC3339Nano) }
