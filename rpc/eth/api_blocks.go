package eth

import (
	"context"

	"github.com/ethereum/go-ethereum/common/hexutil"

	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/rpc/jsonrpc"
	"github.com/tallystick/tallystick/rpc/wire"
)

func (a *API) getBlock(_ context.Context, req *jsonrpc.Request, id BlockID, full bool) (any, error) {
	a = a.metered(req.Memory())
	height, ok, err := a.heightOf(id)
	if err != nil || !ok {
		return nil, err
	}
	b, err := a.block(height)
	switch {
	case err != nil || b == nil:
		return nil, err
	case !full:
		if err := a.memory.Fit(2 * hashJSONBytes * len(b.Hashes)); err != nil {
			return nil, err
		}
		return b.encodeWithHashes()
	case height == 0:
		txs, err := a.genesisTransactions()
		return b.WithTransactions(txs), err
	}
	if err := a.memory.Fit(2 * transactionJSONBytes * len(b.Hashes)); err != nil {
		return nil, err
	}
	return b.encode(transactionJSONBytes, func(out []byte) ([]byte, error) {
		_, err := a.eachTransaction(height, func(raw []byte, r *wire.Receipt) {
			out = append(committedTransaction(a.node.Network(), raw, r).appendJSON(out), ',')
		})
		return out, err
	})
}

func (a *API) countTransactions(id BlockID) (any, error) {
	height, ok, err := a.heightOf(id)
	if err != nil || !ok {
		return nil, err
	}
	if height == 0 {
		return hexutil.Uint64(1), nil
	}
	s, err := a.summary(height)
	if err != nil || s == nil {
		return nil, err
	}
	return hexutil.Uint64(s.Count), nil
}

func (a *API) countUncles(id BlockID) (any, error) {
	if count, err := a.countTransactions(id); count == nil {
		return nil, err
	}
	return hexutil.Uint64(0), nil
}

func noUncle(BlockID, uint64) (any, error) { return nil, nil }

func (a *API) getTransactionByHash(ctx context.Context, req *jsonrpc.Request, hash crypto.Hash) (any, error) {
	a = a.metered(req.Memory())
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
	return committedTransaction(net, found.Raw, receipt), nil
}

// genesisTransaction returns the synthetic transaction of block 0, or nil for any other hash.
func (a *API) genesisTransaction(hash crypto.Hash) (*Transaction, error) {
	genesis, err := a.node.BlockResults(0)
	if err != nil || genesis.Hash != hash {
		return nil, err
	}
	txs, err := a.genesisTransactions()
	if err != nil {
		return nil, err
	}
	return txs[0], nil
}

// genesisTransactions lists the one transaction of block 0, without reading the block's events.
func (a *API) genesisTransactions() ([]*Transaction, error) {
	genesis, err := a.node.BlockResults(0)
	if err != nil {
		return nil, err
	}
	return Transactions(a.node.Network(), Genesis(genesis.Hash, genesis.Time, nil))
}

func (a *API) transactionAt(_ context.Context, req *jsonrpc.Request, id BlockID, index uint64) (any, error) {
	a = a.metered(req.Memory())
	height, ok, err := a.heightOf(id)
	if err != nil || !ok || index >= ledger.OwnEvents {
		return nil, err
	}
	if height == 0 {
		txs, err := a.genesisTransactions()
		if err != nil || index > 0 {
			return nil, err
		}
		return txs[0], nil
	}
	place := ledger.Place{Height: height, Index: uint32(index)}
	at, err := a.node.ResultsAt(place)
	if err != nil || at == nil || len(at.Receipts) == 0 {
		return nil, err
	}
	raw, err := a.node.RawAt(place, at.Receipts[0].Hash)
	if err != nil {
		return nil, err
	}
	return committedTransaction(a.node.Network(), raw, at.Receipts[0]), nil
}

func (a *API) getBlockReceipts(_ context.Context, req *jsonrpc.Request, id BlockID) (any, error) {
	a = a.metered(req.Memory())
	height, ok, err := a.heightOf(id)
	if err != nil || !ok {
		return nil, err
	}
	if height == 0 {
		g, err := a.wholeGenesis()
		if err != nil {
			return nil, err
		}
		if g != nil {
			return a.streamGenesisReceipt(*g).Between([]byte("["), []byte("]")), nil
		}
		receipt, err := a.genesisReceiptFor(nil)
		return []*Receipt{receipt}, err
	}
	s, err := a.summary(height)
	if err != nil || s == nil {
		return nil, err
	}
	var b *Block
	if s.Count > 0 {
		if b, err = a.outline(ledger.Place{Height: height, Index: uint32(s.Count - 1)}); err != nil {
			return nil, err
		}
	}
	out := make([]*Receipt, s.Count)
	err = a.node.ScanReceipts(height, 0, s.Count, func(r *wire.Receipt) bool {
		out[r.Index], _ = b.Receipt(r)
		a.memory.Add(receiptBytes + logBytes*len(out[r.Index].Logs))
		return true
	})
	if err != nil {
		return nil, err
	}
	return a.receiptList(req, out)
}
