// Package waltest measures the memory that a reader of the consensus WAL uses.
package waltest

import (
	"runtime"
	"runtime/metrics"
	"testing"
	"time"
)

// LimitHeap fails the test if the live heap grows by more than limitBytes while f runs. It collects garbage
// repeatedly to measure the heap, so no other test may run in parallel.
func LimitHeap(t *testing.T, limitBytes int64, f func()) {
	t.Helper()
	before := liveBytes()
	done := make(chan struct{})
	peak := make(chan int64)
	go func() {
		for most := before; ; most = max(most, liveBytes()) {
			select {
			case <-done:
				peak <- most
				return
			case <-time.After(5 * time.Millisecond):
			}
		}
	}()
	defer func() {
		close(done)
		if grown := <-peak - before; grown > limitBytes {
			t.Errorf("the live heap grew by %d KiB, want at most %d KiB", grown>>10, limitBytes>>10)
		}
	}()
	f()
}

// liveBytes returns a lower bound of the live heap. It subtracts what was allocated during the collection, because the
// collector counts that as live.
func liveBytes() int64 {
	samples := []metrics.Sample{{Name: "/gc/heap/allocs:bytes"}, {Name: "/gc/heap/live:bytes"}}
	metrics.Read(samples)
	allocated := samples[0].Value.Uint64()
	runtime.GC()
	metrics.Read(samples)
	return int64(samples[1].Value.Uint64()) - int64(samples[0].Value.Uint64()-allocated)
}
