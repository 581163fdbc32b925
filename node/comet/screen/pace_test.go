package screen

import (
	"testing"
	"time"

	"github.com/cometbft/cometbft/p2p"
	"github.com/cometbft/cometbft/types"
	"github.com/prometheus/client_golang/prometheus"
)

func TestTrafficLimitAppliesPerPeerAndResetsEachRound(t *testing.T) {
	s := New(Options{
		Genesis: &types.GenesisDoc{ConsensusParams: types.DefaultConsensusParams()}, MaxBlockBytes: func() uint64 { return 4 << 20 },
		Registry: prometheus.NewRegistry(),
	})
	now := time.Now()
	undelayed := func(node p2p.ID, bytes int) (messages int) {
		for messages < 1e6 && s.charge(node, bytes, now) == 0 {
			messages++
		}
		return messages
	}
	const part, vote = 65_900, 200
	s.RenewAllowances(1, 0)
	if parts, votes := undelayed("a", part), undelayed("b", vote); parts != 480 || votes != 3840 {
		t.Errorf("a round allows %d parts or %d votes", parts, votes)
	}
	if s.RenewAllowances(1, 0); undelayed("a", vote) > 0 {
		t.Error("another vote of the same round renewed the allowance")
	}
	if now = now.Add(time.Minute); undelayed("b", vote) != 60*8-1 { // one less, for the vote that was delayed above
		t.Error("the rate beyond the allowance is not eight votes per second")
	}
	for _, at := range [][2]int32{{1, 1}, {2, 1}} {
		if s.RenewAllowances(int64(at[0]), at[1]); undelayed("a", part) != 480 {
			t.Errorf("the allowance was not renewed at height %d, round %d", at[0], at[1])
		}
	}
}
