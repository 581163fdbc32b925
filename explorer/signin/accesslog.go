package signin

import (
	"cmp"
	"context"
	"net/http"
	"net/netip"
	"strings"
	"time"

	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/crypto/pasted"
	"github.com/tallystick/tallystick/rpc/accesslog"
	"github.com/tallystick/tallystick/rpc/ratelimit"
)

// recorder adds a site's requests to the access log.
type recorder struct {
	log     *accesslog.Log // nil if there is none
	site    string
	routes  *http.ServeMux        // optional
	proxies func() []netip.Prefix // optional
}

// line is a request's line of the access log. The goroutine that serves the request owns it.
type line struct {
	accesslog.Call
	wanted bool
	hashes []crypto.Hash // those in the path
}

type lineKey struct{}

// lineOf returns the line of a request, or a line that nobody reads.
func lineOf(ctx context.Context) *line {
	if l, ok := ctx.Value(lineKey{}).(*line); ok {
		return l
	}
	return new(line)
}

// Subjects returns what the access log says that a request is about. A handler can add to it until it returns.
func Subjects(ctx context.Context) *accesslog.Subjects { return &lineOf(ctx).About }

// begin starts a request's line, and returns the request with the line in its context.
func (rec recorder) begin(r *http.Request) (*http.Request, *line) {
	if rec.log == nil || isStatic(r.URL.Path) {
		return r, new(line)
	}
	var proxies []netip.Prefix
	if rec.proxies != nil {
		proxies = rec.proxies()
	}
	l := &line{wanted: true, Call: accesslog.Call{Refused: true}} // until the site gets the request
	l.Began, l.Server, l.Client = time.Now(), rec.site, ratelimit.FullAddressOf(r, proxies)
	if l.Method = rec.routeOf(r); l.Method != "" {
		l.noteSubjects(r)
	}
	return r.WithContext(context.WithValue(r.Context(), lineKey{}, l)), l
}

func isStatic(path string) bool { return strings.HasPrefix(path, "/static/") || path == "/favicon.ico" }

// identify records the key of a request. g is nil if the key is unknown, and denied is nil if it was accepted.
func (l *line) identify(g *grant, denied *denial) {
	l.Key, l.Authenticated = nil, denied == nil
	if g != nil {
		l.Key = &g.key
	}
}

// end records a request that was answered through the writer that protect returned.
func (rec recorder) end(w http.ResponseWriter, l *line) {
	if !l.wanted {
		return
	}
	if private, ok := w.(*privateWriter); ok && l.Result == "" {
		l.Result = resultOf(private.status)
		l.Refused = l.Refused || private.status == http.StatusTooManyRequests
		// A hash that identifies nothing could be a private key. A request for a status succeeds for any hash.
		if cmp.Or(private.status, http.StatusOK) == http.StatusOK && !strings.HasSuffix(l.Method, "/status") {
			for _, hash := range l.hashes {
				l.About.AddHash(hash)
			}
		}
	}
	rec.log.Record(&l.Call)
}

// resultOf names an HTTP status, as in "notFound".
func resultOf(status int) string {
	text := strings.ReplaceAll(http.StatusText(status), " ", "")
	switch {
	case status < http.StatusBadRequest:
		return accesslog.OK
	case text == "":
		return "error"
	}
	return strings.ToLower(text[:1]) + text[1:]
}

// routeOf returns the method and the pattern of a request, as in "GET /accounts/{account}", or "" if the site has no such
// route. A path or an unknown method could contain anything.
func (rec recorder) routeOf(r *http.Request) string {
	if r.Method != http.MethodGet && r.Method != http.MethodHead && r.Method != http.MethodPost {
		return ""
	}
	pattern := r.URL.Path
	if pattern != "/sign-in" && pattern != "/sign-out" {
		if rec.routes == nil {
			return ""
		}
		_, pattern = rec.routes.Handler(r)
	}
	// Such a pattern matches unknown paths. If Handler redirects to one, it returns the request's own path.
	if pattern == "" || strings.HasSuffix(pattern, "/") {
		return ""
	}
	return r.Method + " " + strings.TrimSuffix(pattern[strings.Index(pattern, "/"):], "{$}")
}

// accountParameters are the query parameters that can name an account. Only addresses are taken from them, because a
// search could be for anything, and a reference is shorter than an address.
var accountParameters = []string{"account", "payer", "payee", "sender", "owner", "spender", "member", "issuer", "q"}

// noteSubjects notes the addresses and hashes in a request's path, and the accounts in its query.
func (l *line) noteSubjects(r *http.Request) {
	about := &l.About
	for segment := range strings.SplitSeq(r.URL.Path, "/") {
		if text, ok := pasted.Find(segment); ok {
			if hash, err := crypto.ParseHash(text); err == nil {
				l.hashes = append(l.hashes, hash)
			}
			noteAddress(about, text)
		}
	}
	if r.URL.RawQuery == "" {
		return
	}
	query := r.URL.Query()
	for _, name := range accountParameters {
		for _, value := range query[name] {
			if text, ok := pasted.Find(value); ok {
				noteAddress(about, text)
			}
		}
	}
}

// noteAddress ignores the checksum, as some routes do.
func noteAddress(about *accesslog.Subjects, text string) {
	if address, err := crypto.ParseAddress(strings.ToLower(text)); err == nil {
		about.AddAddress(address)
	}
}
