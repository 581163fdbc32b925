package eth

import (
	"context"

	"github.com/ethereum/go-ethereum/common/hexutil"

	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/rpc/jsonrpc"
	"github.com/tallystick/tallystick/rpc/wire"
)

// findBlock returns the block that id identifies, or nil if it does not exist.
func (a *API) findBlock(id BlockID) (*Block, ledger.Height, error) {
	height, ok, err := a.heightOf(id)
	if err != nil || !ok {
		return nil, 0, err
	}
	b, err := a.block(height)
	return b, height, err
}

func (a *API) getBlock(id BlockID, full bool) (any, error) {
	b, height, err := a.findBlock(id)
	if err != nil || b == nil {
		return nil, err
	}
	if !full {
		return b.WithHashes(), nil
	}
	c, err := a.transactions(height)
	if err != nil || c == nil {
		return nil, err
	}
	txs, err := Transactions(a.node.Network(), c)
	if err != nil {
		return nil, err
	}
	return b.WithTransactions(txs), nil
}

func (a *API) countTransactions(id BlockID) (any, error) {
	b, _, err := a.findBlock(id)
	if err != nil || b == nil {
		return nil, err
	}
	return hexutil.Uint64(len(b.Hashes)), nil
}

func (a *API) countUncles(id BlockID) (any, error) {
	if b, _, err := a.findBlock(id); err != nil || b == nil {
		return nil, err
	}
	return hexutil.Uint64(0), nil
}

func noUncle(BlockID, uint64) (any, error) { return nil, nil }

func (a *API) getTransactionByHash(ctx context.Context, _ *jsonrpc.Request, hash crypto.Hash) (any, error) {
	net := a.node.Network()
	found, err := a.native.FindTransaction(ctx, hash)
	if err != nil {
		return nil, err
	}
	if found == nil {
		return a.genesisTransaction(hash)
	}
	if found.Height == 0 {
		return NewTransaction(net, found.Raw, hash, nil), nil
	}
	receipt, err := a.node.Receipt(hash)
	if err != nil || receipt == nil {
		return nil, err
	}
	return NewTransaction(net, found.Raw, hash, PlaceOf(receipt)), nil
}

// genesisTransaction returns the synthetic transaction of block 0, or nil for any other hash.
func (a *API) genesisTransaction(hash crypto.Hash) (*Transaction, error) {
	genesis, err := a.transactions(0)
	if err != nil || genesis.Hash != hash {
		return nil, err
	}
	return NewTransaction(a.node.Network(), genesis.Raw[0], hash, PlaceOf(genesis.Receipts[0])), nil
}

func (a *API) transactionAt(id BlockID, index uint64) (any, error) {
	height, ok, err := a.heightOf(id)
	if err != nil || !ok || index >= ledger.OwnEvents {
		return nil, err
	}
	if height == 0 {
		c, err := a.transactions(0)
		if err != nil || index >= uint64(len(c.Raw)) {
			return nil, err
		}
		return NewTransaction(a.node.Network(), c.Raw[index], c.Receipts[index].Hash, PlaceOf(c.Receipts[index])), nil
	}
	at, err := a.node.ResultsAt(ledger.Place{Height: height, Index: uint32(index)})
	if err != nil || at == nil || len(at.Receipts) == 0 {
		return nil, err
	}
	raw, err := a.node.Raw(height)
	if err != nil || index >= uint64(len(raw)) {
		return nil, err
	}
	receipt := at.Receipts[0]
	return NewTransaction(a.node.Network(), raw[index], receipt.Hash, PlaceOf(receipt)), nil
}

func (a *API) getBlockReceipts(id BlockID) (any, error) {
	b, height, err := a.findBlock(id)
	if err != nil || b == nil {
		return nil, err
	}
	receipts, err := a.receiptsOf(height)
	if err != nil {
		return nil, err
	}
	out := make([]*Receipt, 0, len(receipts))
	for _, r := range receipts {
		if shown, ok := b.Receipt(r); ok {
			out = append(out, shown)
		}
	}
	return out, nil
}

// receiptsOf returns the receipts of an existing block, including the synthetic
// receipt of block 0.
func (a *API) receiptsOf(height ledger.Height) ([]*wire.Receipt, error) {
	if height == 0 {
		c, err := a.completeGenesis(nil)
		if err != nil {
			return nil, err
		}
		return c.Receipts, nil
	}
	done, err := a.node.BlockResults(height)
	if err != nil || done == nil {
		return nil, err
	}
	return done.Receipts, nil
}
