//go:build long

package network

import (
	"context"
	"flag"
	"fmt"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/tallystick/tallystick/node/setup/card"
)

var olderBinary = flag.String("older", "", "the absolute path of an earlier release's tally, for the benchmarks that compare releases, and the Horcrux test")

// BenchmarkDistantReplica measures how much later than a validator a replica serves each block, 150 ms from four validators.
// With -older, it also runs that release as the validators, and then as the replica too. An iteration takes two seconds.
//
//	go test -tags long ./test/network -run '^$' -bench DistantReplica -benchtime 10x -older FILE
func BenchmarkDistantReplica(b *testing.B) {
	const replica = 4
	for _, older := range []int{0, replica, replica + 1} { // the number of nodes that run the earlier release
		if older > 0 && *olderBinary == "" {
			break
		}
		b.Run(fmt.Sprintf("older=%d", older), func(b *testing.B) {
			programs := map[int][]string{}
			for i := range older {
				programs[i] = []string{*olderBinary, "start"}
			}
			n := New(b, replica+1, Options{
				Hosts: true, Latency: oneDistantHost(replica, 150*time.Millisecond), Config: usualTiming, Program: programs,
				Power: func(i int) uint64 { return card.DefaultPower * uint64(min(replica-i, 1)) },
			})
			n.omitDefaultSettings()
			n.StartAll()
			n.WaitCaughtUp(n.All()...)
			p := payments{n: n, via: replica}
			for _, rate := range []int{20, 200} {
				b.Run(fmt.Sprintf("%d a second", rate), func(b *testing.B) {
					defer n.watchLag(b, replica)()
					p.measure(b, 2*rate)
				})
			}
		})
	}
}

// oneDistantHost separates one host from all the others.
func oneDistantHost(host int, roundTrip time.Duration) Latency {
	return Latency{Between: func(a, b int) time.Duration {
		if a == host || b == host {
			return roundTrip
		}
		return 0
	}}
}

// watchLag polls node 0 and a replica, and returns a function that reports the lag. A block that the replica lacks at the
// end counts with its age at that time.
func (n *Network) watchLag(b *testing.B, replica int) (report func()) {
	ctx, cancel := context.WithCancel(b.Context())
	first, unready := n.Height(), 0
	var served [2][]time.Time // by node and block
	var polling sync.WaitGroup
	for k, i := range []int{0, replica} {
		polling.Go(func() {
			for ; ctx.Err() == nil; time.Sleep(20 * time.Millisecond) {
				status, err := n.RPC(i).Status(ctx)
				for err == nil && first+uint64(len(served[k])) < status.Height {
					served[k] = append(served[k], time.Now())
				}
			}
		})
	}
	polling.Go(func() {
		for ; ctx.Err() == nil; time.Sleep(100 * time.Millisecond) {
			if _, err := n.Monitor(replica, "/readyz"); err != nil {
				unready++
			}
		}
	})
	return func() {
		time.Sleep(3 * time.Second)
		cancel()
		polling.Wait()
		var lags []time.Duration
		for block, at := range served[0] {
			if block < len(served[1]) {
				lags = append(lags, served[1][block].Sub(at))
			} else {
				lags = append(lags, time.Since(at))
			}
		}
		slices.Sort(lags)
		b.ReportMetric(lags[len(lags)/2].Seconds(), "s-lag-p50")
		b.ReportMetric(lags[len(lags)*99/100].Seconds(), "s-lag-p99")
		b.ReportMetric(float64(unready), "unready")
	}
}
