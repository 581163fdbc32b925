package eth

import (
	"context"
	"slices"

	"github.com/ethereum/go-ethereum/common"

	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/rpc/apikey"
	"github.com/tallystick/tallystick/rpc/feed"
	"github.com/tallystick/tallystick/rpc/jsonrpc"
	"github.com/tallystick/tallystick/rpc/native"
	"github.com/tallystick/tallystick/rpc/wire"
)

// getOwnBlock is getBlock for a bound key.
func (a *API) getOwnBlock(_ context.Context, req *jsonrpc.Request, id BlockID, full bool) (*RPCBlock, error) {
	a = a.metered(req.Memory())
	height, ok, err := a.heightOf(id)
	if err != nil || !ok {
		return nil, err
	}
	block, err := a.ownBlock(req.Binding(), height)
	if err != nil || block == nil {
		return nil, err
	}
	if err := a.memory.Fit(3 * hashJSONBytes * len(block.Hashes)); err != nil {
		return nil, err
	}
	if !full || len(block.Hashes) == 0 {
		return block.WithHashes(), nil
	}
	txs, err := a.ownTransactions(req.Binding(), block)
	return block.WithTransactions(txs), err
}

// ownBlock returns a block with only the transactions that the history index lists for the key's accounts, or nil
// if height is above the latest. Its proposer, state root and size are zero, and its transaction root is computed
// from the transactions' hashes.
func (a *API) ownBlock(b *apikey.Binding, height ledger.Height) (*Block, error) {
	return a.boundBlocks.load(blockKey{b, height, everything}, func() (*Block, error) {
		if height == 0 {
			return a.genesisBlock(b)
		}
		s, err := a.summary(height)
		if err != nil || s == nil {
			return nil, err
		}
		places, err := a.ownPlacesIn(b, height)
		if err != nil {
			return nil, err
		}
		own := newAssembler(len(places))
		if err := a.eachOwnEnvelope(b, places, own.add); err != nil {
			return nil, err
		}
		hashes := make([][]byte, len(own.block.Hashes))
		for i := range hashes {
			hashes[i] = own.block.Hashes[i][:]
		}
		block := own.finish(&wire.Block{Height: s.Height, Hash: s.Hash, ParentHash: s.ParentHash, Time: s.Time}, hashes)
		block.Header.Partial = true
		return block, nil
	})
}

// ownPlacesIn returns the positions of the key's transactions in a block.
func (a *API) ownPlacesIn(b *apikey.Binding, height ledger.Height) ([]ledger.Place, error) {
	places, _, err := a.ownPlaces(b, height, height)
	places, _ = firstBlock(places)
	return places, err
}

// ownOutline is outline for a bound key. It also returns the transaction's index among the key's, or -1.
func (a *API) ownOutline(b *apikey.Binding, at ledger.Place, hash common.Hash) (block *Block, index int, err error) {
	if block = a.boundBlocks.get(blockKey{b, at.Height, everything}); block != nil {
		return block, slices.Index(block.Hashes, hash), nil
	}
	for _, extent := range []extent{firstPlaces, allPlaces} {
		block, err = a.boundBlocks.load(blockKey{b, at.Height, extent}, func() (*Block, error) {
			places, err := a.ownPlacesIn(b, at.Height)
			if err != nil {
				return nil, err
			}
			return a.outlineOf(b, slices.DeleteFunc(places, func(p ledger.Place) bool { return extent == firstPlaces && p.Index > at.Index }))
		})
		if err != nil {
			return nil, 0, err
		}
		if index = slices.Index(block.Hashes, hash); index >= 0 {
			break
		}
	}
	return block, index, nil
}

// outlineOf returns the outline of a block that has only the transactions at the given positions.
func (a *API) outlineOf(b *apikey.Binding, places []ledger.Place) (*Block, error) {
	block := &Block{Hashes: make([]common.Hash, 0, len(places)), places: make([]place, 0, len(places))}
	if err := a.eachOwnEnvelope(b, places, block.addReceipt); err != nil {
		return nil, err
	}
	return block, nil
}

// eachOwnEnvelope is like eachOwnReceipt, and adds what the key sees of each transaction. It uses the outline of the
// whole block, so that the customers of a block share one read of its bytes.
func (a *API) eachOwnEnvelope(b *apikey.Binding, places []ledger.Place, visit func(*wire.Receipt, envelope)) error {
	if len(places) == 0 {
		return nil
	}
	whole, err := a.outline(places[len(places)-1])
	if err != nil {
		return err
	}
	return a.eachOwnReceipt(b, places, func(r *wire.Receipt, inBlock uint32) {
		if r.Partial {
			visit(r, excerpt(a.node.Network(), r).envelope())
		} else {
			visit(r, whole.places[inBlock].envelope)
		}
	})
}

// ownTransactions returns the transactions of a block that ownBlock returned, which must have some.
func (a *API) ownTransactions(b *apikey.Binding, block *Block) ([]*Transaction, error) {
	height := ledger.Height(block.Header.Number)
	if height == 0 {
		return a.genesisTransactions()
	}
	var raw [][]byte
	txs := make([]*Transaction, len(block.Hashes))
	for i, hash := range slices.Backward(block.Hashes) { // the last receipt shows how much of the block is needed
		r, err := a.node.Receipt(crypto.Hash(hash))
		if err == nil && (r == nil || r.Height != uint64(height)) {
			err = native.PrunedError(feed.ErrNotKept)
		}
		if err == nil && raw == nil {
			raw, err = a.node.Raw(height, int(r.Index)+1)
		}
		if err != nil {
			return nil, err
		}
		txs[i] = a.showCommitted(b, raw[r.Index], r, uint32(i))
		a.memory.Add(3 * transactionJSONBytes)
	}
	return txs, nil
}
