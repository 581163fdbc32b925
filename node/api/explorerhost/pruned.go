package explorerhost

import (
	"context"
	"errors"
	"sync/atomic"

	"github.com/tallystick/tallystick/explorer"
	"github.com/tallystick/tallystick/ledger"
)

// probeBlocks is how far beyond a pruned block prunedRange checks for another.
const probeBlocks = 512

// prunedRange avoids asking a node for each block that it has pruned. A node that has pruned a block lacks all earlier ones,
// except genesis. The zero value is ready for concurrent use.
type prunedRange struct {
	last   atomic.Uint64 // the highest block that is known to be pruned
	probed atomic.Uint64 // the height of the last check
}

// block is like node.Block.
func (p *prunedRange) block(ctx context.Context, node explorer.Source, height ledger.Height) (*explorer.Block, error) {
	if 0 < height && uint64(height) <= p.last.Load() {
		return nil, explorer.ErrPruned
	}
	b, err := node.Block(ctx, height)
	probed, ahead := p.probed.Load(), height+probeBlocks
	if errors.Is(err, explorer.ErrPruned) && uint64(height) > probed && p.probed.CompareAndSwap(probed, uint64(ahead)) {
		if _, err := node.Block(ctx, ahead); errors.Is(err, explorer.ErrPruned) {
			p.last.Store(uint64(ahead))
		}
	}
	return b, err
}

// forget makes the next call ask the node, whose history an operator may have restored.
func (p *prunedRange) forget() { p.last.Store(0) }
