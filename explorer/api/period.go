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

// ZonedPeriodParams select a period of block times in a time zone.
type ZonedPeriodParams struct {
	From     string `query:"from" maxLength:"40" example:"2026-01-31" doc:"The start of the period, inclusive: Unix seconds, an RFC 3339 time, or a date (its first second)"`
	To       string `query:"to" maxLength:"40" example:"2026-02-01T12:00:00Z" doc:"The end of the period: Unix seconds or an RFC 3339 time. A date without a time is rejected; use 'lastDay' to include a whole day"`
	FirstDay string `query:"firstDay" maxLength:"10" example:"2026-01-01" doc:"The first day of the period; an alternative to 'from'"`
	LastDay  string `query:"lastDay" maxLength:"10" example:"2026-01-31" doc:"The last day of the period, inclusive; an alternative to 'to'"`
	Period   preset `query:"period" doc:"A period relative to the date of the request; an alternative to the other bounds. Weeks start on Monday"`
	ZoneParam
}

// ZonedPeriodParams.times is like PeriodParams.times, and sets the parser's time zone.
func (in ZonedPeriodParams) times(p *parser) (from, to *ledger.UnixTime) {
	p.useZone(in.ZoneParam)
	period := PeriodParams{From: in.From, To: in.To, FirstDay: in.FirstDay, LastDay: in.LastDay}
	if in.Period != "" {
		if period != (PeriodParams{}) {
			p.fail("period", in.Period, "cannot be combined with from, to, firstDay or lastDay")
		}
		var err error
		if period.FirstDay, period.LastDay, err = p.zone.Preset(string(in.Period), time.Now()); err != nil {
			p.fail("period", in.Period, err.Error())
		}
	}
	return period.times(p)
}
