package store

import "math/bits"

// The state is far larger than the CPU cache, so each lookup stalls on memory twice: for the index
// word and for the entry. The CPU overlaps independent reads, so a batch of lookups stalls only
// about twice in total. This file is only an optimisation and does not affect results.

// prefetchKeys is how many keys are looked up at once.
const prefetchKeys = 64

// Warm implements ledger.Warmer. It loads the keys' cache entries into the CPU cache, at a
// fraction of the cost of Get. It does not read the disk.
func (v *View) Warm(keys [][]byte) {
	for len(keys) > 0 {
		n := min(len(keys), prefetchKeys)
		v.store.cache.prefetch(keys[:n])
		keys = keys[n:]
	}
}

// prefetch looks up at most prefetchKeys keys.
func (c *cache) prefetch(keys [][]byte) {
	var hashes [prefetchKeys]uint64
	shards := uint64(0) // one bit for each shard that must be locked
	for i, key := range keys {
		hashes[i] = c.hash(key)
		shards |= 1 << (hashes[i] % cacheShards)
	}
	// Locking is a memory barrier, so take all locks before reading. Shard order prevents deadlock.
	for rest := shards; rest != 0; rest &= rest - 1 {
		c.shards[bits.TrailingZeros64(rest)].mu.RLock()
	}
	c.prefetched.Store(c.touch(hashes[:len(keys)]))
	for rest := shards; rest != 0; rest &= rest - 1 {
		c.shards[bits.TrailingZeros64(rest)].mu.RUnlock()
	}
}

// touch reads the index words and then the entries. The caller must lock the shards. The returned sum exists
// only to keep the compiler from removing the reads.
func (c *cache) touch(hashes []uint64) (sum uint64) {
	for _, hash := range hashes {
		sum += c.shard(hash).index.peek(hash)
	}
	for _, hash := range hashes {
		sh := c.shard(hash)
		if place, ok := sh.index.get(hash); ok {
			sum += sh.touch(place)
		}
	}
	return sum
}

// touch reads the first two cache lines of an entry, which cover most entries.
func (sh *cacheShard) touch(place uint32) uint64 {
	const apart = 64 // the size of a CPU cache line
	slab := sh.slabs[uint16(place>>16)-sh.first]
	at := int(uint16(place))
	return uint64(slab[at]) + uint64(slab[min(at+apart, len(slab)-1)])
}
