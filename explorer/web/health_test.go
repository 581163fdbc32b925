//go:build long

package web

import (
	"strings"
	"testing"
	"time"

	"github.com/tallystick/tallystick/explorer/query"
)

func TestNetworkIsUnhealthyAfterThreeHeartbeatIntervalsWithoutABlock(t *testing.T) {
	const newest = 1_800_000_000
	validators := &query.Validators{TotalPower: 1, Items: []query.Validator{{Power: 1}}}
	every := func(ms ...uint64) (blocks []query.Block) {
		for i, interval := range ms {
			blocks = append(blocks, query.Block{Height: uint64(len(ms) - i + 1), IntervalMs: interval})
		}
		return blocks
	}
	for _, c := range []struct {
		name   string
		blocks []query.Block
		age    time.Duration
		stands bool
	}{
		{"idle", every(10_000, 10_000, 10_000), 29 * time.Second, false},
		{"idle", every(10_000, 10_000, 10_000), 30 * time.Second, true},
		{"busy before", every(500, 500, 500), 29 * time.Second, false},
		{"busy before", every(500, 500, 500), 30 * time.Second, true},
		{"with a rarer heartbeat", every(60_000, 60_000, 60_000), 179 * time.Second, false},
		{"with a rarer heartbeat", every(60_000, 60_000, 60_000), 180 * time.Second, true},
		{"after a long halt", every(10_000, 3_600_000, 10_000), 30 * time.Second, true},
		{"that has just begun", nil, 30 * time.Second, true},
	} {
		h := healthOf(&query.Status{BlockTime: newest}, c.blocks, validators, time.Unix(newest, 0).Add(c.age))
		if stands := h.Class == "bad" && strings.Contains(h.Summary, "no new block"); stands != c.stands {
			t.Errorf("a network %s, %s after its newest block: %s", c.name, c.age, h.Summary)
		}
	}
}

// A validator whose votes are always late degrades the network's health only if it has an ongoing outage.
func TestMissedVotesDegradeHealthOnlyDuringAnOutage(t *testing.T) {
	const newest = 1_800_000_000
	for want, downSince := range map[string]*uint64{"good": nil, "fair": new(uint64(newest - 60))} {
		validators := &query.Validators{Height: 500, TotalPower: 4, Items: []query.Validator{
			{Power: 3, LastSigned: new(uint64(500))},
			{Power: 1, Missed: 500, Availability: query.Availability{DownSince: downSince}},
		}}
		if h := healthOf(&query.Status{BlockTime: newest}, nil, validators, time.Unix(newest, 0)); h.Class != want {
			t.Errorf("got %+v, want %s", h, want)
		}
	}
}
