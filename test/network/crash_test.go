//go:build long

package network

import (
	"fmt"
	"strings"
	"testing"
)

// crashPoints is the number of places per block at which FAIL_TEST_INDEX can crash CometBFT. They are at the
// validator's two votes, and around each write that commits the block. fetchPoints is the number of those places
// that block sync reaches.
const crashPoints, fetchPoints = 11, 4

// crashAt starts validator i so that it dies at a crash point, and waits until
// it has.
func (n *Network) crashAt(i, point int) {
	n.t.Helper()
	n.Start(i, fmt.Sprint("FAIL_TEST_INDEX=", point))
	code, log := n.WaitExit(i)
	if want := fmt.Sprintf("*** fail-test %d ***", point); code != 1 || !strings.Contains(log, want) {
		n.t.Fatalf("crash point %d: exit code %d without %q:\n%s", point, code, want, lastLines(log, shownLines))
	}
}

// A validator recovers from a crash at every crash point without losing data.
func TestValidatorRecoversFromEveryCometBFTCrashPoint(t *testing.T) {
	t.Parallel()
	n := New(t, 4, Options{Config: slowBlocks})
	n.StartAll()
	load := n.StartLoad(LoadOptions{})
	n.crashInConsensus(t, load)
	n.crashCatchingUp(t)
	load.Stop()
	n.WaitCaughtUp(n.All()...)
	load.Verify(n.All()...)
	n.SameChain(n.All()...)
	n.forgotNothing()
}

// crashInConsensus stops one of the four validators, so that every block needs the votes of validator 0. It then crashes
// validator 0 in the first block after a start, and in the second block after the next start. A campaign (a long test
// run) tries every crash point in both blocks. A normal run tries each point in only one.
func (n *Network) crashInConsensus(t *testing.T, load *Load) {
	t.Helper()
	const away, crashes = 3, 0
	n.WaitHeight(crashes, 11)
	n.Kill(away)
	step, shift := 2, 1
	if testing.Short() {
		step = 5
	} else if InCampaign() {
		step, shift = 1, 0
	}
	for point := 0; point < crashPoints; point += step {
		n.Kill(crashes)
		n.crashAt(crashes, point)
		n.crashAt(crashes, crashPoints+(point+shift)%crashPoints)
		n.Start(crashes)
		n.WaitCaughtUp(crashes)
		load.Verify(crashes)
	}
	n.Start(away)
	n.WaitCaughtUp(away)
}

// crashCatchingUp crashes a validator during block sync, while the others continue. The crashes follow each other
// immediately, so some happen during recovery.
func (n *Network) crashCatchingUp(t *testing.T) {
	t.Helper()
	const crashes = 1
	points := Rounds(t, fetchPoints, 2*fetchPoints, 6*fetchPoints)
	height := n.WaitHeight(crashes, 11).Height
	n.Kill(crashes)
	for point := range points {
		height += uint64(1 + points/fetchPoints) // enough blocks to reach every crash point during block sync
		n.WaitHeight(0, height)
		n.crashAt(crashes, point)
	}
	n.Start(crashes)
	n.WaitCaughtUp(crashes)
}
