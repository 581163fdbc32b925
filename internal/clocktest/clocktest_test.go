package clocktest

import (
	"runtime"
	"sync"
	"testing"
	"time"
)

// With synctest.Test instead of Run, this test often crashes the race detector.
func TestRunHandlesConcurrentZeroDurationTimers(t *testing.T) {
	defer runtime.GOMAXPROCS(runtime.GOMAXPROCS(4))
	want := 4
	if raceEnabled {
		want = 1
	}
	Run(t, func(t *testing.T) {
		if got := runtime.GOMAXPROCS(0); got != want {
			t.Errorf("GOMAXPROCS is %d, want %d", got, want)
		}
		began := time.Now()
		var group sync.WaitGroup
		for range 4 {
			group.Go(func() {
				for range 20_000 {
					<-time.After(0)
				}
				time.Sleep(time.Hour)
			})
		}
		group.Wait()
		if elapsed := time.Since(began); elapsed != time.Hour {
			t.Errorf("%v elapsed on the fake clock, want an hour", elapsed)
		}
	})
	if got := runtime.GOMAXPROCS(0); got != 4 {
		t.Errorf("GOMAXPROCS is %d after Run, want 4", got)
	}
}

func TestGOMAXPROCSIsRestoredWhenNoTestNeedsTheLimit(t *testing.T) {
	defer runtime.GOMAXPROCS(runtime.GOMAXPROCS(4))
	var limit processorLimit
	limit.acquire()
	limit.acquire()
	limit.release()
	if got := runtime.GOMAXPROCS(0); got != 1 {
		t.Errorf("GOMAXPROCS is %d with one holder left, want 1", got)
	}
	limit.release()
	if got := runtime.GOMAXPROCS(0); got != 4 {
		t.Errorf("GOMAXPROCS is %d with no holder, want 4", got)
	}
}
