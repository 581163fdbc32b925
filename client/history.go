package client

import (
	"context"
	"fmt"
	"time"

	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/internal/awake"
	"github.com/tallystick/tallystick/rpc/wire"
)

// historyWait is how long a stored receipt waits for each node to confirm its block.
const historyWait = 2 * time.Second

const historyHint = "a recovery has replaced blocks: follow \"Programs that pay or follow deposits\" in docs/RECOVERY.md"

// checkHistory returns an error only if the first node that has a block at the height reports another hash.
func (c *Client) checkHistory(ctx context.Context, height uint64, hash crypto.Hash) *Error {
	for _, at := range c.order() {
		within, cancel := awake.WithTimeout(ctx, historyWait)
		changed, answered := c.At(at).compareBlock(within, height, hash)
		cancel()
		if answered {
			return changed
		}
	}
	return nil
}

// compareBlock is checkHistory for c's only node.
func (c *Client) compareBlock(ctx context.Context, height uint64, hash crypto.Hash) (changed *Error, answered bool) {
	block, err := c.block(ctx, height)
	if err != nil || block.Height != height {
		return nil, false
	}
	url := c.nodes[0].url
	if changed = historyChanged(url, block, hash); changed == nil {
		return nil, true
	}
	// A successor, whose blocks all differ, may have replaced the network since Dial.
	if status, err := c.Status(ctx); err != nil || c.sameNetwork(url, status) != nil {
		return nil, false
	}
	return changed, true
}

// historyChanged returns an error if a node's block does not have the recorded hash. A zero hash is unknown.
func historyChanged(url string, block *wire.Block, recorded crypto.Hash) *Error {
	if block.Hash == recorded || block.Hash == (crypto.Hash{}) || recorded == (crypto.Hash{}) {
		return nil
	}
	return &Error{Name: NameHistoryChanged, Node: url, Hint: historyHint,
		Message: fmt.Sprintf("the ledger's history has changed: block %d had the hash %s, but node %s reports %s", block.Height, recorded, url, block.Hash)}
}
