package node

import (
	"context"
	"os"
	"path/filepath"
	"runtime/debug"
	"runtime/metrics"
	"time"

	"github.com/tallystick/tallystick/internal/awake"
	"github.com/tallystick/tallystick/node/setup/genesis"
)

const (
	// heapHeadroom is how much garbage may accumulate between collections. Go's default, collecting whenever
	// the heap doubles, cost a sixth of a busy node's CPU time.
	heapHeadroom = 512 << 20
	// maxHeapPercent caps the GOGC value, so that a very small heap does not accumulate much garbage.
	maxHeapPercent = 800
	// WholeStateHeapPercent is the GOGC value for a large heap, and while a whole state passes through memory.
	// The state tree has no pointers, so its size adds little to the cost of a collection.
	WholeStateHeapPercent = 25
	// heapInterval is short, because a burst of requests can multiply a small heap while maxHeapPercent still applies.
	heapInterval = 250 * time.Millisecond
)

// TuneHeap adjusts the process's garbage collection target until ctx ends, unless GOGC is set. Between
// collections, the heap may grow by the most of: headroom bytes, its own size up to heapHeadroom, and a quarter.
func TuneHeap(ctx context.Context, headroom uint64) {
	if os.Getenv("GOGC") != "" {
		return
	}
	current := 0
	for wait := time.Duration(0); awake.Sleep(ctx, wait); wait = heapInterval {
		if percent := heapPercent(liveHeap(), headroom); percent != current {
			debug.SetGCPercent(percent) // stops the world
			current = percent
		}
	}
}

// limitOpeningHeap makes garbage collection frequent if the node belongs to a successor network, and reports whether
// it did. Such a node commits its whole opening state with block 1, and TuneHeap would more than double that peak.
func limitOpeningHeap(home string) bool {
	if _, err := os.Stat(filepath.Join(home, genesis.StateFileName)); err != nil || os.Getenv("GOGC") != "" {
		return false
	}
	debug.SetGCPercent(WholeStateHeapPercent)
	return true
}

// heapPercent returns the GOGC value for a live heap.
func heapPercent(live, headroom uint64) int {
	if live == 0 {
		return maxHeapPercent
	}
	garbage := max(headroom, min(live, heapHeadroom))
	return int(max(WholeStateHeapPercent, min(maxHeapPercent, garbage*100/live)))
}

// liveHeap returns the bytes that survived the last collection.
func liveHeap() uint64 {
	sample := []metrics.Sample{{Name: "/gc/heap/live:bytes"}}
	metrics.Read(sample)
	if sample[0].Value.Kind() != metrics.KindUint64 {
		return 0
	}
	return sample[0].Value.Uint64()
}
