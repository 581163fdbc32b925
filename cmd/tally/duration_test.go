package main

import (
	"testing"
	"time"
)

func TestDurationsCanBeGivenInDays(t *testing.T) {
	for text, want := range map[string]uint64{"0": 0, "90s": 90, "7d": 7 * 86400, "72h": 72 * 3600, "0d": 0} {
		var d secondsFlag
		if err := d.Set(text); err != nil || d.seconds() != want {
			t.Errorf("%s: %d, %v", text, d.seconds(), err)
		}
	}
	for _, text := range []string{"", "d", "-1d", "1.5d", "1w", "-1s", "1ms", "99999999999999999999d"} {
		if err := new(secondsFlag).Set(text); err == nil {
			t.Errorf("%q was taken", text)
		}
	}
}

func TestPeriodFlagAcceptsWhatItPrints(t *testing.T) {
	for _, period := range []time.Duration{0, time.Minute, 90 * time.Minute, 30 * 24 * time.Hour} {
		printed, parsed := secondsFlag(period), secondsFlag(0)
		if err := parsed.Set(printed.String()); err != nil || parsed != printed {
			t.Errorf("%s: got %s, %v", &printed, &parsed, err)
		}
	}
}
