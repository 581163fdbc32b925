package store

import (
	"bytes"
	"encoding/binary"
	"hash/maphash"
	"sync"
	"sync/atomic"
)

const (
	cacheShards = 64 // a power of two

	// Slab offsets have 16 bits. Entries larger than a slab are not cached.
	maxSlabBytes = 64 << 10
	// Slab numbers must fit in 16 bits.
	maxShardSlabs = 1 << 15
	minSlabBytes  = 256

	// entryHeader is key length (2 bytes) and value length (4 bytes).
	entryHeader = 6
	absent      = 1<<32 - 1 // the value length of a key known to be absent

	// indexEntryBytes estimates the memory of an index entry, including the map's spare capacity.
	indexEntryBytes = 16
)

// cache holds recently used values of the state table as of the last completed write. It also records which
// keys are absent.
//
// Entries are stored in append-only, pointer-free slabs, and the oldest slab is evicted when
// the cache is full. A returned value therefore never changes, reads do not allocate, and the
// garbage collector sees thousands of objects instead of millions. Decision 0052 has the gain.
//
// # Staleness
//
// Entries are added by the committer after its write, and by readers after a cache miss. A slow reader could
// add a value that a commit has since replaced. To prevent this, a reader notes the epoch (a commit counter)
// before reading the disk, and cache.fill accepts the value only if the epoch is unchanged. The committer
// advances the epoch and then adds its values. Readers and the committer hold the shard's lock while adding a
// value, so a stale fill is either overwritten or rejected. A reader that sees the new epoch also sees the new
// batch on disk.
type cache struct {
	seed   maphash.Seed
	epoch  atomic.Uint64
	shards [cacheShards]cacheShard
}

// cacheShard holds the entries for a subset of the key hashes.
type cacheShard struct {
	mu sync.RWMutex // guards all that follows

	// index maps a key's tag to slab number << 16 | offset. Keys with the same tag evict each other.
	index map[uint32]uint32
	slabs [][]byte // oldest first; the last one is being filled
	first uint16   // the number of slabs[0]; numbers wrap

	slabBytes  int
	limitBytes int
}

func newCache(limitBytes int64) *cache {
	c := &cache{seed: maphash.MakeSeed()}
	limit := int(limitBytes / cacheShards)
	for i := range c.shards {
		c.shards[i] = cacheShard{
			index:      map[uint32]uint32{},
			slabBytes:  min(max(limit/8, minSlabBytes), maxSlabBytes),
			limitBytes: min(limit, maxShardSlabs*maxSlabBytes),
		}
	}
	return c
}

// hash returns the key hash that the other methods take.
func (c *cache) hash(key []byte) uint64 { return maphash.Bytes(c.seed, key) }

func (c *cache) shard(hash uint64) *cacheShard { return &c.shards[hash%cacheShards] }

// tagOf returns the part of a key's hash that identifies the key within its shard.
func tagOf(hash uint64) uint32 { return uint32(hash >> 32) }

// get returns a key's cached value, and whether the cache has an entry for the key. The value is nil if the
// entry records that the key is absent from the state.
func (c *cache) get(hash uint64, key []byte) (value []byte, known bool) {
	sh := c.shard(hash)
	sh.mu.RLock()
	defer sh.mu.RUnlock()
	place, ok := sh.index[tagOf(hash)]
	if !ok {
		return nil, false
	}
	k, v := sh.entry(place)
	if !bytes.Equal(k, key) {
		return nil, false // another key with the same tag
	}
	return v, true
}

// fill caches a value read from disk, unless a commit has happened since the caller noted the given epoch.
func (c *cache) fill(epoch, hash uint64, key, value []byte) {
	sh := c.shard(hash)
	sh.mu.Lock()
	defer sh.mu.Unlock()
	if c.epoch.Load() == epoch {
		sh.put(c, hash, key, value)
	}
}

// put caches a committed value. The committer must call nextEpoch first.
func (c *cache) put(hash uint64, key, value []byte) {
	sh := c.shard(hash)
	sh.mu.Lock()
	defer sh.mu.Unlock()
	sh.put(c, hash, key, value)
}

// nextEpoch is called after a batch is written. It prevents readers from caching values that they began to read
// before the write.
func (c *cache) nextEpoch() { c.epoch.Add(1) }

// entry returns the entry at the given location, which consists of a slab number and an offset.
func (sh *cacheShard) entry(place uint32) (key, value []byte) {
	slab := sh.slabs[uint16(place>>16)-sh.first]
	key, value, _ = cutEntry(slab[uint16(place):])
	return key, value
}

// cutEntry splits the first entry off a slab. The value has no spare capacity.
func cutEntry(slab []byte) (key, value, rest []byte) {
	keyEnd := entryHeader + int(binary.LittleEndian.Uint16(slab))
	size := binary.LittleEndian.Uint32(slab[2:])
	key = slab[entryHeader:keyEnd]
	if size == absent {
		return key, nil, slab[keyEnd:]
	}
	end := keyEnd + int(size)
	return key, slab[keyEnd:end:end], slab[end:]
}

// put appends and indexes an entry. If the entry is too large, put evicts the key instead.
func (sh *cacheShard) put(c *cache, hash uint64, key, value []byte) {
	size := entryHeader + len(key) + len(value)
	if size > sh.slabBytes || len(key) >= 1<<16 {
		delete(sh.index, tagOf(hash))
		return
	}
	last := len(sh.slabs) - 1
	if last < 0 || cap(sh.slabs[last])-len(sh.slabs[last]) < size {
		sh.slabs = append(sh.slabs, make([]byte, 0, sh.slabBytes))
		last++
	}
	slab := sh.slabs[last]
	sh.index[tagOf(hash)] = uint32(sh.first+uint16(last))<<16 | uint32(len(slab))
	valueLength := uint32(absent)
	if value != nil {
		valueLength = uint32(len(value))
	}
	slab = binary.LittleEndian.AppendUint16(slab, uint16(len(key)))
	slab = binary.LittleEndian.AppendUint32(slab, valueLength)
	sh.slabs[last] = append(append(slab, key...), value...)
	for len(sh.slabs) > 1 && sh.sizeBytes() > sh.limitBytes {
		sh.drop(c)
	}
}

func (sh *cacheShard) sizeBytes() int {
	return len(sh.slabs)*sh.slabBytes + len(sh.index)*indexEntryBytes
}

// drop evicts the oldest slab.
func (sh *cacheShard) drop(c *cache) {
	slab := sh.slabs[0]
	for rest := slab; len(rest) > 0; {
		place := uint32(sh.first)<<16 | uint32(len(slab)-len(rest))
		var key []byte
		key, _, rest = cutEntry(rest)
		tag := tagOf(c.hash(key))
		if at, known := sh.index[tag]; known && at == place {
			delete(sh.index, tag)
		}
	}
	sh.slabs[0] = nil
	sh.slabs = sh.slabs[1:]
	sh.first++
}

// hasRoom reports whether the shard is less than half full, so that preloading evicts nothing.
func (c *cache) hasRoom(hash uint64) bool {
	sh := c.shard(hash)
	sh.mu.RLock()
	defer sh.mu.RUnlock()
	return 2*sh.sizeBytes() < sh.limitBytes
}
