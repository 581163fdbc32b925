//go:build long

package network

import (
	"context"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/tallystick/tallystick/config"
	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/rpc/wire"
)

// BenchmarkLatency runs four validators with default timeouts, with and without network delay. It measures the time
// from payment to receipt at each validator, and the block interval and rounds per block under load. An iteration
// takes two seconds. Slow results without delay indicate a lack of CPU.
//
//	go test -tags long ./test/network -run '^$' -bench Latency -benchtime 50x
func BenchmarkLatency(b *testing.B) {
	latencies := []Latency{{}}
	for _, roundTrip := range []time.Duration{80 * time.Millisecond, 150 * time.Millisecond, 300 * time.Millisecond} {
		latencies = append(latencies, Latency{RoundTrip: roundTrip, Loss: 0.001}, Latency{RoundTrip: roundTrip, Loss: 0.01})
	}
	for _, d := range append(latencies, oneDistantHost(3, 300*time.Millisecond)) {
		name := fmt.Sprintf("%s/loss=%g%%", d.RoundTrip, 100*d.Loss)
		via := 4
		if d.Between != nil {
			via = 3
			name = fmt.Sprint("one-at-", d.Between(0, 3))
		}
		b.Run(name, func(b *testing.B) {
			n := New(b, 4, Options{Hosts: true, Latency: d, Config: usualTiming})
			n.StartAll()
			p := payments{n: n, via: via}
			b.Run("idle", func(b *testing.B) { p.measure(b, 1) })
			b.Run("20 a second", func(b *testing.B) { p.measure(b, 40) })
			b.Run("200 a second", func(b *testing.B) { p.measure(b, 400) })
		})
	}
}

// usualTiming is an Options.Config that restores the default timing.
func usualTiming(_ int, c *config.Config) { c.Consensus = config.Default().Consensus }

// payments sends transfers from all accounts, to each of the first validators in turn.
type payments struct {
	n    *Network
	via  int // the number of those validators
	sent int
}

// measure sends the given number of payments every two seconds.
func (p *payments) measure(b *testing.B, count int) {
	const iteration = 2 * time.Second
	var took []time.Duration
	var late int // payments without a receipt after 30 s
	var why error
	var mu sync.Mutex
	var all sync.WaitGroup
	height := p.n.Height()
	rounds := p.n.furtherRounds()
	began := time.Now()
	due := began
	for b.Loop() {
		for range count {
			time.Sleep(time.Until(due))
			due = due.Add(iteration / time.Duration(count))
			i := p.sent
			p.sent++
			all.Go(func() {
				raw := p.n.Transfer(loadAccounts+i%accounts, ledger.Nonce(i/accounts), 1, 0)
				sent := time.Now()
				_, err := p.n.RPC(i%p.via).Call(context.Background(), Ask("ledger_sendRawTransactionSync", wire.Bytes(raw), 30_000))
				mu.Lock()
				defer mu.Unlock()
				took = append(took, time.Since(sent))
				if err != nil {
					late, why = late+1, err
				}
			})
		}
	}
	all.Wait()
	blocks := float64(p.n.Height() - height)
	if count > 1 {
		b.ReportMetric(time.Since(began).Seconds()/blocks, "s/block")
	}
	b.ReportMetric(1+(p.n.furtherRounds()-rounds)/blocks, "rounds/block")
	if late > 0 {
		b.ReportMetric(float64(late), "late")
		b.Log(why)
	}
	slices.Sort(took)
	b.ReportMetric(took[len(took)/2].Seconds(), "s-p50")
	b.ReportMetric(took[len(took)*99/100].Seconds(), "s-p99")
	b.ReportMetric(0, "ns/op")
}

// furtherRounds returns the number of rounds above round 0 that a validator has started.
func (n *Network) furtherRounds() float64 {
	n.t.Helper()
	return n.sumOfSamples(0, "cometbft_consensus_round_increment_total{")
}

// sumOfSamples adds the metrics of node i whose lines start with a prefix.
func (n *Network) sumOfSamples(i int, prefix string) (count float64) {
	n.t.Helper()
	metrics, err := n.Monitor(i, "/metrics")
	if err != nil {
		n.t.Fatal(err)
	}
	for line := range strings.Lines(string(metrics)) {
		if strings.HasPrefix(line, prefix) {
			value, err := strconv.ParseFloat(strings.Fields(line)[1], 64)
			if err != nil {
				n.t.Fatal(err)
			}
			count += value
		}
	}
	return count
}
