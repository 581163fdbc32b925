package rpc

import (
	"sync"
	"sync/atomic"
	"testing"

	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/rpc/jsonrpc"
)

// counting is a node that counts how often a block's bytes are read.
type counting struct {
	*memory
	raws atomic.Int64
}

func (c *counting) Raw(height ledger.Height) ([][]byte, error) {
	c.raws.Add(1)
	return c.memory.Raw(height)
}

// The server caches a block's Ethereum form, so repeated requests for its receipts read the block only once.
func TestBlockIsConvertedToEthereumFormatOnlyOnce(t *testing.T) {
	h := newHarness(t, jsonrpc.Options{})
	tx := h.sendEth(t, 0, 1)
	node := &counting{memory: h.node}
	h = newHarnessOver(t, jsonrpc.Options{}, h.node, node)
	var all sync.WaitGroup
	for range 50 {
		all.Go(func() {
			if a := h.call(t, "eth_getTransactionReceipt", tx.Hash()); a.Error != nil {
				t.Error(a.Error)
			}
		})
	}
	all.Wait()
	if n := node.raws.Load(); n != 1 {
		t.Errorf("translated %d times", n)
	}
	h.call(t, "eth_getTransactionReceipt", tx.Hash())
	before := node.raws.Load()
	h.call(t, "eth_getBlockByNumber", "0x1", false)
	if node.raws.Load() != before {
		t.Error("translated again")
	}
}
