package validator

import (
	"math"
	"testing"

	"github.com/tallystick/tallystick/ledger"
)

func TestOnlyReportsOfNoBlocksAllowTheFirstBlock(t *testing.T) {
	heights := []ledger.Height{0, 1, math.MaxInt64, math.MaxInt64 + 1, math.MaxUint64}
	for _, a := range heights {
		for _, b := range heights {
			s := standing{share: share{1, 1}, stale: true, silent: []string{"a", "b"}}
			if s.hear("a", a); s.isNewNetwork() {
				t.Errorf("the network counts as new after one of two peers reported %d", a)
			}
			s.hear("b", b)
			if empty := a == 0 && b == 0; s.isNewNetwork() != empty || s.peerAhead() == empty {
				t.Errorf("the peers report %d and %d: %+v", a, b, s)
			}
		}
	}
}
