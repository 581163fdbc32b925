package fork

import (
	"math/bits"
	"testing"
	"testing/synctest"

	"github.com/cometbft/cometbft/types"
)

// The two forks have different validators after their first differing block, so only that block gives verifiable evidence.
// The binary search for it must continue across reconnections.
func TestSearchFindsTheFirstForkedBlockDespiteReconnections(t *testing.T) {
	const height = 9
	ours := new(chain).extended(t, "ours", height)
	later, _ := types.RandValidatorSet(1, 10)
	for first := int64(1); first <= height; first++ {
		other := ours.extended(t, "", first-1).extended(t, "other", height)
		synctest.Test(t, func(t *testing.T) {
			g := newGuard(t, ours)
			g.options.Validators = func(at int64) (*types.ValidatorSet, error) {
				if at > first {
					return later, nil
				}
				return validators.Copy(), nil
			}
			for range bits.Len(height) { // each connection lasts for one step of the binary search
				l := connect(t, g, other)
				l.respond()
				l.respond()
				if advance(searchTimeout); l.IsRunning() {
					t.Fatal("the diverged peer is still connected")
				}
			}
			conflicts, err := ReadConflicts(g.options.ConflictsDir)
			if err != nil || len(conflicts) != 1 || conflicts[0].Height != first {
				t.Errorf("the histories differ from height %d, but the evidence is %v, %v", first, conflicts, err)
			}
		})
	}
}

func TestPeerCountsAsOnTheSameChainOnlyIfItsLatestBlockWasChecked(t *testing.T) {
	ours := new(chain).extended(t, "ours", 3)
	for height, matched := range map[int64]bool{0: true, 2: true, 3: true, 4: false} {
		synctest.Test(t, func(t *testing.T) {
			g := newGuard(t, ours)
			g.options.Peers = func() []string { return []string{string(peerID)} }
			connect(t, g, ours.extended(t, "ours", height)).respond()
			if g.Matched(string(peerID)) != matched {
				t.Errorf("a peer at height %d is matched: %t", height, !matched)
			}
			if advance(matchedFor); g.Matched(string(peerID)) {
				t.Error("the match has not expired")
			}
		})
	}
}
