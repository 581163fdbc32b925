package limit

import (
	"context"
	"testing"
	"testing/synctest"
)

// At a concurrency limit, Acquire waits and TryAcquire fails. The limiter keeps no state once all slots are released.
func TestPerAddressAndTotalLimitsAreEnforced(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l := New(3, 2)
		var releases []func()
		for _, c := range []struct {
			address string
			ok      bool
		}{{"a", true}, {"a", true}, {"a", false}, {"b", true}, {"c", false}} {
			release, ok := l.TryAcquire(c.address)
			if ok != c.ok {
				t.Fatalf("one more of %s: %t", c.address, ok)
			}
			if ok {
				releases = append(releases, release)
			}
		}
		waited := make(chan func())
		go func() {
			release, _ := l.Acquire(t.Context(), "c")
			waited <- release
		}()
		synctest.Wait()
		releases[0]()
		releases[0] = <-waited
		ended, cancel := context.WithCancel(t.Context())
		cancel()
		if _, ok := l.Acquire(ended, "d"); ok {
			t.Error("it is acquired after its time")
		}
		for _, release := range releases {
			release()
		}
		if len(l.clients) != 0 || !l.all.TryAcquire(3) {
			t.Error("something is kept of those that have ended")
		}
	})
}
