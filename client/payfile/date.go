package payfile

import (
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/tallystick/tallystick/crypto"
)

// Layouts of execution dates. A time that has no zone is local, and the zone of a date is ignored.
var (
	isoDates = []string{time.DateOnly, time.DateOnly + "Z07:00", "2006-01-02T15:04:05", time.RFC3339}
	csvDates = slices.Concat(isoDates, []string{time.DateTime, "2006-01-02 15:04", "2006/1/2", "20060102", "2.1.2006", "2.1.06",
		"2/1/2006", "1/2/2006", "2/1/06", "1/2/06", "2-1-2006", "1-2-2006", "2 Jan 2006", "2-Jan-2006", "2-Jan-06", "Jan 2, 2006"})
)

// dateOf tries every layout. It reports whether one gives a date that has come, and returns a date in the future, or zero.
func (r *reader) dateOf(text string, layouts []string) (past bool, future time.Time) {
	for _, layout := range layouts {
		at, err := time.ParseInLocation(layout, text, r.Today.Location())
		if err != nil {
			continue
		}
		if !strings.Contains(layout, "15") {
			at = time.Date(at.Year(), at.Month(), at.Day(), 0, 0, 0, 0, r.Today.Location())
		}
		if past = past || !at.After(r.Today); at.After(r.Today) {
			future = at
		}
	}
	return past, future
}

// checkDate returns an error if text is not a date, or if any layout that matches it gives a date in the future.
func (r *reader) checkDate(text string, layouts []string) error {
	past, at := r.dateOf(text, layouts)
	future := !at.IsZero()
	switch {
	case past && future:
		return fmt.Errorf("execution date %q is ambiguous, and may be in the future: write it as year-month-day", text)
	case future:
		return fmt.Errorf("execution date %s is in the future, but payments are made immediately: run the command on that date", text)
	case !past:
		return fmt.Errorf("execution date %s is not a date: write it like %s", crypto.Quote(text), r.Today.Format(time.DateOnly))
	}
	return nil
}

var (
	// leadingDate captures the three parts of a date that anything may follow. A month's name is cut to three letters.
	leadingDate  = regexp.MustCompile(`^(?:(\d{1,4})[-./](\d\d?)[-./](\d{1,4})|(\d\d?)[-./ ]*([A-Za-z]{3})\pL*[-./ ]*(\d{2,4})|([A-Za-z]{3})[a-z]*\.? (\d\d?),? (\d{4})|(\d{8})\b)`)
	dayMonthYear = regexp.MustCompile(`^\d\d?\.? \pL{3,10}\.? (20\d\d)\b`)
	looseDates   = []string{"2006 1 2", "2 1 2006", "1 2 2006", "2 1 06", "1 2 06", "2 Jan 2006", "2 Jan 06", "Jan 2 2006", "20060102", "02012006"}
	// serialEpoch is day 0 of the numbers that spreadsheets store for dates.
	serialEpoch = time.Date(1899, 12, 30, 0, 0, 0, 0, time.UTC)
)

// A dateReading says whether a text can be read as a date that has come, and as one in the next years.
type dateReading struct{ past, future bool }

// readDate reads text as leniently as possible, to find dates in columns that are not read. A number of five digits is a
// date only if one is expected.
func (r *reader) readDate(text string, expected bool) dateReading {
	if days, err := strconv.Atoi(text); err == nil && expected && len(text) == 5 {
		text = serialEpoch.AddDate(0, 0, days).Format(time.DateOnly)
	}
	if m := dayMonthYear.FindStringSubmatch(text); m != nil && m[1] > r.Today.Format("2006") { // in any language
		return dateReading{future: true}
	}
	parts := leadingDate.FindStringSubmatch(text)
	if parts == nil {
		return dateReading{}
	}
	layouts := looseDates
	if parts[1] != "" && strings.Contains(parts[0], ".") { // with points, the day precedes the month
		layouts = []string{"2006 1 2", "2 1 2006", "2 1 06"}
	}
	reading, cached := r.dates[parts[0]]
	if !cached {
		past, future := r.dateOf(strings.Join(strings.Fields(strings.Join(parts[1:], " ")), " "), layouts)
		const years = 5 // a number such as 30001012 is not a date
		reading = dateReading{past, !future.IsZero() && future.Before(r.Today.AddDate(years, 0, 0))}
		r.dates[parts[0]] = reading
	}
	return reading
}
