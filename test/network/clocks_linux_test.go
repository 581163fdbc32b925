//go:build long

package network

import (
	"context"
	"fmt"
	"regexp"
	"slices"
	"strings"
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

// All clocks were wrong, so that blocks are further in the future than validators tolerate. Each validator says until
// when the chain waits, or exits because it lacks such a block and says when to restart it. The chain then continues.
func TestClocksWereAhead(t *testing.T) {
	if !InCampaign() {
		t.Skip("the chain waits for a minute and a half: only a campaign (scripts/campaign) does")
	}
	const ahead, behind = 150 * time.Second, 0
	n := New(t, 4, Options{Config: slowBlocks})
	for _, i := range n.All() {
		n.Replace(i, buildWrongClock(t), "start")
		n.Start(i, clockAhead(ahead))
	}
	load := n.StartLoad(LoadOptions{})
	load.WaitReceipts(meanwhile)
	n.Stop(behind)
	n.WaitHeight(1, n.Height()+3)
	load.Stop()
	for _, i := range n.All()[1:] {
		n.Stop(i)
	}
	for _, i := range n.All() {
		n.Replace(i, Build(t), "start")
		n.Start(i)
	}
	n.WaitExit(behind)
	var resumes time.Time
	for _, i := range n.All() {
		if said := n.waitResumeTime(i); said.After(resumes) {
			resumes = said
		}
	}
	if resumes.IsZero() {
		t.Fatal("no validator says until when the chain waits")
	}
	last := n.Height()
	n.Until("the chain continues, and every validator has a new block", func() error {
		if early := time.Until(resumes); early > 0 {
			if n.Height() > last && time.Now().Before(resumes) {
				t.Fatalf("the chain continues %s before the time that was said", early)
			}
			return fmt.Errorf("it waits for another %s", early)
		}
		return n.restartUntilAbove(last)
	})
	n.WaitCaughtUp(n.All()...)
	load.Verify(n.All()...)
	n.SameChain(n.All()...)
}

var resumeTime = regexp.MustCompile(`the chain resumes at ([^\s,]+)`)

// waitResumeTime returns the time until which validator i says that the chain waits, or zero if the validator exits.
func (n *Network) waitResumeTime(i int) (resumes time.Time) {
	n.t.Helper()
	n.Until(n.validators[i].name()+" says until when the chain waits", func() error {
		if !n.Running(i) {
			return nil
		}
		s, err := n.RPC(i).Status(context.Background())
		if err != nil {
			return err
		}
		said, logged := resumeTime.FindStringSubmatch(s.Reason), resumeTime.FindStringSubmatch(n.Log(i))
		if said == nil || logged == nil {
			return fmt.Errorf("at height %d it says %q", s.Height, s.Reason)
		}
		if resumes, err = time.Parse(time.RFC3339, said[1]); err != nil || said[1] != logged[1] {
			n.t.Fatalf("the status says %q, the log %q", said[1], logged[1])
		}
		return nil
	})
	return resumes
}

// restartUntilAbove starts the validators that have exited on a block from the future, as their error advises.
// It returns nil once every validator has passed the height.
func (n *Network) restartUntilAbove(height uint64) error {
	n.t.Helper()
	for _, i := range n.All() {
		if n.Running(i) {
			continue
		}
		if log := n.Log(i); !strings.Contains(log, "restart the node when that block's time is less than") {
			n.t.Fatalf("%s exited without advice for a correct clock:\n%s", n.validators[i].name(), lastLines(log, shownLines))
		}
		n.Start(i)
	}
	for _, i := range n.All() {
		s, err := n.RPC(i).Status(context.Background())
		if err != nil {
			return err
		}
		if s.Height <= height {
			return fmt.Errorf("%s is at height %d", n.validators[i].name(), s.Height)
		}
	}
	return nil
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
