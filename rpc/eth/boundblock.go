package eth

import (
	"context"
	"slices"

	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/rpc/apikey"
	"github.com/tallystick/tallystick/rpc/feed"
	"github.com/tallystick/tallystick/rpc/jsonrpc"
	"github.com/tallystick/tallystick/rpc/native"
)

// getOwnBlock is getBlock for a bound key.
func (a *API) getOwnBlock(_ context.Context, req *jsonrpc.Request, id BlockID, full bool) (*RPCBlock, error) {
	height, ok, err := a.heightOf(id)
	if err != nil || !ok {
		return nil, err
	}
	block, err := a.ownBlock(req.Binding(), height)
	if err != nil || block == nil {
		return nil, err
	}
	if !full || len(block.Hashes) == 0 {
		return block.WithHashes(), nil
	}
	txs, err := a.ownTransactions(req.Binding(), block)
	return block.WithTransactions(txs), err
}

// ownBlock returns a block with only the transactions that the history index lists for the key's accounts, or nil
// if height is above the latest. It is cached, because each receipt needs its block.
func (a *API) ownBlock(b *apikey.Binding, height ledger.Height) (*Block, error) {
	return a.boundBlocks.load(blockKey{b, height}, func() (*Block, error) {
		if height == 0 {
			return a.genesisBlock(b)
		}
		places, _, err := a.ownPlaces(b, height, height)
		if err != nil {
			return nil, err
		}
		return a.blockOf(b, height, places)
	})
}

// blockOf returns a block with only the transactions at the given positions. Its proposer, state root and size are
// zero, and its transaction root is computed from the transactions' hashes.
func (a *API) blockOf(b *apikey.Binding, height ledger.Height, places []ledger.Place) (*Block, error) {
	whole, err := a.block(height)
	if err != nil || whole == nil {
		return nil, err
	}
	places = slices.DeleteFunc(places, func(p ledger.Place) bool { return p.Index == ledger.OwnEvents })
	own, err := a.ownResults(b, places)
	if err != nil {
		return nil, err
	}
	h := &whole.Header
	c := &Content{
		BlockResults: feed.BlockResults{Height: height, Hash: crypto.Hash(h.Hash), Time: ledger.UnixTime(h.Timestamp), Receipts: own.Receipts},
		Parent:       crypto.Hash(h.ParentHash),
	}
	for _, r := range c.Receipts {
		c.Raw = append(c.Raw, r.Hash[:])
	}
	block := assembleBlock(c, func(i int) *fields {
		if r := c.Receipts[i]; r.Partial {
			return excerpt(a.node.Network(), r)
		}
		at := whole.places[places[i].Index]
		return &fields{kind: at.kind, to: at.to, used: whole.gasUsed(places[i].Index)}
	})
	block.Header.Partial = true
	return block, nil
}

// ownTransactions returns the transactions of a block that ownBlock returned.
func (a *API) ownTransactions(b *apikey.Binding, block *Block) ([]*Transaction, error) {
	height := ledger.Height(block.Header.Number)
	if height == 0 {
		c, err := a.transactions(0)
		if err != nil {
			return nil, err
		}
		return Transactions(a.node.Network(), c)
	}
	raw, err := a.node.Raw(height)
	if err != nil {
		return nil, err
	}
	txs := make([]*Transaction, len(block.Hashes))
	for i, hash := range block.Hashes {
		r, err := a.node.Receipt(crypto.Hash(hash))
		if err == nil && (r == nil || r.Height != uint64(height)) {
			err = native.PrunedError(feed.ErrNotKept)
		}
		if err != nil {
			return nil, err
		}
		txs[i] = a.showCommitted(b, raw[r.Index], r, uint32(i))
	}
	return txs, nil
}
