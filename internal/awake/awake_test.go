package awake

import (
	"context"
	"errors"
	"testing"
	"testing/synctest"
	"time"
)

// The context expires exactly at its timeout, and ends earlier if it or its parent is cancelled.
func TestContextEndsAtItsDeadlineOrWhenCancelled(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		began := time.Now()
		ctx, cancel := WithTimeout(t.Context(), 10*time.Second)
		defer cancel()
		<-ctx.Done()
		if took := time.Since(began); took != 10*time.Second || ctx.Err() != context.DeadlineExceeded {
			t.Errorf("%v after %s", ctx.Err(), took)
		}
		ctx, cancel = WithTimeout(t.Context(), time.Hour)
		if ctx.Err() != nil {
			t.Error(ctx.Err())
		}
		cancel()
		if ctx.Err() != context.Canceled {
			t.Error(ctx.Err())
		}
		parent, cancelParent := context.WithTimeout(t.Context(), time.Second)
		defer cancelParent()
		ctx, cancel = WithTimeout(parent, time.Hour)
		defer cancel()
		if <-ctx.Done(); !errors.Is(ctx.Err(), context.DeadlineExceeded) {
			t.Error(ctx.Err())
		}
		caused, cancelCaused := context.WithCancelCause(t.Context())
		ctx, cancel = WithTimeout(caused, time.Hour)
		defer cancel()
		why := errors.New("the reader has left")
		if cancelCaused(why); ctx.Err() != context.Canceled || context.Cause(ctx) != why {
			t.Error(ctx.Err(), context.Cause(ctx))
		}
	})
}
