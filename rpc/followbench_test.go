package rpc

import (
	"fmt"
	"io"
	"runtime"
	"strings"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/gorilla/websocket"

	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/rpc/jsonrpc"
	"github.com/tallystick/tallystick/rpc/wire"
)

// BenchmarkBlockWithSubscribers measures the delivery of a block with one payment to all subscribers. Each
// subscriber has a loopback WebSocket that this process reads. "heads" subscribes to blocks, "quiet" subscribes to
// an inactive account and so measures only the server's filtering, and "none" has no subscribers.
func BenchmarkBlockWithSubscribers(b *testing.B) {
	quiet := crypto.Address{19: 9}
	for _, c := range []struct {
		name    string
		count   int
		kind    string
		options wire.SubscribeOptions
		told    int // messages per block and subscriber
	}{
		{"none", 0, "", wire.SubscribeOptions{}, 0},
		{"heads", 1000, "newBlocks", wire.SubscribeOptions{}, 1},
		{"quiet", 1000, "receipts", wire.SubscribeOptions{Account: &quiet}, 0},
	} {
		b.Run(fmt.Sprintf("%s-%d", c.name, c.count), func(b *testing.B) {
			// The server pauses between rounds of notifications. Shorten that pause to 1 ns, so that it is not measured.
			h := newHarness(b, jsonrpc.Options{Timeouts: jsonrpc.Timeouts{Rest: 1}})
			h.block(b, h.payment(0, 1))
			url := "ws" + strings.TrimPrefix(listening(b, h).URL, "http")
			var heard atomic.Int64
			var readers sync.WaitGroup
			for range c.count {
				s, _, err := websocket.DefaultDialer.Dial(url, nil)
				if err != nil {
					b.Fatal(err)
				}
				say(b, s, request("ledger_subscribe", c.kind, c.options))
				hear(b, s)
				hear(b, s)
				readers.Go(func() { countMessages(s, &heard) })
				b.Cleanup(func() { s.Close() })
			}
			b.ResetTimer()
			for range b.N {
				want := heard.Load() + int64(c.count*c.told)
				h.node.repeatBlock()
				for heard.Load() < want || h.Feed().Waiting(h.node.Height()) < c.count {
					runtime.Gosched()
				}
			}
		})
	}
}

func countMessages(s *websocket.Conn, heard *atomic.Int64) {
	for {
		_, r, err := s.NextReader()
		if err != nil {
			return
		}
		if _, err := io.Copy(io.Discard, r); err != nil {
			return
		}
		heard.Add(1)
	}
}
