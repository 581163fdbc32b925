package clock

import (
	"maps"
	"testing"
	"time"
)

func TestClockSkewIsMeasuredAgainstTheMajority(t *testing.T) {
	type clocks map[string]time.Duration
	m := Monitor{Self: "s", Owner: func(id string) string { return id[:1] }}
	for name, c := range map[string]struct{ ahead, want clocks }{
		"nobody is connected":         {clocks{}, clocks{ownClock: 0}},
		"of two, each doubts its own": {clocks{"a": time.Hour}, clocks{ownClock: -time.Hour, "a": 0}},
		"one fast clock of four":      {clocks{"a": 0, "b": time.Hour, "c": 0}, clocks{ownClock: 0, "a": 0, "b": time.Hour, "c": 0}},
		"one slow clock of three":     {clocks{"a": 0, "b": -time.Hour}, clocks{ownClock: 0, "a": 0, "b": -time.Hour}},
		"this machine's is slow":      {clocks{"a": time.Hour, "b": time.Hour, "c": time.Hour}, clocks{ownClock: -time.Hour, "a": 0, "b": 0, "c": 0}},
		"all but one are as this one": {clocks{"a": time.Second, "b": -time.Second}, clocks{ownClock: 0, "a": time.Second, "b": -time.Second}},
		"one member's nodes count once": {
			clocks{"a": 0, "b1": -time.Hour, "b2": -time.Hour, "b3": -time.Hour},
			clocks{ownClock: 0, "a": 0, "b1": -time.Hour, "b2": -time.Hour, "b3": -time.Hour},
		},
		"this member's nodes count singly": {clocks{"s1": 0, "s2": -time.Hour}, clocks{ownClock: 0, "s1": 0, "s2": -time.Hour}},
	} {
		if got := m.skews(c.ahead); !maps.Equal(got, c.want) {
			t.Errorf("%s: %v, want %v", name, got, c.want)
		}
	}
}

func TestOnlyPersistentClockSkewAppearsInMetrics(t *testing.T) {
	watch := suspects{}
	for check := 1; check <= minChecks; check++ {
		watch.observe(map[string]time.Duration{ownClock: -time.Minute, "right": 0}, time.Now())
		want := map[string]float64{}
		if check == minChecks {
			want["self"] = -60
		}
		if got := watch.confirmed("self"); !maps.Equal(got, want) {
			t.Fatalf("after %d checks: %v, want %v", check, got, want)
		}
	}
}

// Lasting clock skew causes periodic warnings. Brief skew causes none.
func TestOnlyPersistentClockSkewCausesWarnings(t *testing.T) {
	now := time.Date(2026, 1, 1, 0, 0, 0, 0, time.UTC)
	told := map[string]int{}
	watch := suspects{}
	for second := range 60 * 60 {
		moment := time.Duration(0)
		if second%60 < minChecks-1 {
			moment = time.Hour
		}
		for name := range watch.observe(map[string]time.Duration{"wrong": -time.Minute, "for moments": moment, "right": maxSkew}, now) {
			told[name]++
		}
		now = now.Add(time.Second)
	}
	if want := (map[string]int{"wrong": int(time.Hour / warnInterval)}); !maps.Equal(told, want) {
		t.Errorf("in an hour there were warnings of %v, want %v", told, want)
	}
}
