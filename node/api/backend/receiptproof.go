package backend

import (
	"bytes"
	"errors"
	"fmt"
	"math/bits"
	"slices"
	"time"

	"github.com/cometbft/cometbft/crypto/merkle"
	"github.com/cometbft/cometbft/types"

	"github.com/tallystick/tallystick/app"
	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/node/comet/chaindb"
	"github.com/tallystick/tallystick/node/storage/chainproof"
	"github.com/tallystick/tallystick/node/storage/index"
	"github.com/tallystick/tallystick/rpc/budget"
	"github.com/tallystick/tallystick/rpc/native"
	"github.com/tallystick/tallystick/rpc/wire"
)

// ReceiptProof stops the node if the stored block, results and commit are inconsistent, because that
// indicates corruption.
func (b *Backend) ReceiptProof(hash crypto.Hash) (*wire.ReceiptProof, error) {
	at, committed, err := b.Index.Place(hash)
	if err != nil || !committed {
		return nil, err
	}
	switch {
	case at.Height >= b.Height():
		return nil, &native.NotYetProvableError{Height: uint64(at.Height)}
	case b.Pruned(at.Height):
		return nil, native.ErrBlockPruned
	}
	proof, err := b.proveReceipt(at.Height, int(at.Index))
	if err != nil && b.Pruned(at.Height) { // pruned while it was being read
		return nil, native.ErrBlockPruned
	}
	if _, full := errors.AsType[*budget.FullError](err); err != nil && !full {
		return nil, b.fail(fmt.Errorf("prove receipt %s: %w", hash, err))
	}
	return proof, err
}

// Pruned reports whether the block at height or its receipts are no longer retained.
func (b *Backend) Pruned(height ledger.Height) bool {
	return height <= b.Index.Base() || int64(height) < b.Blocks.Base()
}

func (b *Backend) proveReceipt(height ledger.Height, at int) (*wire.ReceiptProof, error) {
	meta, err := chaindb.LoadMeta(b.Blocks, height)
	if err != nil {
		return nil, err
	}
	if err := b.memory.Fit(blockFactor * meta.BlockSize); err != nil {
		return nil, err
	}
	_, block, err := chaindb.LoadBlock(b.Blocks, height)
	if err != nil {
		return nil, err
	}
	next := b.Blocks.LoadBlockMeta(int64(height) + 1)
	if next == nil {
		return nil, fmt.Errorf("block %d is not in the block store", height+1)
	}
	proved, result, err := b.provedResults(height, at)
	if err != nil {
		return nil, err
	}
	if len(proved) != len(block.Txs) {
		return nil, fmt.Errorf("block %d has %d transactions, but the receipt index has %d", height, len(block.Txs), len(proved))
	}
	if at >= len(block.Txs) {
		return nil, fmt.Errorf("block %d has %d transactions, so index %d is out of range", height, len(block.Txs), at)
	}
	signed, err := b.loadCommit(next)
	if err != nil {
		return nil, err
	}
	return prove(b.Net, block, proved, &result, at, signed)
}

// provedResults returns the digests of a block's results, and the whole result at one index. It decodes one at a time.
func (b *Backend) provedResults(height ledger.Height, at int) (proved types.ABCIResults, result ledger.TxResult, err error) {
	err = b.Index.ScanReceipts(height, 0, native.WholeBlock, func(r *index.Receipt) bool {
		if len(proved) == at {
			result = r.TxResult
			result.Events = slices.Clone(r.Events)
		}
		proved = append(proved, app.ProvedResults([]ledger.TxResult{r.TxResult})...)
		return true
	})
	return proved, result, err
}

// ProveExecuted proves the receipt of the transaction at an index in block, without a node's stores. `all`
// holds the block's results, and `next` is the following block, whose header commits to those results.
func ProveExecuted(net *ledger.Network, block *types.Block, all []ledger.TxResult, at int, next *types.LightBlock) (*wire.ReceiptProof, error) {
	return prove(net, block, app.ProvedResults(all), &all[at], at, next)
}

func prove(net *ledger.Network, block *types.Block, proved types.ABCIResults, result *ledger.TxResult, at int,
	next *types.LightBlock) (*wire.ReceiptProof, error) {
	raw := block.Txs[at]
	proof := &wire.ReceiptProof{
		Format: wire.ReceiptProofFormat, Hash: crypto.Keccak256(raw), Raw: wire.Bytes(raw),
		Header: proofHeader(&block.Header), NextHeader: proofHeader(next.Header),
	}
	var err error
	if proof.TransactionPath, err = pathTo(block.DataHash, raw.Hash(), block.Txs.Proof(at).Proof); err != nil {
		return nil, fmt.Errorf("the transactions of block %d: %w", block.Height, err)
	}
	leaf, err := proved[at].Marshal()
	if err != nil {
		return nil, fmt.Errorf("encode result %d of block %d: %w", at, block.Height, err)
	}
	if proof.ResultPath, err = pathTo(next.LastResultsHash, leaf, proved.ProveResult(at)); err != nil {
		return nil, fmt.Errorf("the results of block %d: %w", block.Height, err)
	}
	addOutcome(net, proof, result)
	proof.Commit, proof.Validators = proofVotes(next.Commit, next.ValidatorSet)
	return proof, nil
}

