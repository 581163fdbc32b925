package api

import (
	"cmp"
	"context"
	"fmt"

	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/explorer/query"
	"github.com/tallystick/tallystick/ledger"
)

// A parser converts the parameters of one request. It keeps the first error, so a handler checks for errors once.
type parser struct {
	ctx    context.Context
	q      *query.Reader
	zone   Zone // of dates
	pinned bool // the request names its last block, so later blocks cannot change the result
	err    error
}

func (s *server) parser(ctx context.Context) *parser {
	return &parser{ctx: ctx, q: s.q}
}

// pathParam is implemented by a path parameter that several operations embed in their input.
// register calls resolve before the handler, so that handlers receive the parsed value.
type pathParam interface{ resolve(*parser) }

func (p *parser) fail(name string, value any, reason string) {
	p.err = cmp.Or(p.err, invalidParam(name, value, reason))
}

// The `required` function converts a parameter with `parse`, whose error is the reason for the client.
func required[T any](p *parser, name, value string, parse func(string) (T, error)) T {
	v, err := parse(value)
	if err != nil {
		p.fail(name, value, err.Error())
	}
	return v
}

// The `optional` function is like `required`, but returns nil for an empty value.
func optional[T any](p *parser, name, value string, parse func(string) (T, error)) *T {
	if value == "" {
		return nil
	}
	return new(required(p, name, value, parse))
}

// parser.address parses an optional address.
func (p *parser) address(name, value string) *crypto.Address {
	return optional(p, name, value, crypto.ParseAddress)
}

// parser.asset resolves an asset's address or symbol.
func (p *parser) asset(value string) crypto.Address {
	address, symbol, err := ParseAsset(value)
	if err != nil {
		p.fail("asset", value, err.Error())
	}
	if symbol != "" && p.err == nil {
		var asset *query.Asset
		if asset, p.err = p.q.AssetBySymbol(p.ctx, symbol); p.err == nil {
			address = asset.Asset
		}
	}
	return address
}

func (p *parser) optionalAsset(value string) *crypto.Address {
	if value == "" {
		return nil
	}
	return new(p.asset(value))
}

// useZone makes the parser read dates, and times without an offset, in the requested time zone.
func (p *parser) useZone(in ZoneParam) {
	p.zone = required(p, "timeZone", in.TimeZone, ParseZone)
}

// timeOrDay parses a time parameter or its alternative day parameter, and returns the first and last second
// that the value covers. Both are nil if neither parameter is set.
func (p *parser) timeOrDay(name, value, dayName, day string) (first, last *ledger.UnixTime) {
	if day == "" {
		t := optional(p, name, value, p.zone.ParseTime)
		return t, t
	}
	start, end, ok := p.zone.ParseDay(day)
	if value != "" {
		p.fail(dayName, day, "cannot be combined with "+name)
	} else if !ok {
		p.fail(dayName, day, "must be a date such as 2026-01-31")
	}
	return &start, new(end - 1)
}

// parser.end is timeOrDay for the end of a period, or for a moment. It rejects a date in the time parameter, because
// some callers mean the start of that day and others its end. A wrong guess would omit the day, or book it twice.
func (p *parser) end(name, value, dayName, day string) *ledger.UnixTime {
	_, last := p.timeOrDay(name, value, dayName, day)
	if _, isDate := ParseDay(value); isDate {
		p.fail(name, value, fmt.Sprintf("is a date without a time; use %s=%s to include that day, or %s=%sT00:00 for its start",
			dayName, value, name, value))
	}
	return last
}

// requireClosed fails if t is a cut-off time that has passed, but a block can still be added before it. Books are
// closed with such requests, often just after midnight, so a provisional result would lose the last payments. t can
// also be the second before the cut-off time, or nil.
func (p *parser) requireClosed(t *ledger.UnixTime, isCutOff func(seconds uint64) bool) {
	if t == nil || p.pinned {
		return
	}
	for _, end := range []ledger.UnixTime{*t, *t + 1} {
		if p.err == nil && isCutOff(uint64(end)) {
			p.err = p.q.RequireFinalBefore(p.ctx, end)
		}
	}
}

// The `list` function responds with a page of a list, unless p has found an invalid parameter.
func list[F, T any](p *parser, read func(context.Context, F, query.Page) (*T, error), filter F, page query.Page) (*response[T], error) {
	if p.err != nil {
		return nil, p.err
	}
	return current(read(p.ctx, filter, page))
}

// The `get` function responds with one object, unless p has found an invalid parameter.
func get[K, T any](p *parser, read func(context.Context, K) (*T, error), key K, cacheControl string) (*response[T], error) {
	if p.err != nil {
		return nil, p.err
	}
	v, err := read(p.ctx, key)
	if err != nil {
		return nil, err
	}
	return &response[T]{CacheControl: cacheControl, Body: *v}, nil
}
