//go:build long

package network

import (
	"context"
	"fmt"
	"regexp"
	"slices"
	"testing"
	"time"
)

// A validator whose clock is wrong says so, all others name it, and nobody names another.
func TestWrongClock(t *testing.T) {
	t.Parallel()
	const wrong = 2
	n := New(t, 4, Options{Program: map[int][]string{wrong: {buildWrongClock(t), "start"}}})
	for _, i := range n.All() {
		n.Start(i, clockAhead(-50*time.Second)) // which the others do not read
	}
	n.waitClockNamed(wrong)
	n.onlyClocksNamed(wrong)
}

// All clocks were wrong, so that blocks are further in the future than validators tolerate.
// They say until when the chain waits, and then it goes on by itself.
func TestClocksWereAhead(t *testing.T) {
	if !InCampaign() {
		t.Skip("the chain waits for a minute and a half: only a campaign (scripts/campaign) does")
	}
	const ahead = 150 * time.Second
	n := New(t, 4, Options{Config: slowBlocks})
	for _, i := range n.All() {
		n.Replace(i, buildWrongClock(t), "start")
		n.Start(i, clockAhead(ahead))
	}
	load := n.StartLoad(LoadOptions{})
	load.WaitReceipts(meanwhile)
	load.Stop()
	for _, i := range n.All() {
		n.Stop(i)
	}
	for _, i := range n.All() {
		n.Replace(i, Build(t), "start")
		n.Start(i)
	}
	last := n.WaitHeight(0, 1).Height
	until := regexp.MustCompile(`the chain resumes at ([^\s,]+)`)
	var from time.Time
	for _, i := range n.All() {
		n.Until(n.validators[i].name()+" says until when the chain waits", func() error {
			s, err := n.RPC(i).Status(context.Background())
			if err != nil {
				return err
			}
			said, logged := until.FindStringSubmatch(s.Reason), until.FindStringSubmatch(n.Log(i))
			if said == nil || logged == nil {
				return fmt.Errorf("at height %d it says %q", s.Height, s.Reason)
			}
			if from, err = time.Parse(time.RFC3339, said[1]); err != nil || said[1] != logged[1] {
				t.Fatalf("the status says %q, the log %q", said[1], logged[1])
			}
			return nil
		})
	}
	n.Until("the chain goes on", func() error {
		if at := n.Height(); at <= last {
			return fmt.Errorf("it is at height %d", at)
		}
		return nil
	})
	if late := time.Since(from); late < 0 {
		t.Errorf("the chain goes on %s before the time that was said", -late)
	}
	n.WaitCaughtUp(n.All()...)
	load.Verify(n.All()...)
	n.SameChain(n.All()...)
}

// clockWarning is what the log says of this machine's clock, or of the node's that it names.
var clockWarning = regexp.MustCompile(`this machine's clock differs|another node's clock is wrong.* node="?(validator\d+)`)

// clocksNamed lists the validators whose clocks validator i has ever said to be wrong.
func (n *Network) clocksNamed(i int) (named []int) {
	n.t.Helper()
	for _, warning := range clockWarning.FindAllStringSubmatch(n.FullLog(i), -1) {
		which := i
		if warning[1] != "" {
			which = slices.IndexFunc(n.validators, func(v *validator) bool { return v.name() == warning[1] })
		}
		if !slices.Contains(named, which) {
			named = append(named, which)
		}
	}
	return named
}

// waitClockNamed waits until all validators say that the clock of validator i is wrong.
func (n *Network) waitClockNamed(i int) {
	n.t.Helper()
	for _, j := range n.All() {
		n.Until(fmt.Sprintf("%s says that the clock of %s is wrong", n.validators[j].name(), n.validators[i].name()), func() error {
			if named := n.clocksNamed(j); !slices.Contains(named, i) {
				return fmt.Errorf("it says so of validators %d", named)
			}
			return nil
		})
	}
}

// onlyClocksNamed checks that no validator has ever said that other clocks are wrong.
func (n *Network) onlyClocksNamed(wrong ...int) {
	n.t.Helper()
	for _, i := range n.All() {
		if named := n.clocksNamed(i); !slices.Equal(named, wrong) {
			n.t.Errorf("%s says that the clocks of validators %d are wrong; those of %d were", n.validators[i].name(), named, wrong)
		}
	}
}
