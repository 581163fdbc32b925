//go:build long

package network

import (
	"io"
	"sync/atomic"
	"testing"
	"time"

	"github.com/gorilla/websocket"
)

// BenchmarkFollowers measures how a thousand WebSocket subscribers on one of four validators slow consensus. It
// alternates between runs with and without subscribers, and reports receipts and blocks per second. Sixteen accounts
// each send one transfer at a time. The subscribers run on the same machine.
//
//	go test -tags long ./test/network -run '^$' -bench Followers -benchtime 8x
func BenchmarkFollowers(b *testing.B) {
	const followers, phase = 1000, 8 * time.Second
	n := New(b, 4, Options{})
	n.StartAll()
	load := n.StartLoad(LoadOptions{})
	load.WaitReceipts(500)
	var receipts, blocks [2]float64
	var bytes atomic.Int64
	for b.Loop() {
		for i, count := range []int{0, followers} {
			stop := n.follow(b, count, &bytes)
			height := n.Height()
			seen := load.Receipts()
			began := time.Now()
			time.Sleep(phase)
			took := time.Since(began).Seconds()
			receipts[i] += float64(load.Receipts()-seen) / took
			blocks[i] += float64(n.Height()-height) / took
			stop()
		}
	}
	load.Stop()
	rounds := float64(b.N)
	b.ReportMetric(receipts[0]/rounds, "receipts/s-alone")
	b.ReportMetric(receipts[1]/rounds, "receipts/s-followed")
	b.ReportMetric(receipts[1]/receipts[0], "receipts-ratio")
	b.ReportMetric(blocks[0]/rounds, "blocks/s-alone")
	b.ReportMetric(blocks[1]/rounds, "blocks/s-followed")
	b.ReportMetric(float64(bytes.Load())/rounds/phase.Seconds()/1e6, "MB/s-told")
	if bytes.Load() < followers*1000 {
		b.Fatalf("the followers were told %d bytes", bytes.Load())
	}
}

// follow opens WebSockets that subscribe to every block of a validator. It counts and discards the received bytes.
func (n *Network) follow(b *testing.B, count int, bytes *atomic.Int64) (stop func()) {
	b.Helper()
	var open []*websocket.Conn
	for range count {
		c, _, err := websocket.DefaultDialer.Dial("ws://"+n.validators[0].rpc, nil)
		if err != nil {
			b.Fatal(err)
		}
		open = append(open, c)
		call := newRequest(1, Ask("ledger_subscribe", "newBlocks"))
		if err := c.WriteJSON(call); err != nil {
			b.Fatal(err)
		}
		go func() {
			told, _ := io.Copy(io.Discard, c.NetConn()) // returns when the connection is closed
			bytes.Add(told)
		}()
	}
	return func() {
		for _, c := range open {
			_ = c.Close() // it may be closed already
		}
	}
}
