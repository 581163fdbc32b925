package web

import (
	"cmp"
	"net/http"
	"strings"

	"github.com/tallystick/tallystick/explorer/query"
)

// Cursors lead only forwards, so the link to a page also has a trail: the cursors of the pages before it, separated by dots.
const (
	trailParameter = "trail"
	firstInTrail   = "first" // stands for the first page, which has no cursor
	maxTrail       = 20      // limits the length of links, and so how far the Previous link leads back
)

// pager holds a list's navigation links. A link is empty if there is no such page.
type pager struct {
	First, Previous, Next string
	AsOf                  query.AsOf // the block that this page of the list reflects
}

func pagerOf(r *http.Request, next *string, at query.AsOf) pager {
	p, cursor := pager{AsOf: at}, r.URL.Query().Get("cursor")
	var trail []string
	if cursor != "" {
		p.First = pageLink(r, firstInTrail, nil)
		trail = strings.FieldsFunc(r.URL.Query().Get(trailParameter), func(r rune) bool { return r == '.' })
	}
	if last := len(trail) - 1; last >= 0 {
		p.Previous = pageLink(r, trail[last], trail[:last])
	}
	if next != nil {
		p.Next = pageLink(r, *next, append(trail, cmp.Or(cursor, firstInTrail)))
	}
	return p
}

// pageLink returns the link to another page of the requested list.
func pageLink(r *http.Request, cursor string, trail []string) string {
	values := r.URL.Query()
	values.Del("cursor")
	values.Del(trailParameter)
	if cursor != firstInTrail {
		values.Set("cursor", cursor)
	}
	if len(trail) > 0 {
		values.Set(trailParameter, strings.Join(trail[max(0, len(trail)-maxTrail):], "."))
	}
	return strings.TrimSuffix(r.URL.Path+"?"+values.Encode(), "?")
}
