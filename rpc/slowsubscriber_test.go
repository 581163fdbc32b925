package rpc

import (
	"encoding/json"
	"fmt"
	"net"
	"runtime"
	"testing"
	"time"

	"github.com/gorilla/websocket"

	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/rpc/jsonrpc"
	"github.com/tallystick/tallystick/rpc/wire"
)

// A subscription that catches up and then falls behind is ended with a cursor, from which the client can resume
// without a gap.
func TestLaggingSubscriptionIsEndedWithItsCursor(t *testing.T) {
	h := newHarness(t, jsonrpc.Options{})
	h.native.MaxBehind = 5
	l := listen(t, h, "newBlocks", nil)
	l.next()
	h.block(t)
	if n := l.next(); n.Block == nil {
		t.Fatalf("%+v", n)
	}
	release := h.node.holdResults() // the subscription waits for a block that is slow to be read
	for range 20 {
		h.block(t)
	}
	release()
	seen := uint64(1)
	var n wire.Notice
	for n = l.next(); n.Error == nil; n = l.next() {
		seen = n.Block.Height
	}
	if n.Error.Data.Name != "lagging" || n.Error.Code != wire.CodeUnavailable || n.Cursor.Height != seen {
		t.Fatalf("%+v after %d", n, seen)
	}
	eventually(t, "it is over", func() bool { return h.Subscriptions.InUse() == 0 })
	l.subscribe("newBlocks", wire.SubscribeOptions{Cursor: &n.Cursor})
	for l.next(); seen < 21; seen++ {
		if n := l.next(); n.Block == nil || n.Block.Height != seen+1 {
			t.Fatalf("after %d: %+v", seen, n)
		}
	}
	if got := h.counted(t, "tallystick_rpc_subscriptions_ended_total", "lagging"); got != 1 {
		t.Errorf("%v lagging", got)
	}
}

// Until it disconnects the client, the node buffers only the message that it is writing, however large the backlog
// is.
func TestSubscriberThatNeverReadsIsDropped(t *testing.T) {
	h := newHarness(t, jsonrpc.Options{Timeouts: jsonrpc.Timeouts{Notice: 300 * time.Millisecond}})
	h.native.MaxBehind = 1 << 40
	var blocks int
	for h.block(t, manyLegs(h, 0)); blocks < 2000; blocks++ {
		h.node.repeatBlock() // each has about 100 KiB of JSON
	}
	c := dial(t, h)
	if tcp, ok := c.NetConn().(*net.TCPConn); ok {
		if err := tcp.SetReadBuffer(4 << 10); err != nil {
			t.Fatal(err)
		}
	}
	runtime.GC()
	var before, after runtime.MemStats
	runtime.ReadMemStats(&before)
	say(t, c, request("ledger_subscribe", "receipts", wire.SubscribeOptions{Cursor: &wire.Cursor{Height: 0, Index: wire.IndexBlockBegin}}))
	eventually(t, "it is cut off", func() bool {
		return h.counted(t, "tallystick_rpc_subscriptions_ended_total", "blocked") == 1 && h.WebSockets.InUse() == 0
	})
	runtime.GC()
	runtime.ReadMemStats(&after)
	told := h.counted(t, "tallystick_rpc_notices_total", "receipts")
	if grown := int64(after.HeapAlloc) - int64(before.HeapAlloc); grown > 100<<20 {
		t.Errorf("the heap has grown by %d bytes", grown)
	}
	if told >= 2000 {
		t.Errorf("all %v notices were sent to who reads none", told)
	}
	t.Logf("cut off after %v notices, the heap grew by %d KiB", told, (int64(after.HeapAlloc)-int64(before.HeapAlloc))>>10)
}

// manyLegs returns the body of a large batch transfer.
func manyLegs(h *harness, nonce ledger.Nonce) ledger.Body {
	op := &ledger.Transfer{}
	for range 400 {
		op.Legs = append(op.Legs, ledger.Leg{From: alice, To: bob, Asset: h.node.net.Settlement, Amount: ledger.NewAmount(1), Reference: "leg"})
	}
	return ledger.Body{Sender: alice, Nonce: nonce, Op: op}
}

// hearBlocks reads a subscription's block or receipt notifications from c, up to the height `last`. It returns an error
// if one is missing or out of order.
func hearBlocks(c *websocket.Conn, kind string, last int) error {
	var seen wire.Cursor
	for first := true; ; first = false {
		if err := c.SetReadDeadline(time.Now().Add(hang)); err != nil {
			return err
		}
		_, raw, err := c.ReadMessage()
		if err != nil {
			return err
		}
		var message struct{ Params struct{ Result wire.Notice } }
		if err := json.Unmarshal(raw, &message); err != nil {
			return err
		}
		n := message.Params.Result
		want := wire.Cursor{Height: seen.Height + 1, Index: 1}
		if kind == "receipts" && seen.Index == 0 {
			want.Height--
		} else if kind == "receipts" {
			want.Index = 0
		}
		if !first && n.Cursor != want {
			return fmt.Errorf("%s: %v came after %v", kind, n.Cursor, seen)
		}
		if seen = n.Cursor; seen == (wire.Cursor{Height: uint64(last), Index: 1}) {
			return nil
		}
	}
}
