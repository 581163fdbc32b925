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
		"2/1/2006", "1/2/2006", "2/1/06", "1/2/06", "2-1-2006", "1-2-2006", "2 Jan 2006", "2-Jan-2006", "2-Jan-06", "Jan 2, 2006",
		"2/Jan/2006", "2/Jan/06", "2 January 2006", "January 2, 2006"})
)

// A dateReading says whether a text can be read as a date that has come, as today, and as a date in the future.
type dateReading struct {
	past, today, future bool
	placeholder         bool // the first day of the year 1 or 1900, which databases store for no date
}

// dateOf tries every layout.
func (r *reader) dateOf(text string, layouts []string) (d dateReading) {
	for _, layout := range layouts {
		at, err := time.ParseInLocation(layout, text, r.Today.Location())
		if err != nil {
			continue
		}
		if !strings.Contains(layout, ":04") {
			at = time.Date(at.Year(), at.Month(), at.Day(), 0, 0, 0, 0, r.Today.Location())
		}
		d.past, d.future = d.past || !at.After(r.Today), d.future || at.After(r.Today)
		d.today = d.today || at.Year() == r.Today.Year() && at.YearDay() == r.Today.YearDay() && !at.After(r.Today)
		d.placeholder = d.placeholder || at.YearDay() == 1 && (at.Year() == 1 || at.Year() == 1900)
	}
	return d
}

// dateAndTime captures a date, and the time of day that follows it.
var dateAndTime = regexp.MustCompile(`^(.*?\d),?(?: +|T)(\d\d?:\d\d.*)$`)

// dateWithTime reads any of csvDates that is followed by a time of day, with an optional zone.
func (r *reader) dateWithTime(text string) dateReading {
	parts := dateAndTime.FindStringSubmatch(text)
	if parts == nil {
		return dateReading{}
	}
	clock := strings.Replace(strings.ToUpper(strings.Join(strings.Fields(parts[2]), "")), "UTC", "Z", 1)
	for _, zone := range []string{"", "Z07:00", "Z0700", "Z07"} {
		for _, layout := range []string{"15:04", "15:04:05", "3:04PM", "3:04:05PM"} {
			if _, err := time.Parse(layout+zone, clock); err != nil {
				continue
			}
			layouts := make([]string, len(csvDates))
			for i, date := range csvDates {
				layouts[i] = date + " " + layout + zone
			}
			return r.dateOf(parts[1]+" "+clock, layouts)
		}
	}
	return dateReading{}
}

// checkExecutionDate checks a cell of the CSV column that is read as the execution date.
func (r *reader) checkExecutionDate(at cell) error {
	if r.isNoDate(at.text) {
		return nil
	}
	d := r.dateOf(at.date(), csvDates)
	if !d.past && !d.future {
		d = r.dateWithTime(at.date())
	}
	if d.today && d.future && !r.Strict {
		at.warn("which can mean today or a later date, but the payment is made immediately")
		return nil
	}
	return r.checkDate(at.text, d)
}

// checkDate returns an error if text is not a date, or if any of its readings is in the future.
func (r *reader) checkDate(text string, d dateReading) error {
	switch {
	case d.past && d.future:
		return fmt.Errorf("execution date %q is ambiguous, and may be in the future: write it as year-month-day", text)
	case d.future:
		return fmt.Errorf("execution date %s is in the future, but payments are made immediately: %s", text, r.waitAdvice())
	case !d.past:
		return fmt.Errorf("execution date %s is not a date: write it like %s", crypto.Quote(text), r.Today.Format(time.DateOnly))
	}
	return nil
}

// waitAdvice names the time zone, which may not be the one that the user expects.
func (r *reader) waitAdvice() string {
	zone := r.Today.Location().String()
	if zone == "Local" || zone == "" {
		zone = r.Today.Format("MST")
	}
	return fmt.Sprintf("run the command on that date (it is now %s in the time zone %s)", r.Today.Format("2006-01-02 15:04"), zone)
}

var (
	// leadingDate captures the three parts of a date that anything may follow. A month's name is cut to three letters.
	leadingDate = regexp.MustCompile(`^(?:(\d{1,4})[-./](\d\d?)[-./](\d{1,4})|` +
		`(\d\d?)[-./ ]*([A-Za-z]{3})\pL*[-./ ]*(\d{2,4})|` +
		`([A-Za-z]{3})[a-z]*\.? (\d\d?),? (\d{4})|(\d{8})\b)`)
	dayMonthYear = regexp.MustCompile(`^\d\d?\.? \pL{3,10}\.? (20\d\d)\b`)
	looseDates   = []string{"2006 1 2", "2 1 2006", "1 2 2006", "2 1 06", "1 2 06", "2 Jan 2006", "2 Jan 06", "Jan 2 2006", "20060102", "02012006"}
	// serialEpoch is day 0 of the numbers that spreadsheets store for dates.
	serialEpoch = time.Date(1899, 12, 30, 0, 0, 0, 0, time.UTC)
)

// readDate reads a cell of a checked column of dates. It accepts more layouts than csvDates, and ignores the time of day.
func (r *reader) readDate(text string) dateReading {
	if days, err := strconv.Atoi(text); err == nil && len(text) == 5 {
		text = serialEpoch.AddDate(0, 0, days).Format(time.DateOnly)
	}
	if reading, cached := r.dates[text]; cached {
		return reading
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
		reading = r.dateOf(strings.Join(strings.Fields(strings.Join(parts[1:], " ")), " "), layouts)
		r.dates[parts[0]] = reading
	}
	return reading
}

// isNoDate reports whether a cell for a date is empty, a dash or a placeholder.
func (r *reader) isNoDate(text string) bool {
	if strings.Trim(text, "-–—") == "" {
		return true
	}
	return (strings.Contains(text, "1900") || strings.Contains(text, "0001")) && r.readDate(text).placeholder
}

// date checks a known column for the execution date.
func (r *rowCheck) date(at cell) {
	switch d := r.readDate(at.date()); {
	case r.isNoDate(at.text):
	case d.future && !d.past:
		r.stop(at, "which is in the future, but payments are made immediately", r.waitAdvice())
	case d.future && !d.today, !d.past:
		r.doubt(at, "which may be in the future, but payments are made immediately")
	}
}

// paidOn stops at the date of an earlier payment. It only doubts today's or a later date, which a payroll can have in such a column.
func (r *rowCheck) paidOn(at cell) {
	switch d := r.readDate(at.date()); {
	case r.isNoDate(at.text):
	case d.past && !d.today && !r.openStated:
		r.stop(at, "so the row is already paid", deleteRow+", or clear this cell if the amount is the unpaid rest of the bill")
	case d.past, d.future:
		r.doubt(at, maybeSettled)
	case !at.isNo() && strings.Trim(at.text, "0-./: ") != "":
		r.paymentStatus(at)
	}
}
