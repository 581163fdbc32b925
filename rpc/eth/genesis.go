package eth

import (
	"bytes"
	"encoding/binary"
	"io"
	"iter"
	"sync"

	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/core/types"
	gethcrypto "github.com/ethereum/go-ethereum/crypto"
	"github.com/ethereum/go-ethereum/rlp"

	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/rpc/feed"
	"github.com/tallystick/tallystick/rpc/jsonrpc"
)

// A genesis can have millions of balances, and each is a log of block 0. The node has their events in memory, but
// the logs are several times as large. The code in this file therefore converts one log at a time, and needs the
// same memory for a genesis of any size. It serves unbound keys on a network that is not a successor; see opening.go
// for the other cases.

// genesisEvents is block 0 with all its events.
type genesisEvents struct{ *feed.BlockResults }

// wholeGenesis returns block 0, or nil on a successor network.
func (a *API) wholeGenesis() (*genesisEvents, error) {
	done, err := a.node.BlockResults(0)
	if err != nil || done.Opening != nil {
		return nil, err
	}
	return &genesisEvents{done}, nil
}

// logEvents yields the events that are logs, with their log indexes.
func (g genesisEvents) logEvents(yield func(uint32, *ledger.Event) bool) {
	index := uint32(0)
	for i := range g.Events {
		if e := &g.Events[i]; isLog(e) {
			if !yield(index, e) {
				return
			}
			index++
		}
	}
}

// logs yields the logs that match a filter.
func (g genesisEvents) logs(f *Filter) iter.Seq[*Log] {
	at := Place{Block: g.Hash, Time: g.Time}
	return func(yield func(*Log) bool) {
		for index, e := range g.logEvents {
			if f.matchesEvent(e) && !yield(at.log(g.Hash, e, index)) {
				return
			}
		}
	}
}

// firstLogs returns up to n of the logs that match a filter.
func (g genesisEvents) firstLogs(f *Filter, n int) (logs []*Log) {
	for log := range g.logs(f) {
		if logs = append(logs, log); len(logs) == n {
			break
		}
	}
	return logs
}

// streamGenesisReceipt returns the receipt of block 0's transaction.
func (a *API) streamGenesisReceipt(g genesisEvents) jsonrpc.Stream {
	return func(w io.Writer) error {
		receipt := receiptOfGenesis(Genesis(g.Hash, g.Time, nil), false)
		receipt.LogsBloom = a.genesisDigests.of(g).bloom
		return streamReceipt(*receipt, g.logs(&Filter{}))(w)
	}
}

// wholeGenesisBlock returns block 0 in Ethereum's form.
func (a *API) wholeGenesisBlock(g genesisEvents) (*Block, error) {
	block, err := NewBlock(a.node.Network(), Genesis(g.Hash, g.Time, nil))
	if err != nil {
		return nil, err
	}
	digests := a.genesisDigests.of(g)
	block.Header.LogsBloom, block.Header.ReceiptsRoot = digests.bloom, digests.receiptsRoot
	return block, nil
}

// genesisDigests holds the fields of block 0's header that depend on its logs. They are computed on first use.
type genesisDigests struct {
	once         sync.Once
	bloom        types.Bloom
	receiptsRoot common.Hash
}

func (d *genesisDigests) of(g genesisEvents) *genesisDigests {
	d.once.Do(func() {
		bloom := newAssembler(0)
		for _, e := range g.logEvents {
			bloom.addToBloom(&d.bloom, e)
		}
		d.receiptsRoot = g.receiptsRoot(d.bloom)
	})
	return d
}

// receiptsRoot returns what types.DeriveSha would for block 0's receipt, without encoding that receipt in memory. A
// trie with one value is a single leaf, so its root is the hash of this RLP list:
//
//	[path, rlp([status, cumulative gas, bloom, [log, …]])]
func (g genesisEvents) receiptsRoot(bloom types.Bloom) common.Hash {
	var logsBytes byteCounter
	g.encodeLogs(&logsBytes)
	// enclose prepends the header of an RLP item that contains start and the logs.
	enclose := func(kind byte, start []byte) []byte {
		return append(rlpHeader(kind, uint64(len(start))+uint64(logsBytes)), start...)
	}
	fields := rlp.AppendUint64(rlp.AppendUint64(nil, types.ReceiptStatusSuccessful), genesisTx.Gas())
	fields = append(append(fields, rlpHeader(rlpString, types.BloomByteLength)...), bloom[:]...)
	receipt := enclose(rlpList, append(fields, enclose(rlpList, nil)...))
	path := []byte{rlpString + 2, 0x20, 0x80} // the flag of a leaf, and the encoding of the index 0
	leaf := enclose(rlpList, append(path, enclose(rlpString, receipt)...))

	hash := gethcrypto.NewKeccakState()
	hash.Write(leaf)
	g.encodeLogs(hash)
	return common.Hash(hash.Sum(nil))
}

// encodeLogs writes the consensus encoding of each log to a writer that cannot fail.
func (g genesisEvents) encodeLogs(out io.Writer) {
	var w rlp.EncoderBuffer
	var encoded []byte
	for _, e := range g.logEvents {
		w.Reset(nil)
		encodeLog(w, e)
		encoded = w.AppendToBytes(encoded[:0])
		_, _ = out.Write(encoded)
	}
}

// The first byte of an empty RLP string, and of an empty list.
const (
	rlpString = 0x80
	rlpList   = 0xc0
)

// rlpHeader returns the header of an RLP string or list with size bytes of content.
func rlpHeader(kind byte, size uint64) []byte {
	const maxShort = 55
	if size <= maxShort {
		return []byte{kind + byte(size)}
	}
	digits := bytes.TrimLeft(binary.BigEndian.AppendUint64(nil, size), "\x00")
	return append([]byte{kind + maxShort + byte(len(digits))}, digits...)
}

// byteCounter counts the bytes that are written to it.
type byteCounter uint64

func (n *byteCounter) Write(p []byte) (int, error) {
	*n += byteCounter(len(p))
	return len(p), nil
}
