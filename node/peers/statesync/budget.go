package statesync

import (
	"math"
	"time"

	"github.com/tallystick/tallystick/node/storage/snapshot"
)

const (
	// allowance is how long a download may take in addition to the time that its bytes earn.
	allowance = 5 * time.Minute
	// minBytesPerSecond is the average rate at which a download stays within its budget.
	minBytesPerSecond = 32 << 10
)

// budget returns how long the chosen snapshot may download before other offers are considered. Bytes beyond the size
// of the smallest offer earn no time, because a peer can pad its snapshot. The allowance doubles with each
// overrun, so that an honest download on any link eventually fits.
func (f *fetcher) budget() time.Duration {
	counted := f.budgetBytes
	for _, o := range f.offers {
		counted = min(counted, int64(o.Chunks())*snapshot.ChunkBytes)
	}
	return allowance<<f.overrunsOf(f.chosen) + time.Duration(counted/minBytesPerSecond)*time.Second
}

// overrun records that the chosen snapshot's peers have exceeded the budget. It switches to a snapshot of a
// peer with fewer overruns if there is one. Otherwise the download continues with a new budget.
func (f *fetcher) overrun() error {
	overruns := f.overrunsOf(f.chosen) + 1
	for id := range f.chosen.peers {
		f.overruns[id] = max(f.overruns[id], overruns)
	}
	f.budgetStart, f.budgetBytes = f.clock, 0
	best := f.bestOffer()
	if best == nil || best == f.chosen {
		return nil
	}
	f.Log.Warn("snapshot download is too slow; switching to another peer's snapshot", "height", f.chosen.Height, "next", best.Height)
	return f.begin(best)
}

// overrunsOf returns the fewest overruns among an offer's peers. The offer must have a peer.
func (f *fetcher) overrunsOf(o *offer) int {
	fewest := math.MaxInt
	for id := range o.peers {
		fewest = min(fewest, f.overruns[id])
	}
	return fewest
}
