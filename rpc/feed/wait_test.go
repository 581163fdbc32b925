package feed

import (
	"context"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/tallystick/tallystick/ledger"
)

// racing is a chain that may grow just after it has been asked for its height.
type racing struct {
	*chain
	after  atomic.Pointer[func()] // run once, after the height was read
	waited atomic.Uint64          // the height last waited for
}

func (r *racing) Height() ledger.Height {
	top := r.chain.Height()
	if after := r.after.Swap(nil); after != nil {
		(*after)()
	}
	return top
}

func (r *racing) WaitHeight(ctx context.Context, height ledger.Height) error {
	r.waited.Store(uint64(height))
	return r.chain.WaitHeight(ctx, height)
}

// A block may arrive just as a reader starts to wait. The reader must not sleep until the next block, which is slow
// on an idle chain.
func TestReaderSeesABlockThatArrivesJustAsItStartsToWait(t *testing.T) { synctest.Test(t, blockComes) }

func blockComes(t *testing.T) {
	r := &racing{chain: newChain(5)}
	ctx, stop := context.WithTimeout(t.Context(), time.Minute) // virtual time: expires once all goroutines block
	defer stop()
	f := New(ctx, r)
	other := make(chan error, 1)
	go func() { other <- f.Wait(ctx, 100) }()
	waitingFor := func(height uint64) {
		t.Helper()
		if synctest.Wait(); r.waited.Load() != height {
			t.Errorf("others wait for block %d, not for %d", r.waited.Load(), height)
		}
	}
	waitingFor(6)
	grow := func() {
		r.grow()
		waitingFor(7)
	}
	r.after.Store(&grow)
	if err := f.Wait(ctx, 6); err != nil {
		t.Errorf("block 6 is there, and its reader sleeps: %v", err)
	}
	stop()
	<-other
}
