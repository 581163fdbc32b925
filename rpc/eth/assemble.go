package eth

import (
	"bytes"

	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/common/bitutil"
	"github.com/ethereum/go-ethereum/common/hexutil"
	"github.com/ethereum/go-ethereum/core/types"
	"github.com/ethereum/go-ethereum/rlp"
	"github.com/ethereum/go-ethereum/trie"

	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/rpc/wire"
)

// assembler builds a Block from its receipts, one at a time, without retaining them or converting their logs.
type assembler struct {
	block    *Block
	bloom    types.Bloom
	receipts *types.ListHashStream
	current  *wire.Receipt            // the receipt that is being added
	kinds    map[logKind]*types.Bloom // saves half of the hashing for Bloom filters
	scratch  struct {                 // buffers that would otherwise be allocated for each log
		topics [3]common.Hash
		hash   [6]byte
	}
}

// logKind is what many logs of a block have in common.
type logKind struct {
	asset crypto.Address
	topic common.Hash
}

// newAssembler starts a block of n transactions.
func newAssembler(n int) *assembler {
	return &assembler{
		block:    &Block{Hashes: make([]common.Hash, 0, n), places: make([]place, 0, n)},
		receipts: types.NewListHashStream(trie.NewStackTrie(nil)), kinds: map[logKind]*types.Bloom{},
	}
}

// add adds the next transaction.
func (a *assembler) add(r *wire.Receipt, e envelope) {
	a.block.addReceipt(r, e)
	a.current = r
	a.receipts.Update(a)
}

// Len implements types.DerivableList.
func (a *assembler) Len() int { return len(a.block.places) }

// EncodeIndex implements types.DerivableList for the current receipt, in Ethereum's consensus encoding.
func (a *assembler) EncodeIndex(i int, out *bytes.Buffer) {
	at, r := &a.block.places[i], a.current
	if at.kind != types.LegacyTxType {
		out.WriteByte(at.kind)
	}
	w := rlp.NewEncoderBuffer(out)
	receipt := w.List()
	w.WriteBool(ledger.Code(r.Code) == ledger.Applied)
	w.WriteUint64(at.cumulative)
	bloom := a.addBloom(r.Events)
	w.WriteBytes(bloom[:])
	logs := w.List()
	for i := range r.Events {
		if e := &r.Events[i].Event; isLog(e) {
			encodeLog(w, e)
		}
	}
	w.ListEnd(logs)
	w.ListEnd(receipt)
	_ = w.Flush() // writing to a bytes.Buffer cannot fail
}

func encodeLog(w rlp.EncoderBuffer, e *ledger.Event) {
	topics, data := topicsOf(e), dataOf(e)
	log := w.List()
	w.WriteBytes(e.Asset[:])
	list := w.List()
	for i := range topics {
		w.WriteBytes(topics[i][:])
	}
	w.ListEnd(list)
	w.WriteBytes(data[:])
	w.ListEnd(log)
}

// addBloom returns the Bloom filter of the events' logs, and adds it to the block's.
func (a *assembler) addBloom(events []wire.Event) (bloom types.Bloom) {
	for i := range events {
		if e := &events[i].Event; isLog(e) {
			a.addToBloom(&bloom, e)
		}
	}
	bitutil.ORBytes(a.bloom[:], a.bloom[:], bloom[:])
	return bloom
}

// addToBloom adds an event's log to a Bloom filter.
func (a *assembler) addToBloom(bloom *types.Bloom, e *ledger.Event) {
	s := &a.scratch
	s.topics = topicsOf(e)
	kind := logKind{e.Asset, s.topics[0]}
	shared := a.kinds[kind]
	if shared == nil {
		shared = new(types.Bloom)
		shared.AddWithBuffer(e.Asset[:], &s.hash)
		shared.AddWithBuffer(s.topics[0][:], &s.hash)
		a.kinds[kind] = shared
	}
	bitutil.ORBytes(bloom[:], bloom[:], shared[:])
	bloom.AddWithBuffer(s.topics[1][:], &s.hash)
	bloom.AddWithBuffer(s.topics[2][:], &s.hash)
}

// finish returns the block, with the header's fields and the root of the given transactions.
func (a *assembler) finish(h *wire.Block, raw [][]byte) *Block {
	b := a.block
	b.Size = h.SizeBytes
	b.Header = Header{
		Number: hexutil.Uint64(h.Height), Hash: common.Hash(h.Hash), ParentHash: common.Hash(h.ParentHash),
		Timestamp: hexutil.Uint64(h.Time), Miner: common.BytesToAddress(h.Proposer), StateRoot: common.Hash(h.AppHash),
		TransactionsRoot: types.DeriveSha(rawList(raw), trie.NewStackTrie(nil)), ReceiptsRoot: a.receipts.Hash(),
		LogsBloom: a.bloom, GasLimit: hexutil.Uint64(GasLimit), GasUsed: hexutil.Uint64(b.gas),
		ExtraData: hexutil.Bytes{}, Sha3Uncles: types.EmptyUncleHash,
	}
	return b
}
