//go:build long

package rpc

import (
	"context"
	"math/rand/v2"
	"net"
	"net/http/httptest"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/tallystick/tallystick/client"
	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/rpc/jsonrpc"
	"github.com/tallystick/tallystick/rpc/wire"
)

func newCutter(t testing.TB, server *httptest.Server, bytes func() int64) *cutter {
	t.Helper()
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	c := &cutter{listener: l, behind: strings.TrimPrefix(server.URL, "http://"), bytes: bytes}
	ctx, cancel := context.WithCancel(context.Background())
	c.over = ctx
	c.wait.Go(c.serve)
	t.Cleanup(func() { l.Close(); cancel(); c.wait.Wait() })
	return c
}

func (c *cutter) serve() {
	for {
		in, err := c.listener.Accept()
		if err != nil {
			return
		}
		c.wait.Go(func() { c.pass(in) })
	}
}

// Proxies cut the connections at hundreds of random points, so the subscribers keep switching between two nodes.
func TestSubscribersSeeEachEventOnceDespiteDisconnects(t *testing.T) {
	blocks, least := 200, int64(200)
	if testing.Short() {
		blocks, least = 80, 80
	}
	h := newHarness(t, jsonrpc.Options{})
	other := newHarnessOf(t, jsonrpc.Options{}, h.node)
	// If no event matches a subscription, the servers send its new cursor at once instead of after 10 seconds.
	h.native.Progress, other.native.Progress = 0, 0
	random := rand.New(rand.NewPCG(1, 1))
	var mu sync.Mutex
	bytes := func() int64 { mu.Lock(); defer mu.Unlock(); return 200 + random.Int64N(9_000) }
	nodes := []*cutter{newCutter(t, listening(t, h), bytes), newCutter(t, listening(t, other), bytes)}
	dialled := dialUntil(t, nodes[0].url(), nodes[1].url())
	defer dialled.Close()

	carol, one := crypto.Address{19: 0xca}, "one"
	begin := wire.Cursor{Height: 0, Index: wire.IndexBlockBegin}
	var followers []*followed
	for _, options := range []wire.SubscribeOptions{
		{}, {Account: &carol}, {Reference: &one}, {Asset: &h.node.net.Settlement}, {Account: &bob, Reference: &one},
	} {
		options.Cursor = &begin
		f := &followed{kind: client.Receipts, options: options}
		followers = append(followers, f)
		h.followUntil(t, f, dialled, uint64(blocks))
	}
	whole := &followed{kind: client.NewBlocks, options: wire.SubscribeOptions{Cursor: &begin}}
	h.followUntil(t, whole, dialled, uint64(blocks))
	for i := range blocks - 1 {
		h.block(t, h.mixed(uint64(2*i), i), h.mixed(uint64(2*i+1), i+1))
	}
	h.block(t, h.payment(uint64(2*blocks), 1))
	for _, f := range followers {
		<-f.ended
		want := expected(t, h.node, f.options, begin)
		if f.err != nil || !slices.Equal(f.seen, want) {
			t.Errorf("%+v: %v, saw %d of %d\n%v\n%v", f.options, f.err, len(f.seen), len(want), f.seen, want)
		}
	}
	<-whole.ended
	if whole.err != nil || len(whole.seen) != blocks || !slices.IsSortedFunc(whole.seen, wire.Cursor.Compare) {
		t.Errorf("blocks: %v, %v", whole.err, whole.seen)
	}
	if cuts := nodes[0].cuts.Load() + nodes[1].cuts.Load(); cuts < least {
		t.Errorf("only %d cuts", cuts)
	} else {
		t.Logf("%d cuts", cuts)
	}
}

// dialUntil connects a client, retrying if the connection is cut.
func dialUntil(t testing.TB, urls ...string) *client.Client {
	t.Helper()
	for range 1000 {
		c, err := client.Dial(t.Context(), urls...)
		if err == nil {
			return c
		}
	}
	t.Fatal("the client never came to be")
	return nil
}

// followUntil subscribes in the background, and records the notifications' cursors in f until it reaches the given
// height.
func (h *harness) followUntil(t testing.TB, f *followed, c *client.Client, height uint64) {
	f.ended = make(chan struct{})
	ctx, cancel := context.WithTimeout(t.Context(), hang)
	go func() {
		defer close(f.ended)
		defer cancel()
		for n, err := range c.Follow(ctx, f.kind, f.options) {
			if err != nil {
				f.err = err
				return
			}
			if n.Block != nil || n.Own != nil || n.Receipt != nil {
				f.seen = append(f.seen, n.Cursor)
			}
			if n.Cursor.Height >= height {
				return
			}
		}
	}()
}
