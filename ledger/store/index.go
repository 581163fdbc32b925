package store

// index maps a key's hash to the entry's place (slab number and offset) in a cache shard. It is a
// pointer-free hash table with linear probing, so most lookups need one memory access. The zero value is
// empty.
//
// Starting at the most significant bit, each word holds an in-use bit, 31 bits of the hash (the tag) and
// the place. Keys with the same tag overwrite each other (about one pair per 50,000 keys in a shard), so
// the caller must compare keys.
type index struct {
	words []uint64 // the length is zero or a power of two
	used  int
}

const (
	indexUsed     = 1 << 63
	indexMinWords = 16
)

// tagOf returns the upper 32 bits of the index word for hash. The low bits of hash select the shard.
func tagOf(hash uint64) uint64 { return hash>>33<<32 | indexUsed }

// home returns the slot at which the search for a word's tag begins.
func (x *index) home(word uint64) int { return int(word>>32) & (len(x.words) - 1) }

func (x *index) next(i int) int { return (i + 1) & (len(x.words) - 1) }

// find returns the slot that holds the tag of hash, or the free slot where that tag belongs. The table must
// have at least one slot.
func (x *index) find(hash uint64) (i int, found bool) {
	tag := tagOf(hash)
	for i = x.home(tag); x.words[i] != 0; i = x.next(i) {
		if x.words[i]>>32 == tag>>32 {
			return i, true
		}
	}
	return i, false
}

// get returns the location of the cache entry that has the given key hash.
func (x *index) get(hash uint64) (place uint32, found bool) {
	if x.used == 0 {
		return 0, false
	}
	i, found := x.find(hash)
	return uint32(x.words[i]), found
}

// set records the location of the cache entry that has the given key hash.
func (x *index) set(hash uint64, place uint32) {
	if 4*(x.used+1) > 3*len(x.words) {
		x.grow()
	}
	i, found := x.find(hash)
	if !found {
		x.used++
	}
	x.words[i] = tagOf(hash) | uint64(place)
}

func (x *index) grow() {
	old := x.words
	x.words = make([]uint64, max(indexMinWords, 2*len(old)))
	for _, word := range old {
		if word == 0 {
			continue
		}
		i := x.home(word)
		for x.words[i] != 0 {
			i = x.next(i)
		}
		x.words[i] = word
	}
}

// remove forgets a hash.
func (x *index) remove(hash uint64) {
	if x.used == 0 {
		return
	}
	hole, found := x.find(hash)
	if !found {
		return
	}
	x.used--
	// Fill the gap by moving later entries back. Skip any entry whose probe sequence starts after the gap.
	for i := x.next(hole); x.words[i] != 0; i = x.next(i) {
		mask := len(x.words) - 1
		if (i-x.home(x.words[i]))&mask >= (i-hole)&mask {
			x.words[hole] = x.words[i]
			hole = i
		}
	}
	x.words[hole] = 0
}

// sizeBytes returns the memory used by x.
func (x *index) sizeBytes() int { return 8 * len(x.words) }
