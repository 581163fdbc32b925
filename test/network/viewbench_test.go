//go:build long

package network

import (
	"bufio"
	"bytes"
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"strconv"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/tallystick/tallystick/config"
	"github.com/tallystick/tallystick/node/devnet/devnettest"
)

// BenchmarkViewers measures how a thousand live viewers of one validator's explorer slow a network of four. It
// alternates between runs with and without viewers, both with indexing, and reports receipts and blocks per second.
// Sixteen accounts each send one transfer at a time. The viewers run on the same machine, and appear as separate
// addresses behind one proxy.
//
//	go test -tags long ./test/network -run '^$' -bench Viewers -benchtime 8x
func BenchmarkViewers(b *testing.B) {
	const viewers, phase = 1000, 8 * time.Second
	listen := devnettest.FreeAddress(b)
	n := New(b, 4, Options{Config: func(i int, c *config.Config) {
		if i == 0 {
			c.Explorer.Listen, c.RPC.TrustedProxies = listen, []string{"127.0.0.1/32"}
		}
	}})
	n.StartAll()
	load := n.StartLoad(LoadOptions{})
	load.WaitReceipts(500)
	var receipts, blocks, processor [2]float64
	var events, bytes atomic.Int64
	for b.Loop() {
		for i, count := range []int{0, viewers} {
			stop := n.view(b, listen, count, &events, &bytes)
			height := n.Height()
			seen := load.Receipts()
			began := time.Now()
			used := n.processor(b, 0)
			time.Sleep(phase)
			took := time.Since(began).Seconds()
			receipts[i] += float64(load.Receipts()-seen) / took
			blocks[i] += float64(n.Height()-height) / took
			processor[i] += (n.processor(b, 0) - used) / took
			stop()
		}
	}
	memory := n.memory(b, 0)
	load.Stop()
	rounds := float64(b.N)
	b.ReportMetric(receipts[0]/rounds, "receipts/s-alone")
	b.ReportMetric(receipts[1]/rounds, "receipts/s-viewed")
	b.ReportMetric(receipts[1]/receipts[0], "receipts-ratio")
	b.ReportMetric(blocks[0]/rounds, "blocks/s-alone")
	b.ReportMetric(blocks[1]/rounds, "blocks/s-viewed")
	b.ReportMetric(processor[0]/rounds, "cores-node-alone")
	b.ReportMetric(processor[1]/rounds, "cores-node-viewed")
	b.ReportMetric(float64(events.Load())/rounds/phase.Seconds(), "events/s-told")
	b.ReportMetric(float64(bytes.Load())/rounds/phase.Seconds()/1e6, "MB/s-told")
	b.ReportMetric(memory, "MB-node")
	if events.Load() < viewers {
		b.Fatalf("the viewers were told %d events", events.Load())
	}
}

// view opens live streams of an explorer. It counts and discards the received data.
func (n *Network) view(b *testing.B, listen string, count int, events, bytes *atomic.Int64) (stop func()) {
	b.Helper()
	var open []net.Conn
	for i := range count {
		c, err := net.Dial("tcp", listen)
		if err != nil {
			b.Fatal(err)
		}
		open = append(open, c)
		if _, err := fmt.Fprintf(c, "GET /api/v1/events HTTP/1.1\r\nHost: %s\r\nX-Forwarded-For: 10.0.%d.%d\r\n\r\n", listen, i>>8, i&255); err != nil {
			b.Fatal(err)
		}
		from := bufio.NewReader(c)
		res, err := http.ReadResponse(from, nil)
		if err != nil || res.StatusCode != http.StatusOK {
			b.Fatalf("viewer %d: %v, %v", i, res, err)
		}
		go countEvents(from, events, bytes)
	}
	return func() {
		for _, c := range open {
			_ = c.Close() // it may be closed already
		}
	}
}

// countEvents counts the bytes and block events of a stream until it is closed.
func countEvents(from io.Reader, events, told *atomic.Int64) {
	buffer := make([]byte, 16<<10)
	for {
		size, err := from.Read(buffer)
		events.Add(int64(bytes.Count(buffer[:size], []byte("event: block"))))
		told.Add(int64(size))
		if err != nil {
			return
		}
	}
}

// memory returns the current memory use of validator i, in MB.
func (n *Network) memory(b *testing.B, i int) float64 {
	b.Helper()
	text, err := os.ReadFile(fmt.Sprintf("/proc/%d/status", n.validators[i].process.Load().cmd.Process.Pid))
	if err != nil {
		b.Fatal(err)
	}
	_, rest, _ := strings.Cut(string(text), "VmRSS:")
	kilobytes, err := strconv.ParseFloat(strings.Fields(rest)[0], 64)
	if err != nil {
		b.Fatal(err)
	}
	return kilobytes / 1e3
}

// processor returns the CPU time of validator i, in seconds.
func (n *Network) processor(b *testing.B, i int) float64 {
	b.Helper()
	text, err := os.ReadFile(fmt.Sprintf("/proc/%d/stat", n.validators[i].process.Load().cmd.Process.Pid))
	if err != nil {
		b.Fatal(err)
	}
	const ticks = 100 // clock ticks per second on Linux
	_, rest, _ := strings.Cut(string(text), ") ")
	fields := strings.Fields(rest) // fields[0] is field 3 of /proc/PID/stat
	user, err := strconv.ParseFloat(fields[11], 64)
	if err != nil {
		b.Fatal(err)
	}
	system, err := strconv.ParseFloat(fields[12], 64)
	if err != nil {
		b.Fatal(err)
	}
	return (user + system) / ticks
}
