package chaindb

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"slices"

	sm "github.com/cometbft/cometbft/state"
	"github.com/cometbft/cometbft/types"

	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/ledger/store/pebbledb"
)

// This file reads a piece of a committed block without decoding and hashing the rest. Transactions and votes are
// verified against a hash. If that fails, LoadBlock decides whether the block is damaged or only unusually encoded.

// LoadMeta reads a block's header, size and number of transactions.
func LoadMeta(s sm.BlockStore, height ledger.Height) (meta *types.BlockMeta, err error) {
	defer pebbledb.Recover(&err, readingBlock, height)
	if meta = s.LoadBlockMeta(int64(height)); meta == nil {
		return nil, missingBlock(s, height)
	}
	return meta, nil
}

// LoadLastVotes reads the signatures of the commit that a block contains.
func LoadLastVotes(s sm.BlockStore, meta *types.BlockMeta) (_ *types.Commit, err error) {
	height := meta.Header.Height
	defer pebbledb.Recover(&err, readingBlock, height)
	if stored := s.LoadBlockCommit(height - 1); stored != nil {
		if votes := (&types.Commit{Signatures: stored.Signatures}); bytes.Equal(votes.Hash(), meta.Header.LastCommitHash) {
			return votes, nil
		}
	}
	_, block, err := LoadBlock(s, ledger.Height(height))
	if err != nil {
		return nil, err
	}
	return block.LastCommit, nil
}

// LoadTxs reads the first n transactions of a block. It is an error if the block has fewer.
func LoadTxs(s sm.BlockStore, meta *types.BlockMeta, n int) (txs [][]byte, err error) {
	height := meta.Header.Height
	defer pebbledb.Recover(&err, readingBlock, height)
	r := txReader{store: s, height: height, root: meta.BlockID.PartSetHeader.Hash}
	txs = make([][]byte, 0, min(n, meta.NumTxs))
	if r.read(n, func(tx []byte) { txs = append(txs, tx) }) && (n < meta.NumTxs) == (r.left > 0) {
		return txs, nil
	}
	_, block, err := LoadBlock(s, ledger.Height(height))
	if err != nil {
		return nil, err
	}
	if len(block.Txs) != meta.NumTxs || n > meta.NumTxs {
		return nil, fmt.Errorf("block %d has %d transactions, but other records refer to %d", height, len(block.Txs), max(n, meta.NumTxs))
	}
	return block.Txs[:n].ToSliceOfBytes(), nil
}

// LoadTx reads the transaction at a position, which must have the given hash.
func LoadTx(s sm.BlockStore, at ledger.Place, hash crypto.Hash) (raw []byte, err error) {
	defer pebbledb.Recover(&err, readingBlock, at.Height)
	r := txReader{store: s, height: int64(at.Height)}
	if r.read(int(at.Index)+1, func(tx []byte) { raw = tx }) && crypto.Keccak256(raw) == hash {
		return bytes.Clone(raw), nil // so that the caller does not retain a whole part
	}
	_, block, err := LoadBlock(s, at.Height)
	if err != nil {
		return nil, err
	}
	if int(at.Index) >= len(block.Txs) || crypto.Keccak256(block.Txs[at.Index]) != hash {
		return nil, fmt.Errorf("block %d has no transaction %d with the hash %s, although the receipt index refers to it", at.Height, at.Index, hash)
	}
	return block.Txs[at.Index], nil
}

// The protobuf tags of Block.header, Block.data and Data.txs.
const (
	tagHeader = 0x0a
	tagData   = 0x12
	tagTx     = 0x0a
)

// txReader reads transactions from the stored parts of a canonically encoded block, and loads each part on demand.
type txReader struct {
	store  sm.BlockStore
	height int64
	root   []byte // verifies each part; nil if the caller verifies the transaction
	parts  int    // loaded so far
	rest   []byte // unread bytes of the current part
	left   int    // unread bytes of Block.data
}

// read visits the first n transactions, and reports whether it could.
func (r *txReader) read(n int, visit func(tx []byte)) (ok bool) {
	if _, ok = r.field(tagHeader); !ok {
		return false
	}
	if r.left, ok = r.length(tagData); !ok {
		return false
	}
	for range n {
		tx, ok := r.field(tagTx)
		if !ok || r.left < 0 {
			return false
		}
		visit(tx)
	}
	return true
}

// field reads a length-delimited field.
func (r *txReader) field(tag byte) ([]byte, bool) {
	size, ok := r.length(tag)
	if !ok {
		return nil, false
	}
	return r.take(size)
}

// length reads a field's tag and length.
func (r *txReader) length(tag byte) (size int, ok bool) {
	if b, ok := r.take(1); !ok || b[0] != tag {
		return 0, false
	}
	for i := range binary.MaxVarintLen32 - 1 { // 28 bits exceed the largest block
		b, ok := r.take(1)
		if !ok {
			break
		}
		if size |= int(b[0]&0x7f) << (7 * i); b[0] < 0x80 {
			return size, true
		}
	}
	return 0, false
}

// take reads n bytes, and copies them only if they span parts.
func (r *txReader) take(n int) (out []byte, ok bool) {
	r.left -= n
	for n > len(r.rest) {
		out, n = append(out, r.rest...), n-len(r.rest)
		part := r.store.LoadBlockPart(r.height, r.parts)
		if part == nil || int(part.Index) != r.parts || r.root != nil && part.Proof.Verify(r.root, part.Bytes) != nil {
			return nil, false
		}
		r.rest, r.parts = part.Bytes, r.parts+1
	}
	end := slices.Clip(r.rest[:n])
	if r.rest = r.rest[n:]; out == nil {
		return end, true
	}
	return append(out, end...), true
}
