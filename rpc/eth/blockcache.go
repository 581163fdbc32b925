package eth

import (
	"fmt"
	"sync"

	"github.com/ethereum/go-ethereum/common/lru"
	"golang.org/x/sync/singleflight"

	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/rpc/apikey"
	"github.com/tallystick/tallystick/rpc/jsonrpc"
)

// The cache limits both its number of blocks and their total number of transactions, so it uses about 10 MB at
// most.
const (
	maxCachedBlocks       = 256
	maxCachedTransactions = 100_000
)

// blockCache is an LRU cache of converted blocks, which are immutable.
type blockCache struct {
	converting singleflight.Group // deduplicates concurrent conversions of a block

	mu           sync.Mutex
	blocks       lru.BasicLRU[blockKey, *Block] // guarded by mu
	transactions int                            // total of all cached blocks; guarded by mu
}

// blockKey identifies a block as one binding sees it.
type blockKey struct {
	binding *apikey.Binding // nil for the whole block
	height  ledger.Height
	extent  extent
}

// extent is how much of a Block is filled in.
type extent uint8

const (
	everything  extent = iota
	firstPlaces        // an outline of some leading transactions
	allPlaces          // an outline of all transactions
)

func newBlockCache() *blockCache {
	return &blockCache{blocks: lru.NewBasicLRU[blockKey, *Block](maxCachedBlocks)}
}

// load returns a cached block, or calls convert and caches the result. convert returns nil if there is no block.
func (c *blockCache) load(key blockKey, convert func() (*Block, error)) (*Block, error) {
	if b := c.get(key); b != nil {
		return b, nil
	}
	result, err, _ := c.converting.Do(fmt.Sprintf("%p %d %d", key.binding, key.height, key.extent), func() (any, error) {
		if b := c.get(key); b != nil {
			return b, nil // cached since the check above
		}
		b, err := convert()
		if err == nil && b != nil {
			c.put(key, b)
		}
		return b, err
	})
	if err != nil {
		return nil, err
	}
	return result.(*Block), nil
}

func (c *blockCache) get(key blockKey) *Block {
	c.mu.Lock()
	defer c.mu.Unlock()
	b, _ := c.blocks.Get(key)
	return b
}

func (c *blockCache) put(key blockKey, b *Block) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.blocks.Contains(key) {
		return
	}
	for c.blocks.Len() >= maxCachedBlocks || c.blocks.Len() > 0 && c.transactions+len(b.places) > maxCachedTransactions {
		_, oldest, _ := c.blocks.RemoveOldest()
		c.transactions -= len(oldest.places)
	}
	c.blocks.Add(key, b)
	c.transactions += len(b.places)
}

// heightOf resolves a BlockID to a height. ok is false if the block does not
// exist.
func (a *API) heightOf(id BlockID) (height ledger.Height, ok bool, err error) {
	top := a.node.Height()
	switch {
	case id.Hash != nil:
		return a.heightOfHash(*id.Hash)
	case id.Latest:
		return top, true, nil
	}
	return id.Height, id.Height <= top, nil
}

func (a *API) heightOfHash(hash crypto.Hash) (ledger.Height, bool, error) {
	genesis, err := a.node.BlockResults(0)
	if err != nil {
		return 0, false, err
	}
	if genesis.Hash == hash {
		return 0, true, nil
	}
	return a.node.HeightOf(hash)
}

// needHeight is like heightOf, but returns an error if the block does not
// exist.
func (a *API) needHeight(id BlockID) (ledger.Height, error) {
	height, ok, err := a.heightOf(id)
	switch {
	case err != nil:
		return 0, err
	case ok:
		return height, nil
	case id.Hash != nil:
		return 0, jsonrpc.KindUnknownHeight.With("header not found: no block has the hash %s", *id.Hash)
	}
	return 0, jsonrpc.KindUnknownHeight.With("header not found: block %d does not exist yet; the latest is %d", id.Height, a.node.Height())
}
