package config

import (
	"fmt"
	"testing"
	"time"
)

func TestPeriodInBareMinutesIsRejectedWithBothReadings(t *testing.T) {
	const day = 24 * time.Hour
	for text, c := range map[string]struct {
		asMonths, asMinutes string
		long, short         time.Duration
	}{
		"1m":   {"30d", "1m0s", 30 * day, time.Minute},
		"+12m": {"360d", "12m0s", 360 * day, 12 * time.Minute},
		"1.5m": {"45d", "1.5m0s", 45 * day, 90 * time.Second},
	} {
		want := fmt.Sprintf("could mean minutes or months: write %s for months, or %s for minutes", c.asMonths, c.asMinutes)
		if _, err := ParsePeriod(text); err == nil || err.Error() != want {
			t.Errorf("%q: got %v, want %q", text, err, want)
		}
		for advised, want := range map[string]time.Duration{c.asMonths: c.long, c.asMinutes: c.short} {
			if got, err := ParsePeriod(advised); err != nil || got != want {
				t.Errorf("%q is %s, %v; want %s", advised, got, err, want)
			}
		}
	}
	for _, text := range []string{"0m", "1h30m", "1d5m", "500ms", (10 * time.Minute).String()} {
		if _, err := ParsePeriod(text); err != nil {
			t.Errorf("%q: %v", text, err)
		}
	}
}

func TestAmbiguousRetentionKeepsAllBlocks(t *testing.T) {
	for text, want := range map[string]Keep{"1m": {}, "24m": {}, "1m0s": {Period: time.Minute}} {
		if got, valid := ParseKeep(text); got != want || !valid {
			t.Errorf("%q is %+v, %v; want %+v", text, got, valid, want)
		}
	}
}
