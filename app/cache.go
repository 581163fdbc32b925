package app

import (
	"math"
	"sync"

	"github.com/ethereum/go-ethereum/common/lru"

	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/ledger"
)

// txCache is an LRU cache of decoded transactions with their recovered signers. It stores only values derived
// from a transaction's bytes, never a validation result that depends on state.
type txCache struct {
	bound int64 // capacity in bytes

	mu   sync.Mutex
	txs  lru.BasicLRU[crypto.Hash, *ledger.Tx] // by transaction hash; guarded by mu
	used int64                                 // bytes in use; guarded by mu
}

func newTxCache(bytes int64) *txCache {
	return &txCache{bound: bytes, txs: lru.NewBasicLRU[crypto.Hash, *ledger.Tx](math.MaxInt)}
}

// get returns a cached transaction, or nil.
func (c *txCache) get(hash crypto.Hash) *ledger.Tx {
	c.mu.Lock()
	defer c.mu.Unlock()
	tx, _ := c.txs.Get(hash)
	return tx
}

// put caches tx, whose signers must be recovered.
func (c *txCache) put(tx *ledger.Tx) {
	size := footprint(tx)
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.txs.Contains(tx.Hash) || size > c.bound {
		return
	}
	c.txs.Add(tx.Hash, tx)
	for c.used += size; c.used > c.bound; {
		_, oldest, _ := c.txs.RemoveOldest()
		c.used -= footprint(oldest)
	}
}

// bytes estimates the memory in use.
func (c *txCache) bytes() int64 {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.used
}

// footprint estimates the memory that tx occupies, in bytes: the raw bytes, a fixed
// overhead, and the decoded lists.
func footprint(tx *ledger.Tx) int64 {
	const (
		fixed     = 640
		leg       = 136
		signature = 96
	)
	return int64(fixed + len(tx.Raw) + leg*tx.Legs() + signature*tx.SignatureCount())
}
