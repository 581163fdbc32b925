package api

import (
	"net/http"
	"strconv"

	"github.com/danielgtaylor/huma/v2"

	"github.com/tallystick/tallystick/explorer/query"
)

// HeightHeader is the response header that states the last block a response reflects.
const HeightHeader = "Tally-Height"

// RetryNotIndexed is the Retry-After value, in seconds, for a *query.NotIndexedError.
const RetryNotIndexed = "5"

// stamp writes the last indexed height to the response header, and to the body if the body embeds query.Stamp.
// If the body already has a height, stamp uses that height for the header too.
func (a *response[T]) stamp(at query.AsOf) {
	if body, ok := any(&a.Body).(interface{ Stamped() *query.AsOf }); ok {
		if *body.Stamped() == (query.AsOf{}) {
			*body.Stamped() = at
		}
		at = *body.Stamped()
	}
	a.Height = at.Height
}

// notFound returns a 404. It never claims that the object does not exist, because the index may be lagging.
func notFound(tip query.AsOf, successor bool) error {
	detail := "not found in the index: " + tip.Coverage() + ". It may be pending or in a later block; this does not prove that a payment failed"
	if successor {
		detail += ". This network continues a predecessor, and payments made on the predecessor are not listed here"
	}
	return huma.ErrorWithHeaders(huma.Error404NotFound(detail), problemHeaders(tip))
}

func notIndexed(err *query.NotIndexedError) error {
	headers := problemHeaders(err.Tip)
	headers.Set("Retry-After", RetryNotIndexed)
	return huma.ErrorWithHeaders(huma.Error503ServiceUnavailable(err.Error()+". Retry later; "+Prefix+"/status shows the progress"), headers)
}

func problemHeaders(tip query.AsOf) http.Header {
	return http.Header{HeightHeader: {strconv.FormatUint(tip.Height, 10)}, "Cache-Control": {"no-store"}}
}
