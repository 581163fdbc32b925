package api

import (
	"errors"
	"strings"
	"time"

	"github.com/danielgtaylor/huma/v2"

	"github.com/tallystick/tallystick/ledger"
)

// Presets are the names of periods that are relative to the current date. Weeks start on Monday.
var Presets = []string{
	"today", "yesterday", "thisWeek", "lastWeek", "thisMonth", "lastMonth", "thisQuarter", "lastQuarter", "thisYear", "lastYear",
}

// Preset returns the first and last date of the named period at the time `now`.
func (z Zone) Preset(name string, now time.Time) (firstDay, lastDay string, err error) {
	year, month, day := z.At(uint64(now.Unix())).Date()
	date := func(month time.Month, day int) time.Time { return time.Date(year, month, day, 0, 0, 0, 0, time.UTC) }
	var start time.Time
	var months, days int // the period's length
	switch name {
	case "today", "yesterday":
		start, days = date(month, day), 1
	case "thisWeek", "lastWeek":
		start, days = date(month, day-(int(date(month, day).Weekday())+6)%7), 7
	case "thisMonth", "lastMonth":
		start, months = date(month, 1), 1
	case "thisQuarter", "lastQuarter":
		start, months = date(month-(month-1)%3, 1), 3
	case "thisYear", "lastYear":
		start, months = date(time.January, 1), 12
	default:
		return "", "", errors.New("must be one of " + strings.Join(Presets, ", "))
	}
	if name == "yesterday" || strings.HasPrefix(name, "last") {
		start = start.AddDate(0, -months, -days)
	}
	return start.Format(time.DateOnly), start.AddDate(0, months, days-1).Format(time.DateOnly), nil
}

// preset is one of Presets.
type preset string

func (preset) Schema(huma.Registry) *huma.Schema {
	s := &huma.Schema{Type: huma.TypeString}
	for _, name := range Presets {
		s.Enum = append(s.Enum, name)
	}
	return s
}

// ZoneParam names a time zone.
type ZoneParam struct {
	TimeZone string `query:"timeZone" maxLength:"64" example:"Europe/Berlin" doc:"The IANA time zone of dates, and of times without an offset; defaults to UTC"`
}

func (p ZoneParam) zone() (Zone, error) {
	z, err := ParseZone(p.TimeZone)
	if err != nil {
		return z, invalidParam("timeZone", p.TimeZone, err.Error())
	}
	return z, nil
}

// ZonedPeriodParams select a period of block times in a time zone.
type ZonedPeriodParams struct {
	From     string `query:"from" maxLength:"40" example:"2026-01-31" doc:"The start of the period, inclusive: Unix seconds, an RFC 3339 time, or a date (its first second)"`
	To       string `query:"to" maxLength:"40" example:"2026-02-01T12:00:00Z" doc:"The end of the period, in the same formats as 'from'"`
	FirstDay string `query:"firstDay" maxLength:"10" example:"2026-01-01" doc:"The first day of the period; an alternative to 'from'"`
	LastDay  string `query:"lastDay" maxLength:"10" example:"2026-01-31" doc:"The last day of the period, inclusive; an alternative to 'to'"`
	Period   preset `query:"period" doc:"A period relative to the date of the request; an alternative to the other bounds. Weeks start on Monday"`
	ZoneParam
}

// times returns the period's bounds and time zone. The end is To if that is set, and otherwise the last second of
// the last day.
func (p ZonedPeriodParams) times() (from, to *ledger.UnixTime, z Zone, err error) {
	if z, err = p.zone(); err != nil {
		return nil, nil, z, err
	}
	if p.Period != "" {
		if p.From+p.To+p.FirstDay+p.LastDay != "" {
			return nil, nil, z, invalidParam("period", p.Period, "cannot be combined with from, to, firstDay or lastDay")
		}
		if p.FirstDay, p.LastDay, err = z.Preset(string(p.Period), time.Now()); err != nil {
			return nil, nil, z, invalidParam("period", p.Period, err.Error())
		}
	}
	if from, _, err = z.timeOrDay("from", p.From, "firstDay", p.FirstDay); err != nil {
		return nil, nil, z, err
	}
	if _, to, err = z.timeOrDay("to", p.To, "lastDay", p.LastDay); err != nil {
		return nil, nil, z, err
	}
	if from != nil && to != nil && *from > *to {
		err = invalidParam("to", p.To+p.LastDay, "the period ends before it begins")
	}
	return from, to, z, err
}

// Zone.timeOrDay parses a time parameter or its alternative day parameter, and returns the first and last second
// that the value covers. Both are nil if neither parameter is set.
func (z Zone) timeOrDay(name, value, dayName, day string) (first, last *ledger.UnixTime, err error) {
	switch {
	case value != "" && day != "":
		return nil, nil, invalidParam(dayName, day, "cannot be combined with "+name)
	case value != "":
		if first, err = z.ParseTime(value); err != nil {
			return nil, nil, invalidParam(name, value, err.Error())
		}
		return first, first, nil
	case day != "":
		start, end, ok := z.ParseDay(day)
		if !ok {
			return nil, nil, invalidParam(dayName, day, "must be a date such as 2026-01-31")
		}
		return &start, new(end - 1), nil
	}
	return nil, nil, nil
}
