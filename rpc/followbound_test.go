package rpc

import (
	"context"
	"net"
	"net/http/httptest"
	"runtime"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/gorilla/websocket"

	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/rpc/feed"
	"github.com/tallystick/tallystick/rpc/jsonrpc"
	"github.com/tallystick/tallystick/rpc/wire"
)

// fresh is a node that returns a new copy of a block for each read, as if from disk.
type fresh struct{ *memory }

func (f fresh) BlockResults(height ledger.Height) (*feed.BlockResults, error) {
	done, err := f.memory.BlockResults(height)
	if err != nil || done == nil {
		return done, err
	}
	copied := *done
	copied.Receipts = nil
	for _, r := range done.Receipts {
		for range 20 {
			again := *r
			again.Events = append([]wire.Event{}, r.Events...)
			copied.Receipts = append(copied.Receipts, &again)
		}
	}
	return &copied, nil
}

// stalling is a listener whose connections can be made to block all writes. It simulates clients that stop reading,
// without having to fill the socket buffers.
type stalling struct {
	net.Listener
	stalled atomic.Bool
	writes  atomic.Int64  // the number of blocked writes
	over    chan struct{} // closed to release the blocked writes
}

type stallingConn struct {
	net.Conn
	of *stalling
}

func (s *stalling) Accept() (net.Conn, error) {
	c, err := s.Listener.Accept()
	return &stallingConn{c, s}, err
}

func (c *stallingConn) Write(b []byte) (int, error) {
	if !c.of.stalled.Load() {
		return c.Conn.Write(b)
	}
	c.of.writes.Add(1)
	<-c.of.over
	return 0, net.ErrClosed
}

// dialStalling opens a WebSocket to h that the test can stall.
func dialStalling(t testing.TB, h *harness) (*websocket.Conn, *stalling) {
	t.Helper()
	server := httptest.NewUnstartedServer(h)
	s := &stalling{Listener: server.Listener, over: make(chan struct{})}
	server.Listener = s
	server.Start()
	t.Cleanup(server.Close)
	t.Cleanup(func() { close(s.over) })
	return dialTo(t, server), s
}

// Subscriptions whose client stops reading must not keep blocks in memory, whatever their number and cursors.
func TestStalledSubscriptionsRetainNoBlocks(t *testing.T) {
	const count = 50
	node := newMemory(t)
	h := newHarnessOver(t, jsonrpc.Options{}, node, fresh{node})
	c, peer := dialStalling(t, h)
	for i := range uint64(count) {
		say(t, c, request("ledger_subscribe", "receipts", wire.SubscribeOptions{Cursor: &wire.Cursor{Height: i + 1, Index: wire.IndexBlockBegin}}))
	}
	for range 2 * count { // each subscription sends a response and an initial notification
		hear(t, c)
	}
	peer.stalled.Store(true)
	release := h.node.holdResults() // blocks notifications until all subscriptions have started
	for h.block(t, manyLegs(h, 0)); h.node.Height() < 2*count; {
		h.node.repeatBlock()
	}
	runtime.GC()
	var before, after runtime.MemStats
	runtime.ReadMemStats(&before)
	release()
	// One subscription is blocked in a write, and each of the others has a message queued.
	eventually(t, "all have something to write", func() bool { _, unsent := h.Backlog(); return unsent >= count-1 })
	runtime.GC()
	runtime.ReadMemStats(&after)
	grown := (int64(after.HeapAlloc) - int64(before.HeapAlloc)) >> 20
	t.Logf("the heap grew by %d MiB", grown)
	if grown > 100 {
		t.Errorf("%d subscriptions that wait hold %d MiB", count, grown)
	}
}

// Unsubscribing on a connection whose client does not read must not block other calls.
func TestStalledUnsubscribeDoesNotBlockOtherCalls(t *testing.T) {
	h := newHarness(t, jsonrpc.Options{MaxConcurrent: 2})
	c, peer := dialStalling(t, h)
	say(t, c, request("ledger_subscribe", "newBlocks"))
	id := strings.Split(string(hear(t, c)), `"`)[9]
	hear(t, c) // discards the initial notification, which has only the starting cursor
	peer.stalled.Store(true)
	h.block(t)
	eventually(t, "the subscription stands", func() bool { return peer.writes.Load() == 1 })
	for range 10 {
		say(t, c, request("ledger_unsubscribe", id))
	}
	eventually(t, "it is ending", func() bool { unanswered, _ := h.Backlog(); return unanswered == 10 })
	if answer := h.post(request("ledger_status")).Body.String(); !strings.Contains(answer, `"result"`) {
		t.Errorf("another client's call: %s", answer)
	}
}

// panicking is a fake node that panics when a subscription waits for a pending transaction.
type panicking struct{ *memory }

func (panicking) AwaitAdmission(context.Context, uint64) error { panic("a bug") }

func TestSubscriptionPanicClosesOnlyItsWebSocket(t *testing.T) {
	node := newMemory(t)
	h := newHarnessOver(t, jsonrpc.Options{}, node, panicking{node})
	c := dial(t, h)
	say(t, c, request("eth_subscribe", "newPendingTransactions"))
	hear(t, c)
	_, _, err := c.ReadMessage()
	if !websocket.IsCloseError(err, websocket.CloseInternalServerErr) {
		t.Errorf("the connection ended with %v", err)
	}
	eventually(t, "it is over", func() bool { return h.Subscriptions.InUse() == 0 })
	if got := h.counted(t, "tallystick_rpc_subscriptions_ended_total", "internal"); got != 1 {
		t.Errorf("%v ended by a failure", got)
	}
	h.result(t, new(wire.Status), "ledger_status")
}
