package node

import (
	"time"

	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/node/comet/chaindb"
)

// A node that is far behind executes blocks in batches, and a crash can lose the blocks of the open batch. This file keeps
// those blocks from everything that would outlast them.

// settle releases a durable block to the validator and the receipt index. Clients, the explorer, webhooks, snapshots and
// pruning all follow the index.
func (n *Node) settle(height ledger.Height) {
	n.settled.Store(uint64(height))
	n.validator.Committed(height)
	if n.engine != nil { // otherwise New is replaying stored blocks, and syncs the ledger before it opens the index
		n.data.Index.Notify()
	}
}

func (n *Node) settledHeight() ledger.Height { return ledger.Height(n.settled.Load()) }

// settledHead returns the settled height, and the time of the latest commit.
func (n *Node) settledHead() (ledger.Height, time.Time) {
	return n.settledHeight(), n.sync.LastCommit()
}

// durableChain returns the stored blocks without those of an open batch.
func (n *Node) durableChain() chaindb.Chain {
	return n.engine.Chain.UpTo(func() int64 {
		stored := n.engine.Chain.Height() // read first, because a batch may begin at any time
		if n.data.Batch.Open() {
			return int64(n.settledHeight())
		}
		return stored
	})
}
