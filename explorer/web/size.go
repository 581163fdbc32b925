package web

import (
	"bytes"
	"context"
	"errors"
	"net/http"
	"slices"
	"strconv"
	"strings"

	"github.com/tallystick/tallystick/client/describe"
	"github.com/tallystick/tallystick/explorer/query"
	"github.com/tallystick/tallystick/ledger"
)

// This file limits the size of pages. Escaping can make a row ten times as long as usual, so row counts that always
// fit would make ordinary pages needlessly short. Instead, a page that is too large is built again with fewer rows.
// Every list must therefore take its length from `fitted`, unless the ledger's limits keep it small.

// maxPageBytes limits a page before compression. It does not apply to exports; see isComplete.
const maxPageBytes = 300_000

// rowDivisors divide the lengths of a page's lists in successive attempts. The last leaves one row of each list.
var rowDivisors = []int{1, 2, 8, sheetRows}

type divisorKey struct{}

// fitted returns the length, in the current attempt, of a list that normally has up to n items.
func fitted(ctx context.Context, n int) int {
	divisor, _ := ctx.Value(divisorKey{}).(int)
	return max(1, n/max(1, divisor))
}

// firstRows selects the start of a list that normally has up to n rows.
func firstRows(ctx context.Context, n int) query.Page { return query.Page{Limit: fitted(ctx, n)} }

// fit calls respond with ever shorter lists, until it reports that it has sent a response.
func fit(r *http.Request, respond func(*http.Request) (sent bool)) {
	for _, divisor := range rowDivisors {
		if respond(r.WithContext(context.WithValue(r.Context(), divisorKey{}, divisor))) {
			return
		}
	}
}

// canShrink reports whether `fit` has another attempt. The last attempt is always sent: only a huge URL, which the
// page repeats in its links and forms, can make it too large.
func canShrink(ctx context.Context) bool {
	divisor, ok := ctx.Value(divisorKey{}).(int)
	return ok && divisor < slices.Max(rowDivisors)
}

var errTooLarge = errors.New("the page is too large")

// pageBuffer collects a page. If it is limited, it stops the rendering at maxPageBytes.
type pageBuffer struct {
	page    bytes.Buffer
	limited bool
}

func (b *pageBuffer) Write(p []byte) (int, error) {
	if b.limited && b.page.Len()+len(p) > maxPageBytes {
		return 0, errTooLarge
	}
	return b.page.Write(p)
}

// A faulty proposer can include invalid transactions, in which one field can fill the whole transaction. No valid
// content reaches these limits.
const (
	maxTextBytes     = 2 * ledger.MaxResolutionBytes
	maxSentenceParts = 8 * ledger.MaxAuthorityKeys
)

const truncationMark = "… (truncated)"

// truncated returns up to `limit` bytes of the text, followed by a mark if there is more.
func truncated(text string, limit int) string {
	if len(text) <= limit {
		return text
	}
	return strings.ToValidUTF8(text[:limit], "") + truncationMark
}

func truncatedSentence(s describe.Sentence) describe.Sentence {
	if len(s) <= maxSentenceParts {
		return s
	}
	return append(s[:maxSentenceParts], describe.Part{Text: truncationMark})
}

// window is a page of a list that is in memory: the items [Start, End) of Count. Its cursor is the value of Start.
type window struct {
	Start, End, Count int
	Pager             pager
}

// Paged reports whether the list has other pages.
func (w window) Paged() bool { return w.End-w.Start < w.Count }

// windowOf returns the requested page of a list of `count` items, which normally has n items per page. The list
// restarts if the cursor is not one of its indexes.
func windowOf(r *http.Request, count, n int) window {
	start, err := strconv.Atoi(r.URL.Query().Get("cursor"))
	if err != nil || start < 0 || start >= count {
		start = 0
	}
	end := min(count, start+fitted(r.Context(), n))
	var next *string
	if end < count {
		next = new(strconv.Itoa(end))
	}
	return window{start, end, count, pagerOf(r, next, query.AsOf{})}
}
