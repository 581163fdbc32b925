package web

import (
	"context"
	"errors"
	"net/http"
	"net/url"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/crypto/pasted"
	"github.com/tallystick/tallystick/explorer/api"
	"github.com/tallystick/tallystick/explorer/query"
	"github.com/tallystick/tallystick/explorer/urlquery"
	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/rpc/wire"
)

// The `rows` constant is the number of items per page of a list.
const rows = 25

// invalidParam returns the 400 error for a path or query parameter.
func invalidParam(part, reason string) error {
	return &clientError{http.StatusBadRequest, "Invalid “" + part + "”: " + reason + "."}
}

// The parameters type parses a page's query string.
type parameters struct {
	ctx    context.Context
	values url.Values
	err    error // the first error
}

// trackingParameter matches the parameters that mail programs and social networks add to links.
var trackingParameter = regexp.MustCompile(`^(utm_|mc_|_hs|_g[al]$|mkt_tok$)|clid$`)

// parametersOf parses the query of a page that has the named parameters. It rejects others, because the page would
// seem to apply a filter that it ignores. A page that nobody would try to filter passes no names, and accepts all.
func parametersOf(r *http.Request, names ...string) *parameters {
	values, err := urlquery.Parse(r.URL.RawQuery, func(name string) urlquery.Rule {
		switch {
		case trackingParameter.MatchString(name):
			return urlquery.List
		case len(names) == 0 || slices.Contains(names, name):
			return urlquery.MayBeEmpty // a form submits its empty fields
		case (name == trailParameter || name == beforeParameter) && slices.Contains(names, "cursor"):
			return urlquery.Single
		}
		return urlquery.Unknown
	})
	p := &parameters{ctx: r.Context(), values: values}
	switch {
	case err == nil:
	case err.Name == "":
		p.err = &clientError{http.StatusBadRequest, "This link is malformed: the part after the question mark " + err.Reason + "."}
	default:
		p.fail(err.Name, err.Reason)
	}
	return p
}

func (p *parameters) fail(part, reason string) {
	if p.err == nil {
		p.err = invalidParam(part, reason)
	}
}

// parameters.text returns a parameter of at most `limit` bytes.
func (p *parameters) text(name string, limit int) string {
	v := strings.TrimSpace(p.values.Get(name))
	if len(v) > limit {
		p.fail(name, "must be at most "+strconv.Itoa(limit)+" bytes")
		return ""
	}
	if strings.ContainsRune(v, 0) {
		p.fail(name, "must be valid UTF-8 text")
		return ""
	}
	return v
}

// parameters.choice returns a parameter that must be empty or equal one of the given words.
func (p *parameters) choice(name string, words ...string) string {
	v := p.text(name, 64)
	if v != "" && !slices.Contains(words, v) {
		p.fail(name, "must be one of "+strings.Join(words, ", "))
		return ""
	}
	return v
}

// The `optional` function converts a parameter of at most `limit` bytes with `parse`, whose error is the reason for
// the user. It returns nil if the parameter is empty.
func optional[T any](p *parameters, name string, limit int, parse func(string) (T, error)) *T {
	text := p.text(name, limit)
	if text == "" {
		return nil
	}
	v, err := parse(text)
	if err != nil {
		p.fail(name, err.Error())
	}
	return &v
}

func (p *parameters) time(name string) *ledger.UnixTime {
	return optional(p, name, 40, api.ParseTime)
}

// parameters.until parses an inclusive end time. A date means the last second of that day.
func (p *parameters) until(name string) *ledger.UnixTime {
	if day, ok := api.ParseDay(p.text(name, 40)); ok {
		return new(day + api.Day - 1)
	}
	return p.time(name)
}

// parameters.period parses `from` and `to` as the inclusive bounds of a period in UTC.
func (p *parameters) period() (first, last *ledger.UnixTime) {
	first, last = p.time("from"), p.until("to")
	p.checkOrder(first, last)
	return first, last
}

func (p *parameters) checkOrder(first, last *ledger.UnixTime) {
	if first != nil && last != nil && *first > *last {
		p.fail("to", "the period ends before it begins")
	}
}

// reference parses a payment reference. Before normalization, the text may exceed the ledger's length limit.
func (p *parameters) reference(name string) string {
	v := p.text(name, 4*ledger.MaxReferenceBytes)
	if v != "" && !wire.PossibleReference(v) {
		p.fail(name, "must be at most "+strconv.Itoa(ledger.MaxReferenceBytes)+" bytes")
	}
	return v
}

// maxAccountBytes limits a parameter that names an account. It allows a pasted link.
const maxAccountBytes = 256

func (p *parameters) address(name string) *crypto.Address {
	return optional(p, name, maxAccountBytes, pasted.Address)
}

// page returns the requested page of a list.
func (p *parameters) page() query.Page {
	page := query.Page{Limit: fitted(p.ctx, rows), Cursor: p.text("cursor", 1024)}
	if page.Cursor == "" {
		page.Height = query.PinnedHeight(p.values.Get(beforeParameter))
	}
	return page
}

func parseNumber[T ~uint64](text string) (T, error) {
	n, err := strconv.ParseUint(text, 10, 53)
	if err != nil {
		return 0, errors.New("must be a whole number")
	}
	return T(n), nil
}

// lookUp converts a part of the path with `parse`, and reads the object that it names.
func lookUp[K, T any](r *http.Request, part string, parse func(string) (K, error), read func(context.Context, K) (*T, error)) (*T, error) {
	key, err := parse(r.PathValue(part))
	if err != nil {
		return nil, invalidParam(part, err.Error())
	}
	return read(r.Context(), key)
}

func addressIn(r *http.Request, part string) (crypto.Address, error) {
	a, err := crypto.ParseAddress(r.PathValue(part))
	if err != nil {
		return a, invalidParam(part, err.Error())
	}
	return a, nil
}

// listData is a page of a list.
type listData[T any] struct {
	Items  []T
	Pager  pager
	params *parameters
}

// Param returns a filter's current value, to prefill the form.
func (d *listData[T]) Param(name string) string { return d.params.text(name, 42) }

// Address returns the current value of an address filter, which the user may have pasted as a link.
func (d *listData[T]) Address(name string) string { return api.OrEmpty(d.params.address(name)) }

// The `list` function reads the requested page of a list, and returns the view v filled with that page. The
// caller must first parse the list's filters from p.
func list[T, F any](r *http.Request, p *parameters, v view, read func(context.Context, F, query.Page) (*query.List[T], error), filter F) (*view, error) {
	page := p.page()
	if p.err != nil {
		return nil, p.err
	}
	l, err := read(r.Context(), filter, page)
	if err != nil {
		return nil, err
	}
	v.Data = &listData[T]{l.Items, pagerOf(r, l.Next, l.AsOf), p}
	return &v, nil
}
