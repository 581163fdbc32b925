package config

import (
	"testing"
	"time"
)

func TestDurationsAreParsedInGoSyntaxWithOptionalDays(t *testing.T) {
	const day = 24 * time.Hour
	for text, want := range map[string]time.Duration{
		"1d": day, "7d": 7 * day, "1d12h": 36 * time.Hour, "0d": 0, "100000d": 100_000 * day,
		"24h": day, "90s": 90 * time.Second, "1.5h": 90 * time.Minute, "0": 0, "-5s": -5 * time.Second,
	} {
		if got, err := ParseDuration(text); err != nil || got != want {
			t.Errorf("%q is %s, %v; want %s", text, got, err, want)
		}
	}
	for _, text := range []string{"", "d", "1", "1w", "1.5d", "-1d", "+1d", "1d-5h", "1d24h", "1d1d", "12h1d", "1 d", "100001d", "99999999999999999999d"} {
		if got, err := ParseDuration(text); err == nil {
			t.Errorf("%q is %s, and should be refused", text, got)
		}
	}
}
