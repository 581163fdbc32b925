package eth

import (
	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/common/hexutil"
	"github.com/ethereum/go-ethereum/core/types"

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
// immutable and uses about 80 bytes per transaction. An outline is a Block without a header; see API.outline.
type Block struct {
	Header Header
	Size   uint64
	Hashes []common.Hash
	places []place
	gas    uint64 // used by all places
	logs   uint32 // of all places
}

// A place holds the data that a receipt needs from its block and transaction.
type place struct {
	cumulative uint64 // gas used up to and including this transaction
	firstLog   uint32
	envelope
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
// parts of c do not belong to one block.
func NewBlock(net *ledger.Network, c *Content) (*Block, error) {
	if err := c.check(); err != nil {
		return nil, err
	}
	a := newAssembler(len(c.Raw))
	own := feed.WireEvents(c.Events)
	a.addBloom(own)
	a.block.logs = countLogs(own)
	for i, r := range c.Receipts {
		a.add(r, skimEnvelope(net, c.Raw[i], ledger.Code(r.Code)))
	}
	return a.finish(&wire.Block{
		Height: uint64(c.Height), Hash: c.Hash, ParentHash: c.Parent, Time: uint64(c.Time),
		Proposer: c.Proposer, AppHash: c.AppHash, SizeBytes: c.SizeBytes,
	}, c.Raw), nil
}

// addPlace adds the next transaction to a block under construction.
func (b *Block) addPlace(e envelope, logs uint32) {
	b.gas += e.gasUsed
	b.places = append(b.places, place{b.gas, b.logs, e})
	b.logs += logs
}

// addReceipt is like addPlace, and also records the transaction's hash.
func (b *Block) addReceipt(r *wire.Receipt, e envelope) {
	b.Hashes = append(b.Hashes, common.Hash(r.Hash))
	b.addPlace(e, countLogs(r.Events))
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
		out[i] = committedTransaction(net, raw, c.Receipts[i])
	}
	return out, nil
}

// PlaceOf returns the position of the transaction that has this receipt.
func PlaceOf(r *wire.Receipt) *Place {
	return &Place{ledger.Height(r.Height), r.BlockHash, ledger.UnixTime(r.BlockTime), r.Index, r.Sender}
}
