package relay

import (
	"slices"
	"testing"
	"time"

	"github.com/cometbft/cometbft/p2p"
)

func TestPeerOnOlderReleaseMaySkipRoundsOncePerHeight(t *testing.T) {
	for _, upgraded := range []bool{false, true} {
		f := newFixture(t)
		f.reactor.peers.AcceptsAnyRound = func(p2p.Peer) bool { return upgraded }
		for _, c := range []struct {
			from int32
			to   position
			want bool
		}{
			{0, position{7, 10}, true},
			{0, position{7, 10}, true},
			{10, position{7, 11}, true},
			{11, position{7, 20}, upgraded},
			{0, position{8, 20}, true},
		} {
			if got := f.reactor.maySkip(f, c.from, c.to); got != c.want {
				t.Errorf("upgraded: %t, %+v: got %t", upgraded, c, got)
			}
		}
	}
}

func TestRoundIsAnnouncedAtGrowingIntervalsUntilItChanges(t *testing.T) {
	var b backoff[position]
	var sent []int
	for second := range 102 {
		if b.due(position{7, int32(second / 100)}, time.Unix(int64(second), 0)) {
			sent = append(sent, second)
		}
	}
	if want := []int{0, 1, 2, 4, 8, 16, 32, 62, 92, 100, 101}; !slices.Equal(sent, want) {
		t.Errorf("announced at %v, want %v", sent, want)
	}
}
