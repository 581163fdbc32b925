package backend

import (
	"cmp"

	cmttypes "github.com/cometbft/cometbft/types"

	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/node/comet/chaindb"
	"github.com/tallystick/tallystick/node/storage/index"
	"github.com/tallystick/tallystick/rpc/native"
	"github.com/tallystick/tallystick/rpc/wire"
)

func (b *Backend) HeightOf(hash crypto.Hash) (ledger.Height, bool, error) {
	height, ok, err := b.Index.HeightOf(hash)
	return height, ok, cmp.Or(err, b.checkRetained(height))
}

func (b *Backend) Summary(height ledger.Height) (*native.BlockSummary, error) {
	meta, err := b.meta(height)
	if err != nil || meta == nil {
		return nil, err
	}
	return &native.BlockSummary{Block: BlockOf(meta), Count: meta.NumTxs}, nil
}

func (b *Backend) Block(height ledger.Height) (*wire.Block, error) {
	meta, txs, err := b.transactions(height, native.WholeBlock)
	if err != nil || meta == nil {
		return nil, err
	}
	out := BlockOf(meta)
	for _, tx := range txs {
		out.Transactions = append(out.Transactions, crypto.Keccak256(tx))
	}
	return &out, nil
}

func (b *Backend) Raw(height ledger.Height, n int) ([][]byte, error) {
	_, txs, err := b.transactions(height, n)
	return txs, err
}

func (b *Backend) RawAt(at ledger.Place, hash crypto.Hash) ([]byte, error) {
	raw, err := chaindb.LoadTx(b.Blocks, at, hash)
	if err := cmp.Or(b.checkRead(at.Height, err), b.memory.Fit(transactionFactor*len(raw))); err != nil {
		return nil, err
	}
	return raw, nil
}

func (b *Backend) ScanReceipts(height ledger.Height, from, to int, visit func(*wire.Receipt) bool) error {
	out := &wire.Receipt{Events: []wire.Event{}}
	err := b.Index.ScanReceipts(height, from, to, func(r *index.Receipt) bool {
		convertReceipt(out, r)
		return visit(out)
	})
	return cmp.Or(b.checkRetained(height), err)
}

func (b *Backend) SkimReceipts(height ledger.Height, n int, also func(*ledger.Event) bool, visit func(ledger.Code, uint32)) error {
	err := b.Index.SkimReceipts(height, n, also, visit)
	return cmp.Or(b.checkRetained(height), err)
}

// meta reads a block's header. It returns nil if height is 0 or is not indexed yet.
func (b *Backend) meta(height ledger.Height) (*cmttypes.BlockMeta, error) {
	if height == 0 || height > b.Height() {
		return nil, nil
	}
	meta, err := chaindb.LoadMeta(b.Blocks, height)
	return meta, b.checkRead(height, err)
}

// fitBlock is like meta, and also reserves the memory for reading the block.
func (b *Backend) fitBlock(height ledger.Height) (*cmttypes.BlockMeta, error) {
	meta, err := b.meta(height)
	if err != nil || meta == nil {
		return nil, err
	}
	return meta, b.memory.Fit(blockFactor * meta.BlockSize)
}

// transactions is like meta, and also reads the first n transactions.
func (b *Backend) transactions(height ledger.Height, n int) (*cmttypes.BlockMeta, [][]byte, error) {
	meta, err := b.fitBlock(height)
	if err != nil || meta == nil {
		return nil, nil, err
	}
	if n == native.WholeBlock {
		n = meta.NumTxs
	}
	txs, err := chaindb.LoadTxs(b.Blocks, meta, n)
	return meta, txs, b.checkRead(height, err)
}

// load reads all of an indexed block.
func (b *Backend) load(height ledger.Height) (*cmttypes.BlockMeta, *cmttypes.Block, error) {
	meta, block, err := chaindb.LoadBlock(b.Blocks, height)
	return meta, block, b.checkRead(height, err)
}

// checkRead ends a read from the block store. An error stops the node unless the block has been pruned.
func (b *Backend) checkRead(height ledger.Height, err error) error {
	if err := b.checkRetained(height); err != nil { // the index is pruned before the block store
		return err
	}
	if err == nil {
		return nil
	}
	return b.missing(height, err)
}

// missing returns the error for a record of the given height that cannot be read, and stops the node unless it has been pruned.
// The index's base does not always show that, because a power cut can move it back until the pruner has caught up.
func (b *Backend) missing(height ledger.Height, err error) error {
	switch base := ledger.Height(b.Blocks.Base()); {
	case height >= base:
		return b.fail(err)
	case base > 1:
		return &native.NotKeptError{From: base + 1} // the earliest stored block needs the validators before it
	}
	return err
}
