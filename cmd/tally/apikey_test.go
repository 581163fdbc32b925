package main

import (
	"strings"
	"testing"
	"time"
)

func TestAPIKeyExpiryDoesNotDependOnTheLocalTimeZone(t *testing.T) {
	now := time.Date(2027, 1, 1, 9, 0, 0, 500, time.FixedZone("", 9*3600))
	for text, want := range map[string]string{
		"2027-01-31":                "2027-02-01T00:00:00Z",
		"2027-01-31T13:00:00+01:00": "2027-01-31T12:00:00Z",
		"1d12h":                     "2027-01-02T12:00:00Z",
		"2027-01-31T12:00:00":       "UTC offset",
		"01/02/2027":                "UTC offset",
		"90":                        "UTC offset",
		"2026-12-31":                "not in the future",
		"9999-12-31":                "too far ahead",
		"0":                         "not in the future",
		"-1h":                       "not in the future",
	} {
		expires, err := parseKeyExpiry(text, now)
		got := expires.Format(time.RFC3339Nano)
		if err != nil {
			got = err.Error()
		}
		if !strings.Contains(got, want) {
			t.Errorf("%s: got %s, want %s", text, got, want)
		}
	}
}
