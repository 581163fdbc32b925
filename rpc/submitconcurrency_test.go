package rpc

import (
	"context"
	"fmt"
	"runtime"
	"slices"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/rpc/jsonrpc"
	"github.com/tallystick/tallystick/rpc/native"
)

// slow is a node that blocks mempool admission until `open` is closed. It records the order of the transactions and the
// peak number of concurrent calls.
type slow struct {
	*memory
	open      chan struct{} // closed to allow admission
	now, most atomic.Int64

	mu    sync.Mutex // guards order
	order []string
}

func (s *slow) Admit(ctx context.Context, tx *ledger.Tx, code ledger.Code) (native.Verdict, error) {
	now := s.now.Add(1)
	defer s.now.Add(-1)
	for most := s.most.Load(); now > most && !s.most.CompareAndSwap(most, now); {
		most = s.most.Load()
	}
	s.mu.Lock()
	s.order = append(s.order, fmt.Sprintf("0x%x", tx.Raw))
	s.mu.Unlock()
	<-s.open
	return s.memory.Admit(ctx, tx, code)
}

// The limit on concurrent mempool admissions is shared by HTTP and WebSocket. A busy connection cannot starve another.
func TestConcurrentSubmissionsAreLimitedAndSharedFairlyAmongConnections(t *testing.T) {
	m := newMemory(t)
	node := &slow{memory: m, open: make(chan struct{})}
	h := newHarnessOver(t, jsonrpc.Options{}, m, node)
	const calls = 100
	flood, other := dial(t, h), dial(t, h)
	var many []string
	for i := range calls {
		_, raw := h.rawTx(t, uint64(i), 1)
		many = append(many, fmt.Sprintf(`{"jsonrpc":"2.0","id":%d,"method":"ledger_sendRawTransaction","params":[%q]}`, i, raw))
	}
	_, raw := h.rawTx(t, calls, 1)
	_, posted := h.rawTx(t, calls+1, 1)
	for _, one := range many {
		say(t, flood, one)
	}
	waiting := func(want int64) func() bool {
		return func() bool {
			now, most := node.now.Load(), int64(admittedAtOnce())
			return now == most && int64(h.Admissions.Waiting()) == want || now > most
		}
	}
	eventually(t, "the flood has all turns, and waits for more", waiting(1))
	say(t, other, request("ledger_sendRawTransaction", raw))
	var post sync.WaitGroup
	post.Go(func() { h.post(request("ledger_sendRawTransaction", posted)) })
	eventually(t, "the others wait as well", waiting(3))
	for released := 1; released <= 3; released++ { // one at a time, so that the order does not depend on Go's scheduler
		node.open <- struct{}{}
		eventually(t, "the next transaction is admitted", func() bool {
			node.mu.Lock()
			defer node.mu.Unlock()
			return len(node.order) >= admittedAtOnce()+released
		})
	}
	close(node.open)
	post.Wait()
	for range calls {
		if a := readAnswer(t, hear(t, flood)); a.Error != nil {
			t.Fatalf("%+v", a.Error)
		}
	}
	if a := readAnswer(t, hear(t, other)); a.Error != nil {
		t.Fatalf("%+v", a.Error)
	}
	for _, quick := range []string{raw, posted} {
		if at := slices.Index(node.order, quick); at < 0 || at > calls/2 {
			t.Errorf("a transaction of somebody else was number %d behind %d of a flood", at, calls)
		}
	}
	if most := node.most.Load(); most > int64(admittedAtOnce()) {
		t.Errorf("%d were admitted at a time, want %d", most, admittedAtOnce())
	}
	if used := h.Admissions.InUse(); used != 0 {
		t.Errorf("%d turns were not given back", used)
	}
}

func TestSubmissionAlwaysReleasesItsConcurrencySlot(t *testing.T) {
	h := newHarness(t, jsonrpc.Options{MaxWaiting: 1})
	c := dial(t, h)
	for range 5 {
		for _, call := range []string{
			request("ledger_sendRawTransaction", "0xzz"), request("ledger_sendRawTransaction"), request("ledger_sendRawTransactionSync", "0x", -1),
			request("ledger_sendRawTransaction", "0x54"),
		} {
			say(t, c, call)
			if a := readAnswer(t, hear(t, c)); a.Error == nil {
				t.Errorf("%s: no error", call)
			}
		}
	}
	eventually(t, "the turns are back", func() bool { return h.Admissions.InUse() == 0 })

	// Occupy all slots for mempool admission. A client that disconnects while waiting for one must not leak it.
	for range admittedAtOnce() {
		if !h.Admissions.Acquire(t.Context()) {
			t.Fatal("no turn")
		}
	}
	_, raw := h.rawTx(t, 0, 1)
	say(t, c, request("ledger_sendRawTransaction", raw))
	c.Close()
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	if h.Admissions.Acquire(ctx) {
		t.Error("a turn though ctx has ended and none is free")
	}
	for range admittedAtOnce() {
		h.Admissions.Release()
	}
	eventually(t, "nobody has a turn", func() bool { return h.Admissions.InUse() == 0 })
}

// crashing is a node that panics during admission.
type crashing struct{ *memory }

func (crashing) Admit(context.Context, *ledger.Tx, ledger.Code) (native.Verdict, error) {
	panic("no verdict")
}

// A server may have only one slot for mempool admission, so leaking it could block all submissions.
func TestSubmissionReleasesItsConcurrencySlotAfterAPanic(t *testing.T) {
	node := newMemory(t)
	h := newHarnessOver(t, jsonrpc.Options{}, node, crashing{node})
	_, raw := h.rawTx(t, 0, 1)
	h.post(request("ledger_sendRawTransaction", raw))
	if used := h.Admissions.InUse(); used != 0 {
		t.Errorf("%d turns were not given back", used)
	}
}

// A submission that holds the Admissions semaphore must not wait for the RunningCalls semaphore. HTTP calls acquire them
// in the opposite order, so waiting could deadlock.
func TestWebSocketSubmissionDoesNotDeadlockAtCallLimit(t *testing.T) {
	h := newHarness(t, jsonrpc.Options{MaxConcurrent: 1})
	c := dial(t, h)
	for range admittedAtOnce() {
		h.Admissions.Acquire(t.Context())
	}
	if !h.RunningCalls.TryAcquire() { // simulates an HTTP call that is waiting for an admission slot
		t.Fatal("no place")
	}
	_, raw := h.rawTx(t, 0, 1)
	say(t, c, request("ledger_sendRawTransaction", raw))
	for range admittedAtOnce() {
		h.Admissions.Release()
	}
	if a := readAnswer(t, hear(t, c)); a.Error != nil {
		t.Errorf("%+v", a.Error)
	}
	h.RunningCalls.Release()
}

// admittedAtOnce returns the limit on concurrent admissions.
func admittedAtOnce() int { return max(runtime.GOMAXPROCS(0)/2, min(runtime.GOMAXPROCS(0), 2)) }
