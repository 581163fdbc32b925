package main

import (
	"testing"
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
