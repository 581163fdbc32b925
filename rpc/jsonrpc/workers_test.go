package jsonrpc

import (
	"runtime/debug"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"
)

func TestBusyWorkersDoNotDelayAJob(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const jobs = 100
		w := newWorkers()
		release := make(chan struct{})
		var started atomic.Int32
		for range jobs {
			w.run(func() {
				started.Add(1)
				<-release
			})
		}
		synctest.Wait()
		if got := started.Load(); got != jobs {
			t.Errorf("%d of %d jobs have started", got, jobs)
		}
		close(release)
		time.Sleep(2 * workerIdleTimeout) // lets the workers exit
	})
}

func TestWorkerIsReusedUntilItsIdleTimeout(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorkers()
		first := goroutineOfNextJob(w)
		for range 3 {
			time.Sleep(workerIdleTimeout / 2)
			if got := goroutineOfNextJob(w); got != first {
				t.Errorf("a job ran on goroutine %s, although %s was idle", got, first)
			}
		}
		time.Sleep(2 * workerIdleTimeout)
		if goroutineOfNextJob(w) == first {
			t.Error("a worker outlived its idle timeout")
		}
		time.Sleep(2 * workerIdleTimeout) // lets the worker exit
	})
}

// goroutineOfNextJob runs a job, and returns the ID from the first line of its stack trace: "goroutine 7 [running]:".
func goroutineOfNextJob(w workers) string {
	id := make(chan string)
	w.run(func() { id <- strings.Fields(string(debug.Stack()))[1] })
	return <-id
}
