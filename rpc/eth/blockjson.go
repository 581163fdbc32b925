package eth

import (
	"bytes"
	"encoding/hex"
	"encoding/json"
	"strconv"

	"github.com/ethereum/go-ethereum/common/hexutil"
	"github.com/holiman/uint256"

	"github.com/tallystick/tallystick/rpc/jsonrpc"
)

// A block's list of transactions, and the logs of block 0, are encoded without reflection, which would cost more than
// reading the block. The output is identical to that of encoding/json, which a test verifies.

// Buffer sizes that fit a hash, and most transactions.
const (
	hashJSONBytes        = 70
	transactionJSONBytes = 900
)

// encode encodes the block. list appends the items of its transaction list, each followed by a comma.
func (b *Block) encode(itemBytes int, list func(out []byte) ([]byte, error)) (jsonrpc.RawResult, error) {
	const opening = `"transactions":[`
	empty, err := json.Marshal(b.WithTransactions([]*Transaction{}))
	if err != nil {
		return nil, err
	}
	at := bytes.LastIndex(empty, []byte(opening)) + len(opening)
	out, err := list(append(make([]byte, 0, len(empty)+itemBytes*len(b.Hashes)), empty[:at]...))
	if err != nil {
		return nil, err
	}
	return append(bytes.TrimSuffix(out, []byte{','}), empty[at:]...), nil
}

// encodeWithHashes returns the encoding of WithHashes.
func (b *Block) encodeWithHashes() (jsonrpc.RawResult, error) {
	return b.encode(hashJSONBytes, func(out []byte) ([]byte, error) {
		for i := range b.Hashes {
			out = append(appendData(out, "", b.Hashes[i][:]), ',')
		}
		return out, nil
	})
}

// appendJSON appends a committed transaction that is not partial.
func (t *Transaction) appendJSON(out []byte) []byte {
	out = appendData(out, `{"blockHash":`, t.BlockHash[:])
	out = appendUint(out, `,"blockNumber":`, *t.BlockNumber)
	out = appendUint(out, `,"blockTimestamp":`, *t.BlockTimestamp)
	out = appendUint(out, `,"transactionIndex":`, *t.TransactionIndex)
	out = appendData(out, `,"hash":`, t.Hash[:])
	out = appendUint(out, `,"type":`, t.Type)
	out = appendData(out, `,"from":`, t.From[:])
	out = appendData(out, `,"to":`, t.To[:])
	out = appendUint(out, `,"nonce":`, t.Nonce)
	out = appendBig(out, `,"value":`, &t.Value)
	out = appendData(out, `,"input":`, t.Input)
	out = appendUint(out, `,"gas":`, t.Gas)
	out = appendBig(out, `,"gasPrice":`, &t.GasPrice)
	if t.AccessList != nil {
		out = appendBig(out, `,"maxFeePerGas":`, t.MaxFeePerGas)
		out = appendBig(out, `,"maxPriorityFeePerGas":`, t.MaxPriorityFeePerGas)
		out = append(out, `,"accessList":[]`...)
	}
	out = appendUint(out, `,"chainId":`, t.ChainID)
	out = appendBig(out, `,"v":`, &t.V)
	out = appendBig(out, `,"r":`, &t.R)
	out = appendBig(out, `,"s":`, &t.S)
	if t.YParity != nil {
		out = appendUint(out, `,"yParity":`, *t.YParity)
	}
	return append(out, '}')
}

// appendJSON appends a log, which has three topics.
func (l *Log) appendJSON(out []byte) []byte {
	out = appendData(out, `{"address":`, l.Address[:])
	out = appendData(out, `,"topics":[`, l.Topics[0][:])
	out = appendData(out, `,`, l.Topics[1][:])
	out = appendData(out, `,`, l.Topics[2][:])
	out = appendData(out, `],"data":`, l.Data)
	out = appendUint(out, `,"blockNumber":`, l.BlockNumber)
	out = appendData(out, `,"transactionHash":`, l.TransactionHash[:])
	out = appendUint(out, `,"transactionIndex":`, l.TransactionIndex)
	out = appendData(out, `,"blockHash":`, l.BlockHash[:])
	out = appendUint(out, `,"blockTimestamp":`, l.BlockTimestamp)
	out = appendUint(out, `,"logIndex":`, l.LogIndex)
	return append(out, `,"removed":false}`...)
}

func appendData(out []byte, key string, data []byte) []byte {
	return append(hex.AppendEncode(append(append(out, key...), `"0x`...), data), '"')
}

func appendUint(out []byte, key string, n hexutil.Uint64) []byte {
	return append(strconv.AppendUint(append(append(out, key...), `"0x`...), uint64(n), 16), '"')
}

func appendBig(out []byte, key string, value *hexutil.U256) []byte {
	n := (*uint256.Int)(value)
	if n.IsUint64() {
		return appendUint(out, key, hexutil.Uint64(n.Uint64()))
	}
	return append(append(append(append(out, key...), '"'), n.Hex()...), '"')
}
