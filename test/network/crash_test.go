//go:build long

package network

import (
	"fmt"
	"strings"
	"testing"
)

// crashPoints is the number of CometBFT's crash points per block: at the validator's two votes, and around saving
// the block, the WAL's end marker, the results, the application's commit and the state. Block sync passes only
// fetchPoints of them.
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
func TestCrashPoints(t *testing.T) {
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

// crashInConsensus stops one of the four validators, so that every block needs the votes of the validator that
// crashes. That validator crashes in the first block after a start, and again in the second block while it
// recovers. A campaign tries every point in both blocks. Otherwise, each point is tried in one of them.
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
