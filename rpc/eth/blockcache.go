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

// content returns all data of a block other than block 0, or nil if height is above the latest.
func (a *API) content(height ledger.Height) (*Content, error) {
	done, err := a.node.BlockResults(height)
	if err != nil || done == nil {
		return nil, err
	}
	c := &Content{BlockResults: *done}
	block, err := a.node.Block(height)
	if err == nil && block == nil {
		err = fmt.Errorf("block %d is committed but missing", height)
	}
	if err != nil {
		return nil, err
	}
	c.Parent = block.ParentHash
	c.Proposer = block.Proposer
	c.AppHash = block.AppHash
	c.SizeBytes = block.SizeBytes
	if height == 1 {
		genesis, err := a.node.BlockResults(0)
		if err != nil {
			return nil, err
		}
		c.Parent = genesis.Hash
	}
	c.Raw, err = a.node.Raw(height)
	return c, err
}

// transactions is like the content method, for callers that need only the transactions. It
// omits the events of block 0, which may cover a million accounts.
func (a *API) transactions(height ledger.Height) (*Content, error) {
	if height > 0 {
		return a.content(height)
	}
	done, err := a.node.BlockResults(0)
	if err != nil {
		return nil, err
	}
	return Genesis(done.Hash, done.Time, nil), nil
}

// block returns a block in Ethereum's form, or nil if height is above the
// latest. Recently requested blocks are cached.
func (a *API) block(height ledger.Height) (*Block, error) {
	return a.blocks.load(blockKey{height: height}, func() (*Block, error) {
		if height == 0 {
			return a.genesisBlock(nil)
		}
		c, err := a.content(height)
		if err != nil || c == nil {
			return nil, err
		}
		return NewBlock(a.node.Network(), c)
	})
}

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
}

func newBlockCache() *blockCache {
	return &blockCache{blocks: lru.NewBasicLRU[blockKey, *Block](maxCachedBlocks)}
}

// load returns a cached block, or calls convert and caches the result. convert returns nil if there is no block.
func (c *blockCache) load(key blockKey, convert func() (*Block, error)) (*Block, error) {
	if b := c.get(key); b != nil {
		return b, nil
	}
	result, err, _ := c.converting.Do(fmt.Sprintf("%p %d", key.binding, key.height), func() (any, error) {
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
	for c.blocks.Len() >= maxCachedBlocks || c.blocks.Len() > 0 && c.transactions+len(b.Hashes) > maxCachedTransactions {
		_, oldest, _ := c.blocks.RemoveOldest()
		c.transactions -= len(oldest.Hashes)
	}
	c.blocks.Add(key, b)
	c.transactions += len(b.Hashes)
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
	block, err := a.node.BlockByHash(hash)
	if err != nil || block == nil {
		return 0, false, err
	}
	return ledger.Height(block.Height), true, nil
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
