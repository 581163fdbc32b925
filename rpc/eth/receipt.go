package eth

import (
	"bytes"

	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/common/hexutil"
	"github.com/ethereum/go-ethereum/core/types"

	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/rpc/wire"
)

// Receipt is a receipt in Ethereum's form. Status is 0x1 for applied and 0x0
// for refused; ledger_getReceipt gives the reason.
type Receipt struct {
	BlockHash         common.Hash     `json:"blockHash"`
	BlockNumber       hexutil.Uint64  `json:"blockNumber"`
	TransactionHash   common.Hash     `json:"transactionHash"`
	TransactionIndex  hexutil.Uint64  `json:"transactionIndex"`
	Type              hexutil.Uint64  `json:"type"`
	From              common.Address  `json:"from"`
	To                *common.Address `json:"to"`
	Status            hexutil.Uint64  `json:"status"`
	GasUsed           hexutil.Uint64  `json:"gasUsed"`
	CumulativeGasUsed hexutil.Uint64  `json:"cumulativeGasUsed"`
	EffectiveGasPrice hexutil.Uint64  `json:"effectiveGasPrice"` // always zero
	ContractAddress   *common.Address `json:"contractAddress"`   // always null
	Logs              []*Log          `json:"logs"`
	LogsBloom         types.Bloom     `json:"logsBloom"`
	Partial           bool            `json:"partial,omitempty"` // a bound key is shown only its part of the transaction
}

// Receipt converts r, which must be one of this block's receipts. ok is false
// if its index is out of range.
func (b *Block) Receipt(r *wire.Receipt) (out *Receipt, ok bool) {
	if int(r.Index) >= len(b.places) {
		return nil, false
	}
	at := &b.places[r.Index]
	logs := logsOf(r, at.firstLog)
	out = &Receipt{
		BlockHash: common.Hash(r.BlockHash), BlockNumber: hexutil.Uint64(r.Height),
		TransactionHash: common.Hash(r.Hash), TransactionIndex: hexutil.Uint64(r.Index),
		Type: hexutil.Uint64(at.kind), From: common.Address(r.Sender), To: new(at.to),
		GasUsed: hexutil.Uint64(at.gasUsed), CumulativeGasUsed: hexutil.Uint64(at.cumulative),
		Logs: logs, LogsBloom: bloomOf(logs), Partial: at.partial,
	}
	if ledger.Code(r.Code) == ledger.Applied {
		out.Status = hexutil.Uint64(types.ReceiptStatusSuccessful)
	}
	return out, true
}

// The transaction and receipt roots are computed as in Ethereum, from the data that this package returns. A
// native envelope is treated as an EIP-2718 typed transaction. A block therefore has the empty-trie root if and
// only if it has no transactions. Validators do not sign these roots.

// rawList adapts a block's raw transactions for types.DeriveSha.
type rawList [][]byte

func (l rawList) Len() int { return len(l) }

// EncodeIndex implements types.DerivableList. A zero-length transaction needs special handling, because a trie
// cannot hold empty values. Only dishonest validators could include such a transaction in a block.
func (l rawList) EncodeIndex(i int, w *bytes.Buffer) {
	if len(l[i]) == 0 {
		w.WriteByte(0x80) // the empty string in RLP
		return
	}
	w.Write(l[i])
}

func addressOf(a [common.AddressLength]byte) *common.Address { return (*common.Address)(&a) }
