package awake

import (
	"context"
	"testing"
	"testing/synctest"
	"time"
)

func TestPausedTimeDoesNotCountTowardsTheTimeout(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		root := Pausable(t.Context())
		ctx, cancel := WithTimeout(root, 10*time.Second)
		defer cancel()
		began := time.Now()
		first := Pause(root)
		second := Pause(ctx)
		time.Sleep(time.Minute + time.Millisecond)
		first()
		time.Sleep(time.Minute)
		second()
		<-ctx.Done()
		if took := time.Since(began); took != 130*time.Second || ctx.Err() != context.DeadlineExceeded {
			t.Errorf("%v after %s", ctx.Err(), took)
		}
	})
}
