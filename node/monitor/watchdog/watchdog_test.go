package watchdog

import (
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"
)

func TestWatchdogReportsHowLongAnOperationHasBeenBlocked(t *testing.T) {
	synctest.Test(t, func(t *testing.T) { // sleeping only advances a fake clock
		var w Watchdog
		var alarms atomic.Int32
		results := make(chan bool)
		defer close(results)
		go w.Run(t.Context(), time.Second, 30*time.Second, func() bool { return <-results }, func() { alarms.Add(1) })
		check := func(what string, blocked time.Duration, wantAlarms int32) {
			t.Helper()
			synctest.Wait()
			if w.Blocked() != blocked || alarms.Load() != wantAlarms {
				t.Errorf("%s: blocked for %s with %d alarms, want %s with %d", what, w.Blocked(), alarms.Load(), blocked, wantAlarms)
			}
		}
		results <- true
		check("progress", 0, 0)
		time.Sleep(101 * time.Second)
		check("a check that does not return", 100*time.Second, 1)
		results <- true
		check("recovery", 0, 1)
		for range 41 {
			results <- false
		}
		check("no progress", 40*time.Second, 2)
	})
}

func TestSamplerReturnsPreviousValueWhileBlocked(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		values := make(chan int, 1)
		s := NewSampler(-1, time.Second, func() int { return <-values })
		values <- 1
		if got := s.Get(); got != 1 {
			t.Errorf("got %d, want the fresh value", got)
		}
		began := time.Now()
		if first, second := s.Get(), s.Get(); first != 1 || second != 1 || time.Since(began) != time.Second {
			t.Errorf("got %d and %d after %s, want the previous value after one limit", first, second, time.Since(began))
		}
		values <- 2
		synctest.Wait()
		values <- 3
		if got := s.Get(); got != 3 {
			t.Errorf("got %d after the blocked read returned, want 3", got)
		}
	})
}