// addOutcome adds the transaction's result to its proof.
func addOutcome(net *ledger.Network, p *wire.ReceiptProof, r *ledger.TxResult) {
	p.Code = uint32(r.Code)
	p.BodyHash = r.BodyHash
	p.Outcome = r.Outcome()
	p.Events = make([]wire.Event, len(r.Events))
	for i := range r.Events {
		p.Events[i].Event = r.Events[i]
	}
	if r.BodyHash == (crypto.Hash{}) {
		return // the transaction is undecodable on every network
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

// loadCommit returns the given header with its commit and validator set.
func (b *Backend) loadCommit(next *types.BlockMeta) (*types.LightBlock, error) {
	height := next.Header.Height
	commit := chaindb.LoadCommit(b.Blocks, height)
	set, err := chaindb.LoadValidatorsFast(b.States, height)
	if err != nil {
		return nil, fmt.Errorf("read the validators of height %d: %w", height, err)
	}
	if commit != nil { // the following block may have misstated it
		commit = chainproof.CommitFor(next.Header.ChainID, set, next.BlockID, height, commit)
	}
	if commit == nil || !bytes.Equal(set.Hash(), next.Header.ValidatorsHash) {
		return nil, fmt.Errorf("the commit of block %d is %w, or does not match its %d validators", height, chaindb.ErrMissing, len(set.Validators))
	}
	return &types.LightBlock{SignedHeader: &types.SignedHeader{Header: &next.Header, Commit: commit}, ValidatorSet: set}, nil
}

// proofVotes converts a commit and its validator set to the proof format.
func proofVotes(commit *types.Commit, set *types.ValidatorSet) (wire.ProofCommit, []wire.ProofValidator) {
	validators := make([]wire.ProofValidator, len(set.Validators))
	for i, v := range set.Validators {
		sig := commit.Signatures[i]
		out := wire.ProofValidator{PublicKey: v.PubKey.Bytes(), Power: uint64(v.VotingPower), Vote: voteNames[sig.BlockIDFlag], Signature: wire.Bytes{}}
		if sig.BlockIDFlag != types.BlockIDFlagAbsent {
			out.Time, out.Signature = proofTime(sig.Timestamp), sig.Signature
		}
		validators[i] = out
	}
	return wire.ProofCommit{Round: uint32(commit.Round), Parts: proofParts(commit.BlockID.PartSetHeader)}, validators
}

// pathTo converts CometBFT's Merkle proof to a path of left and right steps. The path omits the leaf's index
// and the number of leaves, because the root does not commit to them.
func pathTo(root, leaf []byte, p merkle.Proof) ([]wire.MerkleStep, error) {
	if err := p.Verify(root, leaf); err != nil {
		return nil, fmt.Errorf("their Merkle root does not match the hash in the header: %w", err)
	}
	sides := make([]string, 0, len(p.Aunts)) // from the root
	for index, total := p.Index, p.Total; total > 1; {
		left := int64(1) << (bits.Len64(uint64(total-1)) - 1) // the largest power of two below total
		if index < left {
			sides, total = append(sides, wire.SideRight), left
		} else {
			sides = append(sides, wire.SideLeft)
			index = index - left
			total = total - left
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
		LastBlockID:    wire.ProofBlockID{Hash: nonNil(h.LastBlockID.Hash), Parts: proofParts(h.LastBlockID.PartSetHeader)},
		LastCommitHash: nonNil(h.LastCommitHash), DataHash: nonNil(h.DataHash), ValidatorsHash: nonNil(h.ValidatorsHash),
		NextValidatorsHash: nonNil(h.NextValidatorsHash), ConsensusHash: nonNil(h.ConsensusHash), AppHash: nonNil(h.AppHash),
		LastResultsHash: nonNil(h.LastResultsHash), EvidenceHash: nonNil(h.EvidenceHash), ProposerAddress: nonNil(h.ProposerAddress),
	}
}

func proofParts(p types.PartSetHeader) wire.ProofParts {
	return wire.ProofParts{Total: p.Total, Hash: nonNil(p.Hash)}
}

// nonNil returns a copy of b that is never nil, so that JSON has "0x" instead of null.
func nonNil(b []byte) wire.Bytes { return append(wire.Bytes{}, b...) }

func proofTime(t time.Time) string { return t.UTC().Format(time.RFC3339Nano) }
