package node

import (
	"runtime"
	"testing"
)

func TestGCPercentFallsAsTheLiveHeapGrows(t *testing.T) {
	for _, test := range []struct {
		live uint64
		want int
	}{
		{0, maxHeapPercent},
		{1 << 20, maxHeapPercent},
		{128 << 20, 400},
		{512 << 20, 100},
		{1 << 30, 50},
		{8 << 30, 25},
	} {
		if got := heapPercent(test.live, heapHeadroom); got != test.want {
			t.Errorf("with %d bytes alive: %d percent, want %d", test.live, got, test.want)
		}
	}
}

func TestLiveHeapSizeIsAvailableAfterAGarbageCollection(t *testing.T) {
	runtime.GC()
	if liveHeap() == 0 {
		t.Error("the runtime does not say how much is alive")
	}
}
