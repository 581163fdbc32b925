package rpc

import (
	"context"
	"errors"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"slices"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/tallystick/tallystick/client"
	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/rpc/jsonrpc"
	"github.com/tallystick/tallystick/rpc/wire"
)

// cutter is a proxy that closes each connection after a given number of bytes, even within a message.
type cutter struct {
	listener net.Listener
	behind   string // the server's address
	bytes    func() int64
	over     context.Context // cancelled when the test ends
	cuts     atomic.Int64
	wait     sync.WaitGroup
}

func (c *cutter) url() string { return "http://" + c.listener.Addr().String() }

func (c *cutter) pass(in net.Conn) {
	defer in.Close()
	out, err := net.Dial("tcp", c.behind)
	if err != nil {
		return
	}
	defer out.Close()
	defer context.AfterFunc(c.over, func() { out.Close(); in.Close() })()
	c.wait.Go(func() { io.Copy(out, in); out.Close() })
	if _, err := io.CopyN(in, out, c.bytes()); err == nil {
		c.cuts.Add(1)
	}
}

// mixed returns a transaction body that varies with i: every fifth creates a hold, and the others are transfers.
func (h *harness) mixed(nonce uint64, i int) ledger.Body {
	to, reference := []crypto.Address{bob, {19: 0xca}, {19: 0xda}}[i%3], []string{"one", "two", "", "one"}[i%4]
	if i%5 == 0 {
		expiry := ledger.UnixTime(genesisTime + uint64(h.node.Height()) + 4)
		return ledger.Body{
			Sender: alice,
			Nonce:  ledger.Nonce(nonce),
			Op: &ledger.CreateHold{
				From:      alice,
				To:        to,
				Asset:     h.node.net.Settlement,
				Amount:    ledger.NewAmount(5),
				Expiry:    expiry,
				Reference: reference,
			},
		}
	}
	return ledger.Body{Sender: alice, Nonce: ledger.Nonce(nonce), Op: &ledger.Transfer{Legs: []ledger.Leg{
		{From: alice, To: to, Asset: h.node.net.Settlement, Amount: ledger.NewAmount(1), Reference: reference}}}}
}

// followed records the notifications that a follower received.
type followed struct {
	kind    string
	options wire.SubscribeOptions
	seen    []wire.Cursor
	err     error
	ended   chan struct{} // closed when the other fields are safe to read
}

// A slow client that the node drops, and that restarts from its saved cursor, still sees each event exactly once.
func TestSlowSubscriberResumesFromItsCursor(t *testing.T) {
	h := newHarness(t, jsonrpc.Options{})
	h.native.MaxBehind, h.native.Progress = 3, 0
	c, err := client.Dial(t.Context(), listening(t, h).URL)
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	begin := wire.Cursor{Height: 0, Index: wire.IndexBlockBegin}
	options := wire.SubscribeOptions{Cursor: &begin}
	var seen []wire.Cursor
	for nonce := uint64(0); h.node.Height() < 60; {
		for n, err := range c.Follow(t.Context(), client.Receipts, options) {
			if err != nil {
				t.Fatal(err)
			}
			if n.Receipt != nil || n.Own != nil {
				seen = append(seen, n.Cursor)
			}
			options.Cursor = &n.Cursor
			if n.Cursor.Height == uint64(h.node.Height()) {
				break // simulates the client's exit
			}
		}
		for range 10 { // overflows the backlog while the client is offline or slow
			h.block(t, h.mixed(nonce, int(nonce)))
			nonce++
		}
	}
	for n, err := range c.Follow(t.Context(), client.Receipts, options) {
		if err != nil {
			t.Fatal(err)
		}
		if n.Receipt != nil || n.Own != nil {
			seen = append(seen, n.Cursor)
		}
		if n.Cursor.Height == 60 {
			break
		}
	}
	if want := expected(t, h.node, wire.SubscribeOptions{}, begin); !slices.Equal(seen, want) {
		t.Errorf("saw %v, want %v", seen, want)
	}
	eventually(t, "nothing is left on the node", func() bool { return h.Subscriptions.InUse() == 0 })
}

// If every node rejects the subscription, the iteration ends with that error.
func TestFollowReportsRejectedSubscription(t *testing.T) {
	h := newHarness(t, jsonrpc.Options{})
	h.block(t)
	c, err := client.Dial(t.Context(), listening(t, h).URL)
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	ends := func(ctx context.Context, name, kind string, options wire.SubscribeOptions) {
		t.Helper()
		count := 0
		for _, err := range c.Follow(ctx, kind, options) {
			count++
			var e *client.Error
			if !errors.As(err, &e) || e.Name != name {
				t.Errorf("got %v, want %s", err, name)
				break
			}
		}
		if count != 1 {
			t.Errorf("%d results", count)
		}
	}
	ends(t.Context(), "invalidParams", "newHeads", wire.SubscribeOptions{})
	ends(t.Context(), "invalidParams", client.NewBlocks, wire.SubscribeOptions{Account: &alice})
	ends(t.Context(), "invalidParams", client.Receipts, wire.SubscribeOptions{Reference: new(string), Cursor: &wire.Cursor{}})
	h.node.mu.Lock()
	h.node.done[1] = nil
	h.node.mu.Unlock()
	ends(t.Context(), "notKept", client.Receipts, wire.SubscribeOptions{Cursor: &wire.Cursor{Height: 1, Index: wire.IndexBlockBegin}})
	over, cancel := context.WithCancel(t.Context())
	cancel()
	ends(over, client.NameTimeout, client.NewBlocks, wire.SubscribeOptions{Cursor: &wire.Cursor{Height: 2, Index: 0}})

	// A node of another network must be rejected, whatever the cursor is.
	stranger := newHarness(t, jsonrpc.Options{})
	stranger.node.net = must(ledger.NewNetwork("another", 888_888, crypto.Address{1}, 2))
	var who atomic.Pointer[Server]
	who.Store(h.Server)
	moving := httptest.NewServer(handlerOf(&who))
	defer moving.Close()
	moved, err := client.Dial(t.Context(), moving.URL)
	if err != nil {
		t.Fatal(err)
	}
	defer moved.Close()
	who.Store(stranger.Server)
	c = moved
	ends(t.Context(), client.NameNetwork, client.NewBlocks, wire.SubscribeOptions{})
}

func must[T any](v T, err error) T {
	if err != nil {
		panic(err)
	}
	return v
}

// handlerOf forwards each request to the current server.
func handlerOf(who *atomic.Pointer[Server]) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) { who.Load().ServeHTTP(w, r) })
}
