//go:build long

package network

import (
	"testing"
	"time"
)

// A payment signed after a halt is not included in a block dated before the halt.
func TestPaymentAfterAChainHaltGetsAFreshBlockTime(t *testing.T) {
	t.Parallel()
	stop, start := func(n *Network) { n.Kill(0) }, func(n *Network) { n.Start(0) }
	cases := []struct {
		name         string
		validators   int
		halt, resume func(*Network)
	}{
		{"restart", 1, stop, start},
		{"pause", 1, func(n *Network) { n.Pause(0) }, func(n *Network) { n.Resume(0) }},
		{"lost quorum", 2, stop, start},
	}
	if !InCampaign() {
		cases = cases[:1] // each case takes seconds, and package app has fast tests of the same rule
	}
	for _, c := range cases {
		t.Run(c.name, func(t *testing.T) {
			t.Parallel()
			n := New(t, c.validators, Options{})
			n.StartAll()
			last := c.validators - 1
			n.WaitHeight(last, n.payAndWait(last, 0).Height+1)
			c.halt(n)
			halted := time.Now()
			// Stay halted until the last block time counts as stale: the heartbeat interval, plus the proposer's
			// two-second margin, plus one second for rounding.
			time.Sleep(heartbeat + 3*time.Second)
			c.resume(n)
			if r := n.payAndWait(last, 1); int64(r.BlockTime) <= halted.Unix() {
				t.Errorf("the payment is dated %d, but was signed after a halt that began at %d", r.BlockTime, halted.Unix())
			}
		})
	}
}
