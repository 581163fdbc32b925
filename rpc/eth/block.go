package eth

import (
	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/common/bitutil"
	"github.com/ethereum/go-ethereum/common/hexutil"
	"github.com/ethereum/go-ethereum/core/types"
	"github.com/ethereum/go-ethereum/trie"

	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/rpc/feed"
	"github.com/tallystick/tallystick/rpc/wire"
)

// Header is a block header as sent to newHeads subscribers.
type Header struct {
	Number           hexutil.Uint64   `json:"number"`
	Hash             common.Hash      `json:"hash"` // CometBFT's block hash
	ParentHash       common.Hash      `json:"parentHash"`
	Timestamp        hexutil.Uint64   `json:"timestamp"`
	Miner            common.Address   `json:"miner"`     // the proposer's consensus address; zero in block 0
	StateRoot        common.Hash      `json:"stateRoot"` // the header's AppHash: the state before this block
	TransactionsRoot common.Hash      `json:"transactionsRoot"`
	ReceiptsRoot     common.Hash      `json:"receiptsRoot"`
	LogsBloom        types.Bloom      `json:"logsBloom"`
	GasLimit         hexutil.Uint64   `json:"gasLimit"`
	GasUsed          hexutil.Uint64   `json:"gasUsed"`
	BaseFeePerGas    hexutil.Uint64   `json:"baseFeePerGas"` // always zero
	ExtraData        hexutil.Bytes    `json:"extraData"`
	Difficulty       hexutil.Uint64   `json:"difficulty"`
	MixHash          common.Hash      `json:"mixHash"`
	Nonce            types.BlockNonce `json:"nonce"`
	Sha3Uncles       common.Hash      `json:"sha3Uncles"`
	Partial          bool             `json:"partial,omitempty"` // the block has only a bound key's transactions
}

// Block is the cacheable part of a block: its header, its transaction hashes,
// and the data that each receipt needs from the rest of the block. It is
// immutable and uses about 100 bytes per transaction.
type Block struct {
	Header Header
	Size   uint64
	Hashes []common.Hash
	places []place
}

// A place holds the data that a receipt needs from its block and transaction.
type place struct {
	cumulative uint64 // gas used up to and including this transaction
	firstLog   uint32
	kind       byte
	partial    bool
	to         *common.Address
}

// RPCBlock is a block as eth_getBlockByNumber returns it.
type RPCBlock struct {
	*Header
	Size            hexutil.Uint64 `json:"size"`
	TotalDifficulty hexutil.Uint64 `json:"totalDifficulty"`
	Transactions    any            `json:"transactions"` // hashes, or transactions
	Uncles          []common.Hash  `json:"uncles"`
}

// NewBlock converts a block to Ethereum's form. It returns an error if the
// parts of c do not belong to one block. It takes about 10 µs per transaction.
func NewBlock(net *ledger.Network, c *Content) (*Block, error) {
	if err := c.check(); err != nil {
		return nil, err
	}
	return assembleBlock(c, func(i int) *fields { return fieldsOf(net, c.Raw[i], c.Receipts[i].Hash) }), nil
}

// assembleBlock implements NewBlock. fieldsAt returns what is shown of the transaction at an index.
func assembleBlock(c *Content, fieldsAt func(i int) *fields) *Block {
	b := &Block{Size: c.SizeBytes, Hashes: make([]common.Hash, len(c.Raw)), places: make([]place, len(c.Raw))}
	own := NewLogs(&feed.BlockResults{Height: c.Height, Hash: c.Hash, Events: c.Events})
	bloom := bloomOf(own)
	logs := uint32(len(own))
	gas := uint64(0)
	receipts := make(types.Receipts, len(c.Raw))
	for i, r := range c.Receipts {
		f := fieldsAt(i)
		gas += f.used
		b.Hashes[i] = common.Hash(r.Hash)
		b.places[i] = place{gas, logs, f.kind, f.partial, f.to}
		receipts[i] = consensusReceipt(&b.places[i], r)
		bitutil.ORBytes(bloom[:], bloom[:], receipts[i].Bloom[:])
		logs += countLogs(r.Events)
	}
	b.Header = Header{
		Number: hexutil.Uint64(c.Height), Hash: common.Hash(c.Hash), ParentHash: common.Hash(c.Parent),
		Timestamp: hexutil.Uint64(c.Time), Miner: common.BytesToAddress(c.Proposer), StateRoot: common.Hash(c.AppHash),
		TransactionsRoot: types.DeriveSha(rawList(c.Raw), trie.NewStackTrie(nil)),
		ReceiptsRoot:     types.DeriveSha(receipts, trie.NewStackTrie(nil)),
		LogsBloom:        bloom, GasLimit: hexutil.Uint64(GasLimit), GasUsed: hexutil.Uint64(gas),
		ExtraData: hexutil.Bytes{}, Sha3Uncles: types.EmptyUncleHash,
	}
	return b
}

// gasUsed returns the gas of the transaction at an index.
func (b *Block) gasUsed(index uint32) uint64 {
	if index == 0 {
		return b.places[0].cumulative
	}
	return b.places[index].cumulative - b.places[index-1].cumulative
}

// WithHashes returns the block with its transaction hashes.
func (b *Block) WithHashes() *RPCBlock { return b.shown(b.Hashes) }

// WithTransactions returns the block with txs, which must be its transactions.
func (b *Block) WithTransactions(txs []*Transaction) *RPCBlock { return b.shown(txs) }

func (b *Block) shown(transactions any) *RPCBlock {
	return &RPCBlock{Header: &b.Header, Size: hexutil.Uint64(b.Size), Transactions: transactions, Uncles: []common.Hash{}}
}

// Transactions returns a block's transactions in order. It recovers no signers.
func Transactions(net *ledger.Network, c *Content) ([]*Transaction, error) {
	if err := c.check(); err != nil {
		return nil, err
	}
	out := make([]*Transaction, len(c.Raw))
	for i, raw := range c.Raw {
		out[i] = NewTransaction(net, raw, c.Receipts[i].Hash, PlaceOf(c.Receipts[i]))
	}
	return out, nil
}

// PlaceOf returns the position of the transaction that has this receipt.
func PlaceOf(r *wire.Receipt) *Place {
	return &Place{ledger.Height(r.Height), r.BlockHash, ledger.UnixTime(r.BlockTime), r.Index, r.Sender}
}
