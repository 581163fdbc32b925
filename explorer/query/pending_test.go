package query

import (
	"context"
	"errors"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/explorer"
	"github.com/tallystick/tallystick/ledger"
)

// silentNode is a fake node whose requests block until they are cancelled.
type silentNode struct {
	explorer.Mempool
	calls atomic.Int32
}

func (n *silentNode) FindTransaction(ctx context.Context, _ crypto.Hash) (*ledger.Body, bool, error) {
	n.calls.Add(1)
	<-ctx.Done()
	return nil, false, ctx.Err()
}

func TestCallsToAnUnresponsiveNodeAreLimitedAndTimeOut(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r, node := New(nil, nil), new(silentNode)
		start := time.Now()
		var callers sync.WaitGroup
		for range 3 * maxNodeCalls {
			callers.Go(func() {
				if s, err := r.StatusOnNode(t.Context(), node, crypto.Hash{1}); !errors.Is(err, ErrNodeUnavailable) {
					t.Errorf("got %+v, %v", s, err)
				}
			})
		}
		if synctest.Wait(); node.calls.Load() != maxNodeCalls {
			t.Errorf("%d concurrent calls, want %d", node.calls.Load(), maxNodeCalls)
		}
		if callers.Wait(); time.Since(start) != nodeTimeout {
			t.Errorf("the callers waited for %s, want %s", time.Since(start), nodeTimeout)
		}
	})
}

func TestOneKeyCannotTakeAllCallsToTheNode(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r, node := New(nil, nil), new(silentNode)
		var callers sync.WaitGroup
		for range maxNodeCalls {
			callers.Go(func() { _, _ = r.StatusOnNode(boundTo(t, "alice"), node, crypto.Hash{1}) })
		}
		if synctest.Wait(); node.calls.Load() != maxNodeCalls/4 {
			t.Errorf("%d concurrent calls, want %d", node.calls.Load(), maxNodeCalls/4)
		}
		callers.Wait()
	})
}
