package api

import (
	"errors"
	"strconv"
	"strings"
	"time"

	"github.com/tallystick/tallystick/ledger"
)

// Day is the number of seconds in a day. Block times have no leap seconds.
const Day ledger.UnixTime = 24 * 3600

// A number other than 0 is read as Unix seconds only if it has 9 to 11 digits, which covers the years 1973 to 5138, or if it
// is in the year 9999, which often means "no limit". Any other number is far more likely to be a date such as 20260131, a time
// such as 202601311200, or milliseconds.
const (
	minUnixSeconds = 100_000_000
	maxUnixSeconds = 99_999_999_999
	startOf9999    = 253_370_764_800
	endOf9999      = 253_402_300_799
)

// ParseDay parses a date and returns its first second in UTC.
func ParseDay(value string) (ledger.UnixTime, bool) { return parseAs(value, time.DateOnly) }

// ParseTime parses Unix seconds, a date, or an RFC 3339 time. It also accepts a UTC time without an offset, such as
// 2026-01-31T12:00. It drops a fraction of a second.
func ParseTime(value string) (ledger.UnixTime, error) { return Zone{}.ParseTime(value) }

// Zone.ParseTime is like the package's ParseTime, but reads a date, or a time without an offset, in the zone. It
// rejects a time that the zone's clocks skip or repeat.
func (z Zone) ParseTime(value string) (ledger.UnixTime, error) {
	if n, err := strconv.ParseUint(value, 10, 64); err == nil {
		return unixSeconds(n)
	}
	if start, _, ok := z.ParseDay(value); ok {
		return start, nil
	}
	if t, ok := parseAs(value, time.RFC3339); ok {
		return t, nil
	}
	if wall, ok := parseAs(value, "2006-01-02T15:04", "2006-01-02T15:04:05"); ok {
		first, times := z.reaches(int64(wall))
		if times != 1 {
			return 0, errors.New("is skipped or repeated by a clock change in " + z.String() +
				"; write it with seconds and an offset, as in " + z.rfc3339(uint64(first)))
		}
		return ledger.UnixTime(max(first, 0)), nil
	}
	if _, ok := parseAs(strings.Replace(value, " ", "+", 1), time.RFC3339); ok {
		return 0, errors.New("has a space before its offset; in a URL, write the plus sign as %2B")
	}
	return 0, errors.New("must be a date or time such as 2026-01-31, 2026-01-31T12:00 or 2026-01-31T12:00:00Z, or Unix seconds")
}

func unixSeconds(n uint64) (ledger.UnixTime, error) {
	switch {
	case n > maxUnixSeconds && n < startOf9999 || n > endOf9999:
		return 0, errors.New("is too large for Unix seconds; divide milliseconds by 1000, or write a time such as 2026-01-31T12:00:00Z")
	case n > 0 && n < minUnixSeconds:
		return 0, errors.New("is too small for Unix seconds; write a date with hyphens, such as 2026-01-31")
	}
	return ledger.UnixTime(n), nil
}

// parseAs parses a time that has one of the layouts and is not before 1970.
func parseAs(value string, layouts ...string) (ledger.UnixTime, bool) {
	for _, layout := range layouts {
		if t, err := time.Parse(layout, value); err == nil && t.Unix() >= 0 {
			return ledger.UnixTime(t.Unix()), true
		}
	}
	return 0, false
}

// hasFraction reports whether ParseTime drops a part of a valid time.
func hasFraction(value string) bool {
	i := strings.IndexAny(value, ".,")
	return i >= 0 && strings.IndexAny(strings.TrimLeft(value[i+1:], "0"), "123456789") == 0
}

// FormatTime returns a time as a parameter that ParseTime accepts, or "" for nil. A time after the year 9999 becomes
// the end of that year.
func FormatTime(t *ledger.UnixTime) string {
	if t == nil {
		return ""
	}
	return Zone{}.rfc3339(min(uint64(*t), endOf9999))
}
