package liveness

import (
	"maps"
	"testing"
	"time"

	"github.com/cometbft/cometbft/types"
	"github.com/prometheus/client_golang/prometheus"
)

// signers is a fake chain, defined by a function that lists the validators that signed each height. Block h has a
// timestamp of h seconds.
type signers func(height int64) []string

func (s signers) LoadBlockCommit(height int64) *types.Commit {
	commit := &types.Commit{Signatures: []types.CommitSig{
		types.NewCommitSigAbsent(), {BlockIDFlag: types.BlockIDFlagNil, ValidatorAddress: []byte("silent")},
	}}
	for _, address := range s(height) {
		commit.Signatures = append(commit.Signatures, types.CommitSig{
			BlockIDFlag:      types.BlockIDFlagCommit,
			ValidatorAddress: []byte(address),
			Timestamp:        time.Unix(height, 0),
		})
	}
	return commit
}

// missed returns the values of the missed-blocks metric, keyed by its labels "member" and "own", such as "B/false".
func missed(t *testing.T, tracker *Tracker) map[string]float64 {
	t.Helper()
	registry := prometheus.NewPedanticRegistry()
	registry.MustRegister(tracker)
	families, err := registry.Gather()
	if err != nil {
		t.Fatal(err)
	}
	values := map[string]float64{}
	for _, family := range families {
		for _, m := range family.Metric {
			values[m.Label[0].GetValue()+"/"+m.Label[1].GetValue()] = m.Gauge.GetValue()
		}
	}
	return values
}

func TestTrackerCountsConsecutiveBlocksMissedByEachValidator(t *testing.T) {
	chain := signers(func(height int64) []string {
		switch {
		case height == 1000: // just before the node started
			return []string{"fast", "silent"}
		case height%4 == 0:
			return []string{"fast", "slow"}
		}
		return []string{"fast"}
	})
	members := map[string]string{"fast": "A", "slow": "B", "silent": "C"}
	tracker := NewTracker([]byte("silent"), time.Unix(1000, 0))
	tracker.Observe(chain, 1000, members)
	tracker.Observe(chain, 1030, members)
	members["admitted"] = "D"
	delete(members, "fast")
	tracker.Observe(chain, 1302, members)
	if got, want := missed(t, tracker), (map[string]float64{"B/false": 2, "C/true": 302, "D/false": 0}); !maps.Equal(got, want) {
		t.Errorf("got %v, want %v", got, want)
	}
	if !tracker.Active([]byte("slow")) || tracker.Active([]byte("silent")) {
		t.Error("only votes since the node's start make a validator active")
	}
	tracker.Pause()
	if got := missed(t, tracker); len(got) > 0 {
		t.Errorf("while catching up: %v", got)
	}
}
