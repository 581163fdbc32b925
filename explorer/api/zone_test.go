package api

import (
	"testing"
	"time"
)

func mustZone(t testing.TB, name string) Zone {
	t.Helper()
	z, err := ParseZone(name)
	if err != nil {
		t.Fatalf("%s: %v", name, err)
	}
	return z
}

func TestDayBoundariesFollowDaylightSavingTime(t *testing.T) {
	for _, c := range []struct {
		zone, day, start string
		length           time.Duration
	}{
		{"", "2024-02-29", "2024-02-29T00:00:00Z", 24 * time.Hour},
		{"Asia/Kathmandu", "2024-12-31", "2024-12-30T18:15:00Z", 24 * time.Hour},
		{"Europe/Berlin", "2024-03-31", "2024-03-30T23:00:00Z", 23 * time.Hour},
		{"Europe/Berlin", "2024-10-27", "2024-10-26T22:00:00Z", 25 * time.Hour},
		{"America/Santiago", "2024-09-07", "2024-09-07T04:00:00Z", 24 * time.Hour},
		{"America/Santiago", "2024-09-08", "2024-09-08T04:00:00Z", 23 * time.Hour}, // midnight is skipped
		{"Asia/Beirut", "2024-03-31", "2024-03-30T22:00:00Z", 23 * time.Hour},      // midnight is skipped, east of UTC
		{"America/Havana", "2024-11-03", "2024-11-03T04:00:00Z", 25 * time.Hour},   // midnight occurs twice
		{"America/Santiago", "2024-04-06", "2024-04-06T03:00:00Z", 25 * time.Hour}, // the last hour occurs twice
		{"Australia/Lord_Howe", "2024-10-06", "2024-10-05T13:30:00Z", 23*time.Hour + 30*time.Minute},
		{"Pacific/Apia", "2011-12-30", "2011-12-30T10:00:00Z", 0}, // the whole day is skipped
		{"Asia/Tokyo", "1970-01-01", "1970-01-01T00:00:00Z", 15 * time.Hour},
	} {
		start, end, ok := mustZone(t, c.zone).ParseDay(c.day)
		got, length := Zone{}.At(uint64(start)).Format(time.RFC3339), time.Duration(end-start)*time.Second
		if !ok || got != c.start || length != c.length {
			t.Errorf("%s in %s starts at %s and lasts %s, want %s and %s", c.day, c.zone, got, length, c.start, c.length)
		}
	}
}

func TestAmbiguousOrSkippedLocalTimesAreRejected(t *testing.T) {
	berlin := mustZone(t, "Europe/Berlin")
	for text, want := range map[string]string{
		"2024-10-27T01:59":          "2024-10-26T23:59:00Z",
		"2024-10-27T02:30":          "",
		"2024-10-27T02:30:00+01:00": "2024-10-27T01:30:00Z",
		"2024-10-27T03:00":          "2024-10-27T02:00:00Z",
		"2024-03-31T02:00":          "",
		"1700000000":                "2023-11-14T22:13:20Z",
		"2024-02-30":                "",
	} {
		got := ""
		if at, err := berlin.ParseTime(text); err == nil {
			got = Zone{}.At(uint64(at)).Format(time.RFC3339)
		}
		if got != want {
			t.Errorf("%s is %q, want %q", text, got, want)
		}
	}
}

func TestHostSpecificAndInvalidTimeZonesAreRejected(t *testing.T) {
	for _, name := range []string{"Local", "localtime", "right/UTC", "posixrules", "../UTC", "/UTC", "Europe", "Europe/Atlantis", "+01:00"} {
		if _, err := ParseZone(name); err == nil {
			t.Errorf("%s is accepted", name)
		}
	}
}

func TestDateRangePresetsUseTheRequestedTimeZone(t *testing.T) {
	now := time.Date(2024, time.March, 31, 22, 30, 0, 0, time.UTC) // a Sunday; in Berlin it is Monday, 1 April
	want := map[string][2]string{
		"today":       {"2024-03-31 2024-03-31", "2024-04-01 2024-04-01"},
		"yesterday":   {"2024-03-30 2024-03-30", "2024-03-31 2024-03-31"},
		"thisWeek":    {"2024-03-25 2024-03-31", "2024-04-01 2024-04-07"},
		"lastWeek":    {"2024-03-18 2024-03-24", "2024-03-25 2024-03-31"},
		"thisMonth":   {"2024-03-01 2024-03-31", "2024-04-01 2024-04-30"},
		"lastMonth":   {"2024-02-01 2024-02-29", "2024-03-01 2024-03-31"},
		"thisQuarter": {"2024-01-01 2024-03-31", "2024-04-01 2024-06-30"},
		"lastQuarter": {"2023-10-01 2023-12-31", "2024-01-01 2024-03-31"},
		"thisYear":    {"2024-01-01 2024-12-31", "2024-01-01 2024-12-31"},
		"lastYear":    {"2023-01-01 2023-12-31", "2023-01-01 2023-12-31"},
	}
	for _, name := range Presets {
		for i, z := range []Zone{{}, mustZone(t, "Europe/Berlin")} {
			if first, last, err := z.Preset(name, now); err != nil || first+" "+last != want[name][i] {
				t.Errorf("%s in %s is %s to %s (%v), want %s", name, z, first, last, err, want[name][i])
			}
		}
	}
}
