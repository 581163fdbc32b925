package replay

import (
	"errors"
	"fmt"

	abci "github.com/cometbft/cometbft/abci/types"
	sm "github.com/cometbft/cometbft/state"
	"github.com/cometbft/cometbft/types"

	"github.com/tallystick/tallystick/app"
	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/node/comet/chaindb"
	"github.com/tallystick/tallystick/node/storage/index"
)

// Source supplies committed blocks to the receipt index. Recent blocks come from the application's memory,
// and older ones from CometBFT's stores. Those stores have every committed block, because CometBFT saves a
// block before executing it, and saves the block's results before the application commits. The results are
// deleted from CometBFT's store once they are indexed.
type Source struct {
	Executed  func(ledger.Height) (ledger.ExecutedBlock, bool)
	Blocks    sm.BlockStore
	Results   sm.Store
	Committed func() ledger.Height
	Decode    func(raw []byte) *ledger.Tx
	Index     *index.Index
	// Replay re-executes a block whose results are no longer stored. It is set only in the Source that feeds
	// the receipt index.
	Replay func(*types.Block) (*ledger.ExecutedBlock, error)
}

var _ index.Source = (*Source)(nil)

// Base returns the lowest retained height.
func (s *Source) Base() ledger.Height { return ledger.Height(max(s.Blocks.Base(), 1)) }

// Block returns the block at height with its results, or nil if it is not committed yet.
func (s *Source) Block(height ledger.Height) (*ledger.ExecutedBlock, error) {
	if height > s.Committed() {
		return nil, nil
	}
	if b, ok := s.Executed(height); ok {
		return &b, nil
	}
	return s.Stored(height)
}

// RawTxs returns the encoded transactions of a committed block.
func (s *Source) RawTxs(height ledger.Height) ([][]byte, error) {
	_, block, err := chaindb.LoadBlock(s.Blocks, height)
	if err != nil {
		return nil, err
	}
	return block.Txs.ToSliceOfBytes(), nil
}

// Stored is like Block, but reads only from disk.
func (s *Source) Stored(height ledger.Height) (*ledger.ExecutedBlock, error) {
	meta, block, err := chaindb.LoadBlock(s.Blocks, height)
	if err != nil {
		return nil, err
	}
	saved, err := s.Results.LoadFinalizeBlockResponse(int64(height))
	switch {
	case err == nil:
		return s.block(height, meta, block, saved)
	case !errors.As(err, new(sm.ErrNoABCIResponsesForHeight)):
		return nil, fmt.Errorf("read results of block %d: %w", height, err)
	case height <= s.Index.Height():
		return s.indexed(height, meta, block)
	case s.Replay == nil:
		return nil, fmt.Errorf("the results of block %d are missing until the node has rebuilt its receipt index", height)
	}
	return s.Replay(block)
}

// indexed combines a block with its results from the index.
func (s *Source) indexed(height ledger.Height, meta *types.BlockMeta, block *types.Block) (*ledger.ExecutedBlock, error) {
	info, err := s.Index.Block(height)
	if err != nil {
		return nil, err
	}
	if info == nil {
		return nil, fmt.Errorf("the receipt index does not have block %d", height)
	}
	out := s.decoded(height, meta, block)
	out.Time, out.Root = info.Time, info.Root
	if out.Events, err = s.Index.BlockEvents(height); err != nil {
		return nil, err
	}
	out.Results, err = s.Index.Results(height, len(block.Txs))
	return out, err
}

// block combines a block with the results that CometBFT saved.
func (s *Source) block(height ledger.Height, meta *types.BlockMeta, block *types.Block, saved *abci.ResponseFinalizeBlock) (*ledger.ExecutedBlock, error) {
	if len(saved.TxResults) != len(block.Txs) {
		return nil, fmt.Errorf("block %d has %d transactions and %d results", height, len(block.Txs), len(saved.TxResults))
	}
	own, err := app.EventsFromABCI(saved.Events)
	if err != nil {
		return nil, fmt.Errorf("events of block %d: %w", height, err)
	}
	out := s.decoded(height, meta, block)
	out.Time = ledger.UnixTime(meta.Header.Time.Unix())
	out.Events = own
	out.Results = make([]ledger.TxResult, len(block.Txs))
	copy(out.Root[:], saved.AppHash)
	for i, result := range saved.TxResults {
		if out.Results[i], err = app.ResultFromABCI(result); err != nil {
			return nil, fmt.Errorf("result %d of block %d: %w", i, height, err)
		}
	}
	return out, nil
}

// decoded returns a block with only its height, hash and transactions.
func (s *Source) decoded(height ledger.Height, meta *types.BlockMeta, block *types.Block) *ledger.ExecutedBlock {
	out := &ledger.ExecutedBlock{Height: height, Txs: make([]*ledger.Tx, len(block.Txs))}
	copy(out.Hash[:], meta.BlockID.Hash)
	for i, raw := range block.Txs {
		out.Txs[i] = s.Decode(raw)
	}
	return out
}
