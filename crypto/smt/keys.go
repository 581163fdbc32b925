package smt

import (
	"sync"
	"sync/atomic"
)

// MaxKeyLength is the longest key, in bytes. The shortest is one byte.
const MaxKeyLength = 4096

// MaxKeptValue is the length of the longest value that Tree.Get returns, in bytes. It bounds the memory of a leaf.
const MaxKeptValue = 96

const (
	cellBytes  = 32
	slabBits   = 14
	slabCells  = 1 << slabBits // 512 KiB
	slabMask   = slabCells - 1
	maxSlabs   = 1 << (32 - slabBits)
	slabLength = slabCells * cellBytes
)

// keyRef locates a raw key in the arena, and the value that follows it.
type keyRef struct {
	cell    uint32 // the offset, in cells
	lengths uint32 // in bytes: the value's length << 16 | the key's length
}

func (r keyRef) keyLength() uint32 { return r.lengths & 0xffff }

func (r keyRef) length() uint32 { return r.keyLength() + r.lengths>>16 }

func (r keyRef) cells() uint32 { return (r.length() + cellBytes - 1) / cellBytes }

// keyView is a snapshot of the arena's slab list. Like nodeView, it can read the keys
// of retained versions without a lock.
type keyView []*[slabLength]byte

// key returns the raw key. The result aliases the arena, so copy it before unpinning the tree version that
// contains the key.
func (v keyView) key(r keyRef) []byte {
	return v.from(r.cell)[:r.keyLength():r.keyLength()]
}

// value is like key, but returns the key's value. The result is empty if the value exceeds MaxKeptValue.
func (v keyView) value(r keyRef) []byte { return v.from(r.cell)[r.keyLength():r.length()] }

func (v keyView) from(cell uint32) []byte { return v[cell>>slabBits][(cell&slabMask)*cellBytes:] }

// keyArena stores raw keys and short values in cells. An entry's space is reused only by an entry with the same
// number of cells. Cells are large, so that a record whose value changes in length can occupy only a few sizes.
type keyArena struct {
	slabs atomic.Pointer[keyView] // replaced under mu; read without a lock

	mu    sync.Mutex
	limit int                 // maximum number of slabs
	next  uint32              // first unused cell in the last slab; guarded by mu
	free  map[uint32][]uint32 // freed runs, by length in cells; guarded by mu
	cells int                 // cells in use; guarded by mu
}

func newKeyArena(limit int) *keyArena {
	a := &keyArena{limit: limit, next: slabCells, free: make(map[uint32][]uint32)}
	a.slabs.Store(&keyView{})
	return a
}

func (a *keyArena) view() keyView { return *a.slabs.Load() }

// put stores a copy of the key and, unless it exceeds MaxKeptValue, of the value. The only error is ErrFull.
func (a *keyArena) put(key, value []byte) (keyRef, error) {
	if len(value) > MaxKeptValue {
		value = nil
	}
	ref := keyRef{lengths: uint32(len(value))<<16 | uint32(len(key))}
	cell, err := a.place(ref.cells())
	if err != nil {
		return keyRef{}, err
	}
	ref.cell = cell
	copy(a.view().key(ref), key)
	copy(a.view().value(ref), value)
	return ref, nil
}

// place allocates n consecutive cells.
func (a *keyArena) place(n uint32) (uint32, error) {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.cells += int(n)
	if list := a.free[n]; len(list) > 0 {
		last := len(list) - 1
		a.free[n] = list[:last]
		return list[last], nil
	}
	slabs := *a.slabs.Load()
	if a.next+n > slabCells {
		if len(slabs) >= a.limit {
			a.cells -= int(n)
			return 0, ErrFull
		}
		slabs = append(slabs, new([slabLength]byte))
		a.slabs.Store(&slabs)
		a.next = 0
	}
	cell := uint32(len(slabs)-1)<<slabBits | a.next
	a.next += n
	return cell, nil
}

// give frees keys that no retained version references.
func (a *keyArena) give(refs []keyRef) {
	if len(refs) == 0 {
		return
	}
	a.mu.Lock()
	defer a.mu.Unlock()
	for _, r := range refs {
		n := r.cells()
		a.free[n] = append(a.free[n], r.cell)
		a.cells -= int(n)
	}
}
