package jsonrpc

import (
	"context"
	"sync"
	"testing"
)

// Workers are used again, and however many are busy, nobody waits for one.
func TestWorkers(t *testing.T) {
	w := newWorkers()
	var all sync.WaitGroup
	ctx, release := context.WithCancel(t.Context())
	for range 100 {
		all.Add(1)
		w.run(func() {
			defer all.Done()
			<-ctx.Done()
		})
	}
	release()
	all.Wait()
	done := make(chan struct{})
	for range 1000 {
		w.run(func() { done <- struct{}{} })
		<-done
	}
}
