package app

import (
	"runtime"
	"sync"
	"sync/atomic"
	"testing"
)

func TestProposerWaitsWhileTransactionsArriveOrCPUsAreBusy(t *testing.T) {
	for name, c := range map[string]struct {
		pending  int
		arrivals []int // number of transactions that arrive during each of the proposer's sleeps, until its deadline
		busy     int   // the CPUs are busy during this many initial sleeps
		want     int   // how many times the proposer must sleep
	}{
		"a backlog":                           {filledTxs, []int{100, 100}, 0, 0},
		"slow arrivals":                       {100, []int{minArrivals - 1, 100}, 0, 1},
		"a burst that ends":                   {0, []int{100, minArrivals, 0, 100}, 0, 3},
		"a block that fills":                  {filledTxs - 150, []int{100, 100, 100}, 0, 2},
		"the deadline":                        {0, []int{10, 10, 10}, 0, 3},
		"a gap while the processors are busy": {100, []int{0, 0, 100, 0, 100}, 2, 4},
		"a block that fills while the processors are busy": {filledTxs - 50, []int{0, 100, 100}, 3, 2},
		"unrelated work without arrivals":                  {100, make([]int, 30), 30, maxBusyPauses},
		"gaps that are separated by arrivals":              {100, []int{0, 0, 0, 100, 0, 0, 0, 100}, 30, 8},
		"the deadline while the processors are busy":       {100, []int{0, 0, 0}, 9, 3},
	} {
		pauses := 0
		whileFilling(func() int { return c.pending }, func() bool { return pauses <= c.busy }, func() bool {
			if pauses == len(c.arrivals) {
				return false
			}
			c.pending += c.arrivals[pauses]
			pauses++
			return true
		})
		if pauses != c.want {
			t.Errorf("%s: %d pauses, want %d", name, pauses, c.want)
		}
	}
}

// processorsBusy reads a Go runtime metric. This test fails if a Go release removes that metric.
func TestProcessorsAreBusyIfGoroutinesOutnumberThem(t *testing.T) {
	var stop atomic.Bool
	var spinners sync.WaitGroup
	defer spinners.Wait()
	defer stop.Store(true)
	for range runtime.GOMAXPROCS(0) + 4 {
		spinners.Go(func() {
			for !stop.Load() {
				runtime.Gosched()
			}
		})
	}
	for range 100 {
		if processorsBusy() {
			return
		}
	}
	t.Error("no goroutine is reported as runnable")
}
