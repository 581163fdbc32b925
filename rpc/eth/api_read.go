package eth

import (
	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/rpc/native"
	"github.com/tallystick/tallystick/rpc/wire"
)

// This file reads as much of a block as an answer needs. It ignores block-level events, which produce logs only in
// block 0.

// summary returns a block's header, or nil if height is 0 or above the latest.
func (a *API) summary(height ledger.Height) (*native.BlockSummary, error) {
	if s, ok := a.summaries.Get(height); ok {
		return s, nil
	}
	s, err := a.node.Summary(height)
	if err != nil || s == nil {
		return nil, err
	}
	if height == 1 {
		genesis, err := a.node.BlockResults(0)
		if err != nil {
			return nil, err
		}
		s.ParentHash = genesis.Hash
	}
	a.summaries.Add(height, s)
	return s, nil
}

// block returns a block in Ethereum's form, or nil if height is above the
// latest. Recently requested blocks are cached.
func (a *API) block(height ledger.Height) (*Block, error) {
	return a.blocks.load(blockKey{height: height}, func() (*Block, error) {
		if height == 0 {
			return a.genesisBlock(nil)
		}
		s, err := a.summary(height)
		if err != nil || s == nil {
			return nil, err
		}
		net, block := a.node.Network(), newAssembler(s.Count)
		raw, err := a.eachTransaction(height, func(raw []byte, r *wire.Receipt) {
			block.add(r, skimEnvelope(net, raw, ledger.Code(r.Code)))
		})
		if err != nil {
			return nil, err
		}
		return block.finish(&s.Block, raw), nil
	})
}

// eachTransaction visits the transactions of an existing block other than block 0, and returns their bytes. Each
// receipt is valid only during its visit.
func (a *API) eachTransaction(height ledger.Height, visit func(raw []byte, r *wire.Receipt)) ([][]byte, error) {
	raw, err := a.node.Raw(height, native.WholeBlock)
	if err != nil {
		return nil, err
	}
	return raw, a.node.ScanReceipts(height, 0, len(raw), func(r *wire.Receipt) bool {
		visit(raw[r.Index], r)
		return true
	})
}

// outline returns a Block that can convert the receipts up to a transaction's position, but may lack everything else.
// The first call for a block skims only that far. A call for a later position skims the whole block, so reading
// all of its receipts skims it at most twice.
func (a *API) outline(at ledger.Place) (*Block, error) {
	if b := a.blocks.get(blockKey{height: at.Height}); b != nil {
		return b, nil
	}
	n := int(at.Index) + 1
	b, err := a.outlines.load(blockKey{height: at.Height, extent: firstPlaces}, func() (*Block, error) { return a.skim(at.Height, n) })
	if err != nil || len(b.places) >= n {
		return b, err
	}
	return a.outlines.load(blockKey{height: at.Height, extent: allPlaces}, func() (*Block, error) { return a.skim(at.Height, native.WholeBlock) })
}

// skim returns the outline of a block's first n transactions.
func (a *API) skim(height ledger.Height, n int) (*Block, error) {
	raw, err := a.node.Raw(height, n)
	if err != nil {
		return nil, err
	}
	net, b := a.node.Network(), &Block{places: make([]place, 0, len(raw))}
	return b, a.node.SkimReceipts(height, len(raw), isApproval, func(code ledger.Code, logs uint32) {
		b.addPlace(skimEnvelope(net, raw[len(b.places)], code), logs)
	})
}

// maxScanGap is the distance between two receipts up to which scanning past the others is cheaper than a new lookup.
const maxScanGap = 8

// eachReceipt visits the receipts of some transactions of one block, whose positions are in order. Each receipt is
// valid only during its visit.
func (a *API) eachReceipt(places []ledger.Place, visit func(*wire.Receipt)) error {
	for len(places) > 0 {
		n := 1
		for n < len(places) && places[n].Index-places[n-1].Index <= maxScanGap {
			n++
		}
		if err := a.eachNearbyReceipt(places[:n], visit); err != nil {
			return err
		}
		places = places[n:]
	}
	return nil
}

func (a *API) eachNearbyReceipt(places []ledger.Place, visit func(*wire.Receipt)) error {
	first, last := places[0], places[len(places)-1]
	if first == last {
		at, err := a.node.ResultsAt(first)
		if err != nil {
			return err
		}
		if at != nil { // otherwise the scan reports that the receipt is lost
			visit(at.Receipts[0])
			return nil
		}
	}
	return a.node.ScanReceipts(first.Height, int(first.Index), int(last.Index)+1, func(r *wire.Receipt) bool {
		if r.Index == places[0].Index {
			visit(r)
			places = places[1:]
		}
		return true
	})
}

// firstBlock splits ordered positions into the transactions of the first position's block, and the later blocks.
func firstBlock(places []ledger.Place) (transactions, later []ledger.Place) {
	n := 0
	for n < len(places) && places[n].Height == places[0].Height {
		n++
	}
	if n > 0 && places[0].Index == ledger.OwnEvents {
		return places[1:n], places[n:]
	}
	return places[:n], places[n:]
}
