package web

import (
	"context"
	"net/http"
	"net/url"
	"slices"
	"strconv"
	"strings"

	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/crypto/pasted"
	"github.com/tallystick/tallystick/explorer/api"
	"github.com/tallystick/tallystick/explorer/query"
	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/rpc/wire"
)

// rows is how many lines a list has on a page.
const rows = 25

// refuse is a refusal of a part of what was asked. Readers know no address but an account's.
func refuse(part, reason string) error {
	return &refusal{http.StatusBadRequest, "“" + part + "” cannot be right: " + reason + "."}
}

// parameters reads the query of a page, in which every parameter may stand once.
type parameters struct {
	values url.Values
	err    error // the first that was wrong
}

func parametersOf(r *http.Request) *parameters {
	values, err := url.ParseQuery(r.URL.RawQuery)
	if err != nil {
		err = &refusal{http.StatusBadRequest, "This link is damaged: what stands behind its question mark cannot be read."}
	}
	return &parameters{values, err}
}

func (p *parameters) fail(part, reason string) {
	if p.err == nil {
		p.err = refuse(part, reason)
	}
}

// text is a parameter of at most so many bytes.
func (p *parameters) text(name string, most int) string {
	v := strings.TrimSpace(p.values.Get(name))
	if len(v) > most {
		p.fail(name, "it is longer than "+strconv.Itoa(most)+" bytes")
		return ""
	}
	if strings.ContainsRune(v, 0) || strings.ToValidUTF8(v, "") != v {
		p.fail(name, "it has bytes that are no text")
		return ""
	}
	return v
}

// choice is a parameter that is one of some words, or empty.
func (p *parameters) choice(name string, words ...string) string {
	v := p.text(name, 64)
	if v != "" && !slices.Contains(words, v) {
		p.fail(name, "it is none of "+strings.Join(words, ", "))
		return ""
	}
	return v
}

func (p *parameters) time(name string) *ledger.UnixTime {
	v := p.text(name, 40)
	if v == "" {
		return nil
	}
	t, ok := api.ParseTime(v)
	if !ok {
		p.fail(name, "it is no time such as 2026-01-31 or 2026-01-31T12:00")
	}
	return t
}

// until is the last second of a period or of a day: a date means the whole day, and a
// time itself alone.
func (p *parameters) until(name string) *ledger.UnixTime {
	if day, ok := api.ParseDay(p.text(name, 40)); ok {
		last := day + api.Day - 1
		return &last
	}
	return p.time(name)
}

// period is what the parameters from and to choose.
func (p *parameters) period() (from, to *ledger.UnixTime) {
	from, to = p.time("from"), p.until("to")
	if p.err == nil && from != nil && to != nil && *from > *to {
		p.fail("to", "the period ends before it begins")
	}
	return from, to
}

// reference is one by its letters, a form of which may be longer than a reference can be.
func (p *parameters) reference(name string) string {
	v := p.text(name, 4*ledger.MaxReferenceBytes)
	if v != "" && !wire.PossibleReference(v) {
		p.fail(name, "it is longer than "+strconv.Itoa(ledger.MaxReferenceBytes)+" bytes")
	}
	return v
}

func (p *parameters) address(name string) *crypto.Address {
	v := p.text(name, 256) // a link, at most
	if v == "" {
		return nil
	}
	a, err := pasted.Address(v)
	if err != nil {
		p.fail(name, err.Error())
		return nil
	}
	return &a
}

func (p *parameters) consensus(name string) *ledger.ConsensusAddress {
	v := p.text(name, 42)
	if v == "" {
		return nil
	}
	a, ok := api.ParseConsensus(v)
	if !ok {
		p.fail(name, "it is no consensus address: 0x and 40 hex digits")
	}
	return &a
}

// page is which part of a list is asked for.
func (p *parameters) page() query.Page {
	return query.Page{Limit: rows, Cursor: p.text("cursor", 1024)}
}

// number reads a whole number out of the path.
func number(part, text string) (uint64, error) {
	n, err := strconv.ParseUint(text, 10, 64)
	if err != nil || n > ledger.MaxJSONInteger {
		return 0, refuse(part, "it is not a whole number")
	}
	return n, nil
}

func addressIn(r *http.Request, part string) (crypto.Address, error) {
	a, err := crypto.ParseAddress(r.PathValue(part))
	if err != nil {
		return a, refuse(part, err.Error())
	}
	return a, nil
}

func hashIn(r *http.Request, part string) (crypto.Hash, error) {
	h, err := crypto.ParseHash(r.PathValue(part))
	if err != nil {
		return h, refuse(part, err.Error())
	}
	return h, nil
}

// pager is how to go through a list: where its first part and its next are, or empty for
// the one that is shown and at the end.
type pager struct {
	First, Next string
	AsOf        query.AsOf // the block that this page of the list reflects
}

func pagerOf(r *http.Request, next *string, at query.AsOf) (p pager) {
	p.AsOf = at
	values := r.URL.Query()
	if next != nil {
		values.Set("cursor", *next)
		p.Next = r.URL.Path + "?" + values.Encode()
	}
	if r.URL.Query().Get("cursor") != "" {
		values.Del("cursor")
		p.First = strings.TrimSuffix(r.URL.Path+"?"+values.Encode(), "?")
	}
	return p
}

// listData is a page of a list.
type listData[T any] struct {
	Items []T
	Pager pager
	asked *parameters
}

// Asked is a parameter that has chosen the list, for the form that chooses again.
func (d *listData[T]) Asked(name string) string { return d.asked.text(name, 42) }

// list is a page of a list, chosen by parameters that have been read. In v stands how it is shown.
func list[T any](r *http.Request, p *parameters, v view, read func(context.Context, query.Page) (*query.List[T], error)) (*view, error) {
	page := p.page()
	if p.err != nil {
		return nil, p.err
	}
	l, err := read(r.Context(), page)
	if err != nil {
		return nil, err
	}
	v.Data = &listData[T]{l.Items, pagerOf(r, l.Next, l.AsOf), p}
	return &v, nil
}
