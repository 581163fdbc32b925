package server

import (
	"compress/gzip"
	"io"
	"net/http"
	"net/http/httptest"
	"net/netip"
	"strings"
	"testing"
	"testing/synctest"

	"github.com/tallystick/tallystick/explorer/explorertest"
	"github.com/tallystick/tallystick/explorer/explorertest/indextest"
	"github.com/tallystick/tallystick/explorer/query"
	"github.com/tallystick/tallystick/explorer/web"
)

// reader returns a reader for the index of a short chain.
func reader(t *testing.T) *query.Reader {
	chain := explorertest.New(t, 71)
	chain.Grow(20)
	return indextest.Indexed(t, explorertest.SQLite(t), chain)
}

// ask calls the handler directly. Call it in a synctest bubble, so that a slow machine does not trigger the
// server's timeouts.
func ask(d http.Handler, method, path string, header ...string) *httptest.ResponseRecorder {
	r := httptest.NewRequest(method, path, nil)
	r.RemoteAddr = "192.0.2.1:1234"
	for i := 0; i+1 < len(header); i += 2 {
		r.Header.Set(header[i], header[i+1])
	}
	w := httptest.NewRecorder()
	d.ServeHTTP(w, r)
	return w
}

func TestAllResponsesHaveSecurityHeadersAndOnlyTheAPIAllowsCORS(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const listed = "https://a.example"
		d := New(Options{Queries: reader(t), AllowedOrigins: []string{listed}})
		for origin, s := range map[string]*Server{listed: New(Options{Queries: d.o.Queries}), listed + ".other.example": d, "null": d} {
			for _, method := range []string{http.MethodGet, http.MethodOptions} {
				h := ask(s, method, "/api/v1/blocks", "Origin", origin).Header()
				if h.Get("Access-Control-Allow-Origin") != "" || h.Get("Vary") != "Origin" {
					t.Errorf("%s from the unlisted origin %s: %v", method, origin, h)
				}
			}
		}
		for _, path := range []string{"/", "/blocks/5", "/nothing", "/api/v1/blocks", "/api/v1/nothing", "/static/x"} {
			h := ask(d, http.MethodGet, path, "Origin", listed).Header()
			if h.Get("Content-Security-Policy") != web.Policy || h.Get("X-Content-Type-Options") != "nosniff" || h.Get("Referrer-Policy") == "" {
				t.Errorf("%s: %v", path, h)
			}
			if cors := h.Get("Access-Control-Allow-Origin"); (cors == listed) != strings.HasPrefix(path, "/api/v1") {
				t.Errorf("%s: CORS %q", path, cors)
			}
		}
		for _, forbidden := range []string{"unsafe-inline", "unsafe-eval", "http:", "https:", "*"} {
			if strings.Contains(web.Policy, forbidden) {
				t.Errorf("the policy has %s", forbidden)
			}
		}
		w := ask(d, http.MethodOptions, "/api/v1/blocks", "Origin", "https://a.example", "Access-Control-Request-Method", "GET")
		if w.Code != http.StatusNoContent || !strings.Contains(w.Header().Get("Access-Control-Allow-Methods"), "GET") {
			t.Errorf("preflight: %d %v", w.Code, w.Header())
		}
	})
}

// A conditional request gets 304 Not Modified until the content changes.
func TestMatchingETagReturns304UntilContentChanges(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		chain, db := explorertest.New(t, 72), explorertest.SQLite(t).Open(t)
		chain.Grow(20)
		indextest.Update(t, db, chain)
		d := New(Options{Queries: query.New(db, nil)})
		for _, path := range []string{"/blocks", "/api/v1/blocks", "/api/v1/openapi.json"} {
			tag := ask(d, http.MethodGet, path).Header().Get("ETag")
			w := ask(d, http.MethodGet, path, "If-None-Match", `"other", `+tag)
			if tag == "" || w.Code != http.StatusNotModified || w.Body.Len() != 0 {
				t.Errorf("%s: %q, then %d with %d bytes", path, tag, w.Code, w.Body.Len())
			}
		}
		tag := ask(d, http.MethodGet, "/api/v1/blocks").Header().Get("ETag")
		chain.Grow(1)
		indextest.Update(t, db, chain)
		if w := ask(d, http.MethodGet, "/api/v1/blocks", "If-None-Match", tag); w.Code != http.StatusOK {
			t.Errorf("after another block: %d", w.Code)
		}
		if w := ask(d, http.MethodGet, "/api/v1/nothing"); w.Header().Get("ETag") != "" {
			t.Error("an error has an ETag")
		}
	})
}

func TestPagesAreGzippedOnlyIfTheClientAcceptsGzip(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		d := New(Options{Queries: reader(t)})
		plain := ask(d, http.MethodGet, "/blocks").Body.String()
		w := ask(d, http.MethodGet, "/blocks", "Accept-Encoding", "br;q=1, gzip")
		z, err := gzip.NewReader(w.Body)
		if err != nil || w.Header().Get("Content-Encoding") != "gzip" ||
			!strings.Contains(strings.Join(w.Header().Values("Vary"), ","), "Cookie,Accept-Encoding") {
			t.Fatal(err, w.Header())
		}
		unzipped, err := io.ReadAll(z)
		if err != nil || string(unzipped) != plain {
			t.Error("it is another page", err)
		}
		for _, refuses := range []string{"", "gzip;q=0", "identity", "br"} {
			if w := ask(d, http.MethodGet, "/blocks", "Accept-Encoding", refuses); w.Header().Get("Content-Encoding") != "" {
				t.Errorf("%q got it", refuses)
			}
		}
	})
}

func TestRateLimitIsPerAddressAndSetsRetryAfter(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		d := New(Options{
			Queries:        reader(t),
			Limits:         Limits{Rate: 1, Burst: 5},
			TrustedProxies: func() []netip.Prefix { return []netip.Prefix{netip.MustParsePrefix("192.0.2.1/32")} },
		})
		from := func(address, path string) *httptest.ResponseRecorder {
			return ask(d, http.MethodGet, path, "X-Forwarded-For", address)
		}
		for range 5 {
			if w := from("198.51.100.1", "/api/v1/status"); w.Code != http.StatusOK {
				t.Fatal(w.Code)
			}
		}
		for path, kind := range map[string]string{"/api/v1/status": "application/problem+json", "/": "text/plain; charset=utf-8"} {
			w := from("198.51.100.1", path)
			if w.Code != http.StatusTooManyRequests || w.Header().Get("Retry-After") == "" || w.Header().Get("Content-Type") != kind {
				t.Errorf("%s: %d %v", path, w.Code, w.Header())
			}
		}
		if w := from("198.51.100.2", "/api/v1/status"); w.Code != http.StatusOK {
			t.Errorf("another address: %d", w.Code)
		}
	})
}

func TestStoppingTheServerEndsOpenStreams(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		network, stop := opened(t, New(Options{Queries: reader(t)}))
		response, err := network.Client("192.0.2.1").Get("http://explorer.test/api/v1/events")
		if err != nil {
			t.Fatal(err)
		}
		defer response.Body.Close()
		if response.StatusCode != http.StatusOK {
			t.Error(response.StatusCode)
		}
		stop()
		if _, err := io.Copy(io.Discard, response.Body); err != nil {
			t.Error("the stream ended with ", err)
		}
	})
}
