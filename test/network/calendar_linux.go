package network

import (
	"fmt"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"testing"
	"time"

	"github.com/tallystick/tallystick/ledger"
)

// Calendar is a running network of one validator, with a clock that the test can advance. The clock keeps running between
// advances.
type Calendar struct {
	*Network
	// Program is the tally binary that reads the clock. Start it with Run.
	Program string

	clock *sharedClock
	nonce ledger.Nonce // of the next payment that is sent to trigger a block
}

// NewCalendar starts a network at the right time. Call Apply and the methods of Bank before the first advance, because their
// transactions expire by the test's own clock.
func NewCalendar(t testing.TB, o Options) *Calendar {
	t.Helper()
	c := &Calendar{Program: buildWrongClock(t), clock: newSharedClock(t)}
	o.Program = map[int][]string{0: {c.Program, "start"}}
	c.Network = New(t, 1, o)
	c.Start(0, c.clock.variable())
	c.WaitHeight(0, 1)
	return c
}

// Now returns the clock's time.
func (c *Calendar) Now() time.Time { return c.clock.now() }

// AdvanceTo sets the clock forward, and waits for a block with that time.
func (c *Calendar) AdvanceTo(at time.Time) {
	c.t.Helper()
	c.clock.advanceTo(at)
	c.waitBlockTime(at, &c.nonce)
}

// waitBlockTime waits for a block with at least the given time. It sends payments with consecutive nonces, because an idle
// chain produces blocks slowly.
func (n *Network) waitBlockTime(at time.Time, nonce *ledger.Nonce) {
	n.t.Helper()
	n.Until("the block time reaches "+at.String(), func() error {
		receipt := n.payAndWait(0, *nonce)
		if *nonce++; int64(receipt.BlockTime) < at.Unix() {
			return fmt.Errorf("it is %s", time.Unix(int64(receipt.BlockTime), 0))
		}
		return nil
	})
}

// Run runs a command of Program, and returns the result of cmd.Run. The kernel dates files by the right time, so Run then
// gives the clock's time to the files that the command has written below cmd.Dir. It recognises them by that date, which
// requires that the clock is at least a day ahead.
func (c *Calendar) Run(cmd *exec.Cmd) error {
	c.t.Helper()
	if time.Until(c.Now()) < 24*time.Hour {
		c.t.Fatal("advance the calendar by more than a day before running a command")
	}
	cmd.Env = append(cmd.Env, c.clock.variable())
	result := cmd.Run()
	err := filepath.WalkDir(cmd.Dir, func(path string, entry fs.DirEntry, err error) error {
		if err != nil {
			return err
		}
		info, err := entry.Info()
		if err != nil || info.ModTime().After(time.Now()) {
			return err
		}
		return os.Chtimes(path, time.Time{}, info.ModTime().Add(time.Duration(c.clock.ahead.Load())*time.Second))
	})
	if err != nil {
		c.t.Fatal(err)
	}
	return result
}
