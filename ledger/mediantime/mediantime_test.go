package mediantime

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/cometbft/cometbft/state"
	"github.com/cometbft/cometbft/types"
)

const million = 1_000_000

// vote is one validator's precommit. The time is in seconds.
type vote struct {
	power uint64
	time  int64
}

// blockTime returns the time that CometBFT derives from a commit, in seconds.
func blockTime(t *testing.T, rule func(*types.Commit, *types.ValidatorSet) (time.Time, error), votes []vote) int64 {
	t.Helper()
	var commit types.Commit
	var set types.ValidatorSet
	for i, v := range votes {
		address := types.Address{byte(i)}
		set.Validators = append(set.Validators, &types.Validator{Address: address, VotingPower: int64(v.power)})
		commit.Signatures = append(commit.Signatures,
			types.CommitSig{BlockIDFlag: types.BlockIDFlagCommit, ValidatorAddress: address, Timestamp: time.Unix(v.time, 0)})
	}
	median, err := rule(&commit, &set)
	if err != nil {
		t.Fatal(err)
	}
	return median.Unix()
}

// Every release must derive the same block time from a commit.
func TestCometBFTMedianBlockTimesMatchKnownValues(t *testing.T) {
	for _, c := range []struct {
		votes          []vote
		legacy, strict int64
	}{
		{[]vote{{million, 1}}, 1, 1},
		{[]vote{{million, 3}, {million, 1}, {million, 2}}, 2, 2},
		{[]vote{{million, 2}, {million, 1}}, 1, 2},
		{[]vote{{million, 4}, {million, 3}, {million, 2}, {million, 1}}, 2, 3},
		{[]vote{{1, 1}, {1, 2}, {1, 3}}, 1, 2},
		{[]vote{{million, 1}, {million + 1, 2}}, 1, 2},
	} {
		if legacy, strict := blockTime(t, state.MedianTimeLegacy, c.votes), blockTime(t, state.MedianTime, c.votes); legacy != c.legacy || strict != c.strict {
			t.Errorf("the medians of %v are %d and %d, want %d and %d: "+
				"this CometBFT version would split a network of mixed releases; see docs/internals/decisions/0038-median-time.md",
				c.votes, legacy, strict, c.legacy, c.strict)
		}
	}
}

// attackable reports whether faulty validators with less than a third of the voting power can control the block time. It
// tries every combination of absent, honest and faulty validators.
func attackable(t *testing.T, powers []uint64) bool {
	const honestTime = 100
	total := sum(powers)
	var try func(rest []uint64, votes []vote, faulty, present uint64, faultyTime int64) bool
	try = func(rest []uint64, votes []vote, faulty, present uint64, faultyTime int64) bool {
		if len(rest) == 0 {
			return 3*faulty < total && 3*present > 2*total && blockTime(t, state.MedianTimeLegacy, votes) != honestTime
		}
		power, rest := rest[0], rest[1:]
		return try(rest, votes, faulty, present, faultyTime) ||
			try(rest, append(votes, vote{power, honestTime}), faulty, present+power, faultyTime) ||
			try(rest, append(votes, vote{power, faultyTime}), faulty+power, present+power, faultyTime)
	}
	if try(powers, nil, 0, 0, honestTime+1) {
		t.Errorf("with the powers %v, a faulty minority can advance block time", powers)
	}
	return try(powers, nil, 0, 0, honestTime-1)
}

// The test covers every set of up to five validators with powers from 1 to 7.
func TestWarningIsGivenIfAndOnlyIfAMinorityCanSetTheBlockTime(t *testing.T) {
	counts := map[bool]int{}
	var extend func(powers []uint64, least uint64)
	extend = func(powers []uint64, least uint64) {
		want := attackable(t, powers)
		counts[want]++
		if got := Warning(powers) != ""; got != want {
			t.Errorf("exposed(%v) = %t, want %t", powers, got, want)
		}
		for power := least; power <= 7 && len(powers) < 5; power++ {
			extend(append(powers, power), power)
		}
	}
	extend(nil, 1)
	if counts[true] == 0 || counts[false] == 0 {
		t.Errorf("want both exposed and safe sets, got %v", counts)
	}
}

func TestVotingPowersThatAllowBlockTimeManipulationCauseAWarning(t *testing.T) {
	defaults := func(n int, more ...uint64) []uint64 { return append(slices.Repeat([]uint64{million}, n), more...) }
	var varied, variedEven []uint64
	for i := range uint64(40) {
		varied = append(varied, 3*(million+i*i*i*i))
		variedEven = append(variedEven, 6*(million+i*i*i*i))
	}
	for name, c := range map[string]struct {
		powers []uint64
		want   string // empty for no warning
	}{
		"no validators":            {nil, ""},
		"four defaults":            {defaults(4), ""},
		"one odd power, safe":      {defaults(3, million+3), ""},
		"one odd power, exposed":   {defaults(2, million+1), "(total 3000001) are exposed to " + Advisory},
		"zero powers":              {defaults(2, 0, million+1, 0), "are exposed"},
		"nine shrinking to six":    {defaults(6, 1), "(total 6000001) are exposed"},
		"most validators, exposed": {defaults(255, 1), "are exposed"},
		"most validators, safe":    {defaults(255, 4), ""},
		"too varied to decide":     {append(varied, 1), "may be exposed"},
		"varied but even":          {append(variedEven, 4), ""},
	} {
		if got := Warning(c.powers); (got == "") != (c.want == "") || !strings.Contains(got, c.want) {
			t.Errorf("%s: got %q, want %q", name, got, c.want)
		}
	}
}
