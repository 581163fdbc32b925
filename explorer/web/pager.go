package web

import (
	"net/http"
	"strings"

	"github.com/tallystick/tallystick/explorer/query"
)

// Cursors lead only forwards, so the link to a page also has a trail: the cursors of the pages before it, separated by dots.
// The first page has no cursor. If the second page's cursor is pinned to a block, Previous shows the first page at that block.
const (
	trailParameter  = "trail"
	beforeParameter = "before" // in a Previous link, the cursor of the page that the reader is leaving
	firstInTrail    = "first"  // stands for the first page, and is not a valid cursor
	maxTrail        = 20       // limits the length of links, and so how far the Previous link leads back
)

// pager holds a list's navigation links. A link is empty if there is no such page.
type pager struct {
	First, Previous, Next string
	Changed               bool       // the reader came back to this page, and it no longer ends where the page after it began
	AsOf                  query.AsOf // the block that this page of the list reflects
}

func pagerOf(r *http.Request, next *string, at query.AsOf) pager {
	p, values := pager{AsOf: at}, r.URL.Query()
	cursor, trail := values.Get("cursor"), []string{firstInTrail}
	if cursor != "" || values.Has(beforeParameter) {
		p.First = pageLink(r, "", nil, "")
	}
	if cursor != "" {
		trail = strings.FieldsFunc(values.Get(trailParameter), func(r rune) bool { return r == '.' })
		if last := len(trail) - 1; last >= 0 {
			p.Previous = pageLink(r, trail[last], trail[:last], cursor)
		}
		trail = append(trail, cursor)
	}
	if next != nil {
		p.Next = pageLink(r, *next, trail, "")
		p.Changed = values.Has(beforeParameter) && values.Get(beforeParameter) != *next
	}
	return p
}

// pageLink returns the link to another page of the requested list.
func pageLink(r *http.Request, cursor string, trail []string, before string) string {
	if cursor == firstInTrail {
		cursor = ""
	}
	values := r.URL.Query()
	for name, value := range map[string]string{
		"cursor": cursor, trailParameter: strings.Join(trail[max(0, len(trail)-maxTrail):], "."), beforeParameter: before,
	} {
		values.Del(name)
		if value != "" {
			values.Set(name, value)
		}
	}
	return strings.TrimSuffix(r.URL.Path+"?"+values.Encode(), "?")
}
