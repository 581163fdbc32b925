// Package clocktest runs tests with the fake clock of testing/synctest, safely under the race detector.
//
// A timer that is already due, such as time.After(0), fires on the thread that uses it. Go 1.26 gives all
// timers of a synctest bubble the same race detector state, so the detector crashes or hangs if two threads fire
// timers at once (https://go.dev/issue/78156). That cannot happen on one processor. The detector still finds data
// races there, because it looks for missing synchronisation and not for simultaneous accesses.
package clocktest

import (
	"runtime"
	"sync"
	"testing"
	"testing/synctest"
)

// Run is like synctest.Test. Under the race detector, GOMAXPROCS is 1 until it returns, so a test of code that
// starts one worker per processor should set the number of workers itself.
func Run(t *testing.T, f func(*testing.T)) {
	t.Helper()
	if raceEnabled {
		oneProcessor.acquire()
		defer oneProcessor.release()
	}
	synctest.Test(t, f)
}

var oneProcessor processorLimit

// processorLimit keeps GOMAXPROCS at 1 while any test holds it. Parallel tests can finish in any order.
type processorLimit struct {
	mu       sync.Mutex
	holders  int
	previous int // GOMAXPROCS before the first holder
}

func (l *processorLimit) acquire() {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.holders == 0 {
		l.previous = runtime.GOMAXPROCS(1)
	}
	l.holders++
}

func (l *processorLimit) release() {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.holders--
	if l.holders == 0 {
		runtime.GOMAXPROCS(l.previous)
	}
}
