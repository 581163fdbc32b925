package api

import (
	"encoding/hex"
	"errors"
	"strconv"
	"strings"

	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/explorer/query"
	"github.com/tallystick/tallystick/ledger"
)

// Parameter groups are exported because huma ignores unexported embedded fields.

// PageParams select a page of a list.
type PageParams struct {
	Limit  int    `query:"limit" minimum:"1" maximum:"1000" default:"25" doc:"The maximum number of items"`
	Cursor string `query:"cursor" maxLength:"1024" doc:"The 'next' field of the previous page, whose filters and order must be repeated; omit it for the first page"`
}

func (p PageParams) page() query.Page { return query.Page{Limit: p.Limit, Cursor: p.Cursor} }

// OrderedParams select a page of a chronological list.
type OrderedParams struct {
	PageParams
	Order string `query:"order" enum:"desc,asc" default:"desc" doc:"The sort order; desc is newest first"`
}

func (p OrderedParams) page() query.Page {
	return query.Page{Limit: p.Limit, Cursor: p.Cursor, Ascending: p.Order == "asc"}
}

// PeriodParams select a period of block times.
type PeriodParams struct {
	From string `query:"from" maxLength:"40" example:"2026-01-31" doc:"The start of the period, inclusive: Unix seconds, an RFC 3339 time, or a date (midnight UTC)"`
	To   string `query:"to" maxLength:"40" example:"2026-02-01T12:00:00Z" doc:"The end of the period: Unix seconds or an RFC 3339 time. A date without a time is rejected; use 'lastDay' to include a whole day"`
	// FirstDay and LastDay are both included in full.
	FirstDay string `query:"firstDay" maxLength:"10" example:"2026-01-01" doc:"The first day of the period (UTC); an alternative to 'from'"`
	LastDay  string `query:"lastDay" maxLength:"10" example:"2026-01-31" doc:"The last day of the period (UTC), inclusive; an alternative to 'to'"`
}

// times returns the period's bounds. The end is the last second of LastDay if that is set, and otherwise To.
func (in PeriodParams) times(p *parser) (from, to *ledger.UnixTime) {
	from, _ = p.timeOrDay("from", in.From, "firstDay", in.FirstDay)
	to = p.end("to", in.To, "lastDay", in.LastDay)
	if from != nil && to != nil && *from > *to {
		p.fail("to", in.To+in.LastDay, "the period ends before it begins")
	}
	if to != nil && *to == 0 {
		p.fail("to", in.To, "must be later than 0; omit it for a period without an end")
	}
	p.requireClosed(to, p.zone.startsDay)
	return from, to
}

// LastBlockParam ends a file at a block, so that it matches a page that was loaded earlier.
type LastBlockParam struct {
	Height string `query:"height" pattern:"^[0-9]{1,16}$" doc:"Ignore blocks after this height, even if the period ends later. Defaults to the newest indexed block"`
}

// firstPage returns the first page of an export. Call it before parsing the period.
func (in LastBlockParam) firstPage(p *parser) query.Page {
	height := optional(p, "height", in.Height, parseNumber[ledger.Height])
	p.pinned = height != nil
	return query.Page{Limit: query.MaxLimit, Ascending: true, Height: height}
}

// MomentParams select a past height or time.
type MomentParams struct {
	Height string `query:"height" pattern:"^[0-9]{1,16}$" doc:"Return the state after this block. Use only one of 'height', 'time' and 'day'"`
	Time   string `query:"time" maxLength:"40" doc:"Return the state at this time: Unix seconds or an RFC 3339 time. A date without a time is rejected; use 'day' for the end of a day"`
	Day    string `query:"day" maxLength:"10" example:"2026-01-31" doc:"Return the state at the end of this day (UTC)"`
}

func (in MomentParams) moment(p *parser) (m query.Moment) {
	if m.Height = optional(p, "height", in.Height, parseNumber[ledger.Height]); m.Height == nil {
		m.Time = p.end("time", in.Time, "day", in.Day)
	}
	p.requireClosed(m.Time, p.zone.startsDay)
	return m
}

// SpanParams select a period and a number of samples.
type SpanParams struct {
	PeriodParams
	Points int `query:"points" minimum:"1" maximum:"400" default:"100" doc:"The maximum number of samples"`
}

func (in SpanParams) span(p *parser) query.Span {
	from, to := in.times(p)
	return query.NewSpan(from, to, in.Points)
}

func parseNumber[T ~uint32 | ~uint64](value string) (T, error) {
	n, err := strconv.ParseUint(value, 10, 53)
	if err != nil {
		return 0, errors.New("must be an integer from 0 to 2^53 - 1")
	}
	return T(n), nil
}

// ParseConsensus parses a consensus address, which has no checksum: 0x and 40 case-insensitive hex digits.
func ParseConsensus(value string) (ledger.ConsensusAddress, error) {
	raw, err := hex.DecodeString(strings.TrimPrefix(value, "0x"))
	if err != nil || len(value) != 42 || len(raw) != 20 {
		return ledger.ConsensusAddress{}, errors.New("must be a consensus address: 0x and 40 hex digits")
	}
	return ledger.ConsensusAddress(raw), nil
}

// ParseAsset parses an asset's address or its case-insensitive symbol. It returns only one of them.
func ParseAsset(value string) (address crypto.Address, symbol string, err error) {
	if strings.HasPrefix(value, "0x") {
		address, err = crypto.ParseAddress(value)
	} else if symbol = strings.ToUpper(value); !ledger.ValidSymbol(symbol) {
		err = errors.New("must be an address, or a symbol of 1 to 12 letters and digits")
	}
	return address, symbol, err
}
