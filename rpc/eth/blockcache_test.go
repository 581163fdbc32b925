package eth

import (
	"testing"

	"github.com/tallystick/tallystick/ledger"
)

// The cache limits both blocks and transactions, and keeps the most recently used block.
func TestEthBlockCacheIsBounded(t *testing.T) {
	c := newBlockCache()
	at := func(h ledger.Height) blockKey { return blockKey{height: h} }
	for h := range ledger.Height(3 * maxCachedBlocks) {
		c.put(at(h), &Block{})
		c.get(at(0))
	}
	if c.blocks.Len() != maxCachedBlocks || c.get(at(0)) == nil || c.get(at(1)) != nil || c.get(at(3*maxCachedBlocks-1)) == nil {
		t.Errorf("%d blocks are kept", c.blocks.Len())
	}
	large := func(n int) *Block { return &Block{places: make([]place, n)} }
	for h := range ledger.Height(50) {
		c.put(at(10_000+h), large(maxCachedTransactions/10))
		c.put(at(10_000+h), large(maxCachedTransactions/10)) // already cached
	}
	if c.transactions > maxCachedTransactions || c.transactions < maxCachedTransactions/2 || c.get(at(10_049)) == nil || c.get(at(10_000)) != nil {
		t.Errorf("%d transactions are kept", c.transactions)
	}
	c.put(at(20_000), large(2*maxCachedTransactions)) // larger than the whole cache
	if c.get(at(20_000)) == nil || c.blocks.Len() != 1 {
		t.Errorf("%d blocks beside one that is too large", c.blocks.Len())
	}
	c.put(at(20_001), large(1))
	if c.transactions != 1 || c.blocks.Len() != 1 {
		t.Errorf("%d transactions in %d blocks are kept", c.transactions, c.blocks.Len())
	}
}
