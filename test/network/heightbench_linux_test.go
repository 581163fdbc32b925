//go:build long

package network

import (
	"fmt"
	"testing"

	"github.com/tallystick/tallystick/config"
	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/node/setup/card"
	"github.com/tallystick/tallystick/rpc/wire"
)

// BenchmarkBlockAtHeight compares the CPU time for a block with one payment at heights 1, 95,000 and 101,000. CometBFT stores
// the whole validator set every 100,000 blocks. The three copies of the chain take turns, and each has one running validator
// with nearly all the power of four.
//
//	go test -tags long ./test/network -run '^$' -bench BlockAtHeight -benchtime 1000x -timeout 1h -older FILE
func BenchmarkBlockAtHeight(b *testing.B) {
	n := New(b, 4, Options{
		Power: func(i int) uint64 { return card.DefaultPower * []uint64{1000, 1, 1, 1}[i] },
		Config: func(_ int, c *config.Config) {
			c.P2P.Peers, c.Snapshot.Interval, c.Metrics.Pprof = nil, 0, true
		},
	})
	heights, copies := []int64{1, 95_000, 101_000}, []int{0}
	for k, height := range heights {
		if k > 0 {
			copies = append(copies, n.Twin(copies[k-1]))
			n.Connect(copies[k])
			n.inside(starts, "", "go", "run", "./longchain", "-height", fmt.Sprint(height), string(n.Home(copies[k])))
		}
		n.Start(copies[k])
		n.WaitHeight(copies[k], uint64(height)+1) // the receipt index catches up
		n.Stop(copies[k])
	}
	var nonce ledger.Nonce
	measure := func(b *testing.B) {
		usage := func(i int) (seconds, blocks float64) {
			blocks = float64(n.WaitHeight(i, 1).Height)
			return n.sumOfSamples(i, "process_cpu_seconds_total "), blocks
		}
		for k, i := range copies {
			n.Start(i)
			n.WaitCaughtUp(i)
			secondsBefore, blocksBefore := usage(i)
			defer func() {
				seconds, blocks := usage(i)
				b.ReportMetric(1000*(seconds-secondsBefore)/(blocks-blocksBefore), fmt.Sprintf("ms/block@%d", heights[k]))
				n.Stop(i)
			}()
		}
		for ; b.Loop(); nonce++ {
			for _, i := range copies {
				n.Answers(i, Ask("ledger_sendRawTransactionSync", wire.Bytes(n.Transfer(loadAccounts, nonce, 1, 0)), 30_000))
			}
		}
	}
	b.Run("current", measure)
	if *olderBinary != "" {
		n.omitDefaultSettings()
		for _, i := range copies {
			n.Replace(i, *olderBinary, "start")
		}
		b.Run("older", measure)
	}
}
