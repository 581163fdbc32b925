package respond

import (
	"net/http"
	"strconv"
	"time"

	"github.com/tallystick/tallystick/explorer/api"
	"github.com/tallystick/tallystick/rpc/ratelimit"
)

// OverLimit charges a request to a rate limit. If the limit is exceeded, OverLimit responds and returns true.
func OverLimit(w http.ResponseWriter, isAPI bool, choice ratelimit.Choice) bool {
	if !choice.Limited() {
		return false
	}
	source := "from this address"
	if choice.OfKey() {
		source = "with this key"
	}
	wait := ratelimit.Take(choice.Limiter(), time.Now())
	if wait > 0 {
		TooMany(w, isAPI, wait, "too many requests "+source+"; try again shortly")
	}
	return wait > 0
}

// TooMany responds with 429 and Retry-After.
func TooMany(w http.ResponseWriter, isAPI bool, wait time.Duration, message string) {
	w.Header().Set("Retry-After", strconv.Itoa(int((wait+time.Second-1)/time.Second)))
	if isAPI {
		api.Problem(w, http.StatusTooManyRequests, message)
		return
	}
	w.Header().Set("Cache-Control", "no-store")
	http.Error(w, message, http.StatusTooManyRequests)
}
