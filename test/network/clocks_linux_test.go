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

// Every validator, including the affected one, warns about a wrong clock. No correct clock is reported.
func TestAllValidatorsWarnIfOneOfThemHasAWrongClock(t *testing.T) {
	t.Parallel()
	const wrong = 2
	n := New(t, 4, Options{Program: map[int][]string{wrong: {buildWrongClock(t), "start"}}})
	for _, i := range n.All() {
		n.Start(i, clockAhead(-50*time.Second)) // only the wrong-clock build reads this variable
	}
	n.waitClockNamed(wrong)
	n.onlyClocksNamed(wrong)
}

// All validators' clocks run ahead and are then corrected, so the latest blocks have timestamps in the future. Validators
// that have those blocks must report when the chain will resume. A validator that lacks the blocks exits, and must catch
// up when it is restarted at the reported time.
func TestChainResumesAfterFastClocksAreCorrected(t *testing.T) {
	if !InCampaign() {
		t.Skip("the chain waits for minutes: only a campaign (scripts/campaign) does")
	}
	const ahead, behind = 210 * time.Second, 0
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
	n.waitBetweenBlocks(1, 2, 3)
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
		t.Fatal("no validator reports when the chain resumes")
	}
	last := n.Height()
	n.Until("the reported time has passed", func() error {
		if n.Height() > last && time.Now().Before(resumes) {
			t.Fatalf("the chain resumed %s before the reported time", time.Until(resumes))
		}
		if left := time.Until(resumes.Add(time.Second)); left > 0 { // the reported time is rounded down to a second
			return fmt.Errorf("%s remain", left)
		}
		return nil
	})
	for _, i := range n.All() {
		if n.Running(i) {
			continue
		}
		// The systemd unit restarts a node that exits with code 1.
		if code, log := n.WaitExit(i); code != 1 || !strings.Contains(log, "retry until this node stays up") {
			t.Fatalf("%s exited with code %d, want 1 and advice for a correct clock:\n%s", n.validators[i].name(), code, lastLines(log, shownLines))
		}
		n.Start(i)
	}
	n.WaitCaughtUp(n.All()...)
	load.Verify(n.All()...)
	n.SameChain(n.All()...)
}

var resumeTime = regexp.MustCompile(`the chain resumes at ([^\s,]+)`)

// waitResumeTime returns the time at which validator i reports that the chain resumes, or zero if the validator exits.
func (n *Network) waitResumeTime(i int) (resumes time.Time) {
	n.t.Helper()
	n.Until(n.validators[i].name()+" reports when the chain resumes", func() error {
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

// waitBetweenBlocks waits until the validators have had the same height for a second, so that they are unlikely to be voting.
func (n *Network) waitBetweenBlocks(validators ...int) {
	n.t.Helper()
	var height uint64
	var since time.Time
	n.Until("the validators are between blocks", func() error {
		for _, i := range validators {
			if at := n.WaitHeight(i, 1).Height; at != height {
				height, since = at, time.Now()
			}
		}
		if time.Since(since) < time.Second {
			return fmt.Errorf("a validator has just reached height %d", height)
		}
		return nil
	})
}

// clockWarning matches a logged warning about the local clock or a peer's clock.
var clockWarning = regexp.MustCompile(`this machine's clock differs|another node's clock is wrong.* node="?(validator\d+)`)

// clocksNamed lists the validators whose clocks validator i has reported as wrong.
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

// onlyClocksNamed checks that only the given validators' clocks were ever reported as wrong.
func (n *Network) onlyClocksNamed(wrong ...int) {
	n.t.Helper()
	for _, i := range n.All() {
		if named := n.clocksNamed(i); !slices.Equal(named, wrong) {
			n.t.Errorf("%s says that the clocks of validators %d are wrong; those of %d were", n.validators[i].name(), named, wrong)
		}
	}
}
