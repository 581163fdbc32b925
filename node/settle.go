package node

import (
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

// syncBatch is the batch of block sync, which settles its blocks when it ends.
type syncBatch struct{ n *Node }

func (b syncBatch) Begin() { b.n.data.Batch.Begin() }

func (b syncBatch) End() error {
	data := b.n.data
	if !data.Batch.Open() {
		return nil
	}
	if err := data.Batch.End(); err != nil {
		return err
	}
	b.n.settle(data.Ledger.Height())
	return nil
}
