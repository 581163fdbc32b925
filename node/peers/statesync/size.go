package statesync

import (
	"maps"
	"slices"
)

// sizeMargin is the growth, in chunks, that is plausible even for a tiny state.
const sizeMargin = 8

// oversized reports whether an offer is more than twice as large as everything that the other peers have offered.
// A proof does not cover the size of the state, so such an offer may be an attempt to fill the disk.
func (f *fetcher) oversized(o *offer) bool {
	sizes := slices.Sorted(maps.Values(f.largest))
	return len(sizes) > 1 && o.Footprint() > 2*sizes[len(sizes)-2]+sizeMargin // one peer can inflate only the last
}

// smallerOffer returns the offer that must replace the chosen snapshot because of its size, or nil if there is none.
func (f *fetcher) smallerOffer() *offer {
	if !f.oversized(f.chosen) {
		return nil
	}
	if best := f.bestOffer(); best != nil && !f.oversized(best) {
		return best
	}
	return nil
}
