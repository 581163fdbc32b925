package api

import (
	"context"
	"encoding/hex"
	"strconv"
	"time"

	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/explorer/query"
	"github.com/tallystick/tallystick/ledger"
)

// Parameter groups are exported because huma ignores unexported embedded fields.

// PageParams select a page of a list.
type PageParams struct {
	Limit  int    `query:"limit" minimum:"1" maximum:"1000" default:"25" doc:"The maximum number of items"`
	Cursor string `query:"cursor" maxLength:"1024" doc:"The 'next' field of the previous page; omit this parameter for the first page"`
}

func (p PageParams) page() query.Page { return query.Page{Limit: p.Limit, Cursor: p.Cursor} }

// OrderedParams select a page of a chronological list.
type OrderedParams struct {
	PageParams
	Order string `query:"order" enum:"desc,asc" default:"desc" doc:"The sort order; desc is newest first"`
}

func (p OrderedParams) page() query.Page {
	page := p.PageParams.page()
	page.Ascending = p.Order == "asc"
	return page
}

// PeriodParams select a period of block times.
type PeriodParams struct {
	From string `query:"from" maxLength:"40" example:"2026-01-31" doc:"The start of the period, inclusive: Unix seconds, an RFC 3339 time, or a date (midnight UTC)"`
	To   string `query:"to" maxLength:"40" example:"2026-02-01T12:00:00Z" doc:"The end of the period, in the same formats as 'from'"`
	// FirstDay and LastDay are both included in full.
	FirstDay string `query:"firstDay" maxLength:"10" example:"2026-01-01" doc:"The first day of the period (UTC); an alternative to 'from'"`
	LastDay  string `query:"lastDay" maxLength:"10" example:"2026-01-31" doc:"The last day of the period (UTC), inclusive; an alternative to 'to'"`
}

// times returns the period's bounds. The end is the last second of LastDay if that is set, and otherwise To.
func (p PeriodParams) times() (from, to *ledger.UnixTime, err error) {
	if from, err = timeOrDay("from", p.From, "firstDay", p.FirstDay); err != nil {
		return nil, nil, err
	}
	if to, err = timeOrDay("to", p.To, "lastDay", p.LastDay); err != nil {
		return nil, nil, err
	}
	if p.LastDay != "" {
		*to += Day - 1
	}
	if from != nil && to != nil && *from > *to {
		err = invalidParam("to", p.To+p.LastDay, "the period ends before it begins")
	}
	return from, to, err
}

// timeOrDay parses a time parameter, or its alternative day parameter as midnight UTC.
func timeOrDay(name, value, dayName, day string) (*ledger.UnixTime, error) {
	switch {
	case day == "":
		return timeOf(name, value)
	case value != "":
		return nil, invalidParam(dayName, day, "cannot be combined with "+name)
	}
	t, ok := ParseDay(day)
	if !ok {
		return nil, invalidParam(dayName, day, "must be a date such as 2026-01-31")
	}
	return &t, nil
}

// MomentParams select a past height or time.
type MomentParams struct {
	Height string `query:"height" pattern:"^[0-9]{1,16}$" doc:"Return the state after this block. Use only one of 'height', 'time' and 'day'"`
	Time   string `query:"time" maxLength:"40" doc:"Return the state at this time: Unix seconds, an RFC 3339 time, or a date (midnight UTC)"`
	Day    string `query:"day" maxLength:"10" example:"2026-01-31" doc:"Return the state at the end of this day (UTC)"`
}

func (p MomentParams) moment() (m query.Moment, err error) {
	if p.Height != "" {
		n, err := number("height", p.Height)
		return query.Moment{Height: new(ledger.Height(n))}, err
	}
	m.Time, err = timeOrDay("time", p.Time, "day", p.Day)
	if err == nil && p.Day != "" {
		*m.Time += Day - 1
	}
	return m, err
}

// SpanParams select a period and a number of samples.
type SpanParams struct {
	PeriodParams
	Points int `query:"points" minimum:"1" maximum:"400" default:"100" doc:"The maximum number of samples"`
}

func (p SpanParams) span() (s query.Span, err error) {
	from, to, err := p.times()
	s.Points = p.Points
	if from != nil {
		s.From = *from
	}
	if to != nil {
		s.To = *to
	}
	return s, err
}

// Day is the number of seconds in a day. Block times have no leap seconds.
const Day ledger.UnixTime = 24 * 3600

// ParseDay parses a date and returns its first second in UTC.
func ParseDay(value string) (ledger.UnixTime, bool) {
	t, err := time.Parse(time.DateOnly, value)
	return ledger.UnixTime(max(t.Unix(), 0)), err == nil && t.Unix() >= 0
}

// ParseTime parses Unix seconds, a date, or an RFC 3339 time. It also accepts a UTC time without
// seconds, such as 2026-01-31T12:00.
func ParseTime(value string) (*ledger.UnixTime, bool) {
	if n, err := strconv.ParseUint(value, 10, 64); err == nil {
		return new(ledger.UnixTime(n)), n <= ledger.MaxJSONInteger
	}
	for _, form := range []string{time.DateOnly, time.RFC3339, "2006-01-02T15:04"} {
		if t, err := time.Parse(form, value); err == nil && t.Unix() >= 0 {
			return new(ledger.UnixTime(t.Unix())), true
		}
	}
	return nil, false
}

func timeOf(name, value string) (*ledger.UnixTime, error) {
	if value == "" {
		return nil, nil
	}
	t, ok := ParseTime(value)
	if !ok {
		return nil, invalidParam(name, value, "must be Unix seconds, a date such as 2026-01-31, or an RFC 3339 time such as 2026-01-31T12:00:00Z")
	}
	return t, nil
}

func number(name, value string) (uint64, error) {
	n, err := strconv.ParseUint(value, 10, 64)
	if err != nil || n > ledger.MaxJSONInteger {
		return 0, invalidParam(name, value, "must be an integer from 0 to 2^53 - 1")
	}
	return n, nil
}

// address parses a required address.
func address(name, value string) (crypto.Address, error) {
	a, err := crypto.ParseAddress(value)
	if err != nil {
		return a, invalidParam(name, value, err.Error())
	}
	return a, nil
}

// optionalAddress returns nil for an empty value.
func optionalAddress(name, value string) (*crypto.Address, error) {
	if value == "" {
		return nil, nil
	}
	a, err := address(name, value)
	return &a, err
}

func hashOf(name, value string) (crypto.Hash, error) {
	h, err := crypto.ParseHash(value)
	if err != nil {
		return h, invalidParam(name, value, err.Error())
	}
	return h, nil
}

// consensusOf parses a consensus address, which has no checksum.
func consensusOf(name, value string) (ledger.ConsensusAddress, error) {
	a, ok := ParseConsensus(value)
	if !ok {
		return a, invalidParam(name, value, "must be a consensus address: 0x and 40 hex digits")
	}
	return a, nil
}

// ParseConsensus parses a consensus address: 0x and 40 case-insensitive hex digits.
func ParseConsensus(value string) (a ledger.ConsensusAddress, ok bool) {
	if len(value) != 42 || value[:2] != "0x" {
		return a, false
	}
	_, err := hex.Decode(a[:], []byte(value[2:]))
	return a, err == nil
}

// pathParam is implemented by a path parameter that several operations embed in their input.
// register calls resolve before the handler, so that handlers receive the parsed value.
type pathParam interface {
	resolve(context.Context, *server) error
}
