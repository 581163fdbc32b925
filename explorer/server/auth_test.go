package server

import (
	"bytes"
	"cmp"
	"net/http"
	"net/http/httptest"
	"net/netip"
	"net/url"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/tallystick/tallystick/explorer/api"
	"github.com/tallystick/tallystick/explorer/explorertest"
	"github.com/tallystick/tallystick/explorer/explorertest/indextest"
	"github.com/tallystick/tallystick/explorer/limit"
	"github.com/tallystick/tallystick/explorer/web"
	"github.com/tallystick/tallystick/ledger/ledgertest"
	"github.com/tallystick/tallystick/rpc/apikey"
)

const statusPath = api.Prefix + "/status"

// secretOf returns the secret of the test key with the given name.
func secretOf(name string) string { return apikey.Prefix + apikey.HashOf(name).String()[:43] }

func bearer(name string) []string { return []string{"Authorization", "Bearer " + secretOf(name)} }

// testKey returns a read-only API key. If accounts are given, the key is restricted to them.
func testKey(name string, accounts ...string) apikey.Key {
	k := apikey.Key{Name: name, Scopes: apikey.Read, Hash: apikey.HashOf(secretOf(name))}
	for _, account := range accounts {
		k.Binding = apikey.Bind(append(slices.Clone(k.Binding.Accounts()), ledgertest.Address(account))...)
	}
	return k
}

// protected is a test server that requires API keys.
type protected struct {
	*Server
	t   *testing.T
	log *bytes.Buffer
}

// newProtected returns a server that accepts the given API keys. If o.Queries is nil, it serves a chain that has only a
// genesis block.
func newProtected(t *testing.T, o Options, keys ...apikey.Key) protected {
	if o.Queries == nil {
		o.Queries = indextest.Indexed(t, explorertest.SQLite(t), explorertest.New(t, 1))
	}
	return withKeys(t, New, o, keys)
}

// newGate returns a minimal server for authentication tests. It checks API keys, but has no REST API and serves empty
// pages.
func newGate(t *testing.T, o Options, keys ...apikey.Key) protected {
	return withKeys(t, gate, o, keys)
}

func gate(o Options) *Server {
	o.TrustedProxies = func() []netip.Prefix { return nil }
	s := &Server{o: o, pages: http.HandlerFunc(func(http.ResponseWriter, *http.Request) {}), requests: limit.New(1, 1)}
	s.requestShares = limit.NewShares(1)
	s.enableKeys()
	return s
}

func withKeys(t *testing.T, build func(Options) *Server, o Options, keys []apikey.Key) protected {
	log := new(bytes.Buffer)
	o.KeysFile = filepath.Join(t.TempDir(), "keys.toml")
	o.Log = textLog(log)
	o.Limits.Rate = cmp.Or(o.Limits.Rate, -1)
	writeKeys(t, o.KeysFile, keys...)
	return protected{build(o), t, log}
}

func writeKeys(t *testing.T, path string, keys ...apikey.Key) {
	t.Helper()
	var text strings.Builder
	for _, k := range keys {
		text.WriteString(k.Entry())
	}
	if err := os.WriteFile(path, []byte(text.String()), 0o600); err != nil {
		t.Fatal(err)
	}
}

func (p protected) post(path string, form url.Values, header ...string) *httptest.ResponseRecorder {
	r, w := httptest.NewRequest(http.MethodPost, path, strings.NewReader(form.Encode())), httptest.NewRecorder()
	r.Header.Set("Content-Type", "application/x-www-form-urlencoded")
	for i := 0; i+1 < len(header); i += 2 {
		r.Header.Set(header[i], header[i+1])
	}
	p.ServeHTTP(w, r)
	return w
}

// signInAs signs in with the named key, and returns the header that carries the session.
func (p protected) signInAs(name string, header ...string) []string {
	p.t.Helper()
	w := p.post("/sign-in", url.Values{"key": {secretOf(name)}}, header...)
	cookies := w.Result().Cookies()
	if w.Code != http.StatusSeeOther || len(cookies) != 1 {
		p.t.Fatalf("sign-in as %s: status %d, cookies %v", name, w.Code, cookies)
	}
	return []string{"Cookie", cookies[0].Name + "=" + cookies[0].Value}
}

// expect checks the status of a GET request.
func (p protected) expect(status int, path string, header ...string) *httptest.ResponseRecorder {
	p.t.Helper()
	w := ask(p, http.MethodGet, path, header...)
	if w.Code != status {
		p.t.Errorf("GET %s with %q: status %d, want %d", path, header, w.Code, status)
	}
	return w
}

// everyPath returns a path for each page and API route.
func everyPath(s *Server) (paths []string) {
	for _, table := range []map[string]apikey.Policy{web.Policies(), s.api.Policies()} {
		for pattern := range table {
			path := pattern[strings.Index(pattern, "/"):]
			paths = append(paths, strings.NewReplacer("{$}", "", "{account}", alice, "{", "", "}", "").Replace(path))
		}
	}
	return paths
}

// The test removes the handlers of the pages and the API, so a request that reached them would crash.
func TestOnlyPublicPathsAreServedWithoutAValidAPIKey(t *testing.T) {
	p := newProtected(t, Options{}, testKey("staff"))
	paths := append(everyPath(p.Server), "/static/a/b", "/static/../blocks", "/sign-in/", "/sign-in/../blocks", "//blocks")
	p.pages, p.api = nil, nil
	for _, path := range paths {
		for _, method := range []string{http.MethodGet, http.MethodHead, http.MethodPost, http.MethodDelete} {
			for _, header := range [][]string{nil, bearer("unknown"), {"Cookie", "explorer_session=" + secretOf("staff")}} {
				w := ask(p, method, path, header...)
				denied := w.Code == http.StatusUnauthorized && w.Header().Get("WWW-Authenticate") == "Bearer"
				if denied == web.IsPublic(path) || w.Code >= http.StatusInternalServerError {
					t.Errorf("%s %s with %q: status %d", method, path, header, w.Code)
				}
			}
		}
	}
	for _, link := range linksOf(t, p.expect(http.StatusOK, "/sign-in")) {
		p.expect(http.StatusOK, link)
	}
}

func TestBearerTokensAreValidatedAndOverrideSessionCookies(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		submitter, expired := testKey("submitter"), testKey("expired")
		submitter.Scopes, expired.Expires = apikey.Submit|apikey.Admin, time.Now()
		p := newProtected(t, Options{}, testKey("staff"), testKey("alice", "alice"), submitter, expired)
		for _, path := range []string{"/blocks", api.Prefix + "/blocks"} {
			p.expect(http.StatusOK, path, bearer("staff")...)
			p.expect(http.StatusOK, path, "Authorization", "bearer  "+secretOf("staff"))
			p.expect(http.StatusForbidden, path, bearer("alice")...) // a customer's key may not list blocks
			p.expect(http.StatusForbidden, path, bearer("submitter")...)
			p.expect(http.StatusUnauthorized, path, bearer("expired")...)
		}
		staff := p.signInAs("staff")
		p.expect(http.StatusForbidden, "/blocks", append(bearer("alice"), staff...)...)
		p.expect(http.StatusUnauthorized, "/blocks", append(bearer("unknown"), staff...)...)
		p.expect(http.StatusOK, "/blocks", append(staff, "Authorization", "Basic dXNlcjpwYXNz")...)
	})
}

func TestResponsesAreNotCacheableIfAPIKeysAreRequired(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p := newProtected(t, Options{Queries: reader(t)}, testKey("staff"))
		check := func(path string, header http.Header) {
			if got := header.Values("Cache-Control"); !slices.Equal(got, []string{"private, no-store"}) {
				t.Errorf("%s: Cache-Control %q", path, got)
			}
		}
		statement := "/accounts/" + alice + "/statement"
		for _, path := range append(everyPath(p.Server), api.Prefix+"/blocks/1", statement+"?asset=GOLD", api.Prefix+statement+".csv?asset=GOLD") {
			check(path, ask(p, http.MethodGet, path).Result().Header)
			if path != eventsPath {
				check(path, ask(p, http.MethodGet, path, bearer("staff")...).Result().Header)
			}
		}
		network, _ := opened(t, p.Server)
		check(eventsPath, open(t, network, eventsPath, bearer("staff")).Header)
	})
}

func TestCORSAllowsTokensButNotCookies(t *testing.T) {
	p := newGate(t, Options{AllowedOrigins: []string{"*"}}, testKey("staff"))
	preflight := ask(p, http.MethodOptions, statusPath, "Origin", "https://a.example")
	if preflight.Code != http.StatusNoContent || !strings.Contains(preflight.Header().Get("Access-Control-Allow-Headers"), "Authorization") {
		t.Errorf("preflight: status %d, %v", preflight.Code, preflight.Header())
	}
	answer := p.expect(http.StatusUnauthorized, statusPath, "Origin", "https://a.example")
	for _, h := range []http.Header{preflight.Header(), answer.Header()} {
		if h.Get("Access-Control-Allow-Origin") != "https://a.example" || h.Get("Access-Control-Allow-Credentials") != "" {
			t.Errorf("the headers allow credentials: %v", h)
		}
	}
	if answer.Header().Get("Cross-Origin-Resource-Policy") != "same-origin" {
		t.Error("other hosts can embed the answer")
	}
}

func TestAPIKeyInAURLIsNeverEchoedOrLogged(t *testing.T) {
	p, secret := newGate(t, Options{}, testKey("staff")), secretOf("staff")
	random := strings.TrimPrefix(secret, apikey.Prefix)[:40]
	for path, status := range map[string]int{
		"/search?q=" + secret:             http.StatusSeeOther,
		"/search?q=%zz+tally%5F" + random: http.StatusSeeOther,
		"/key/" + secret:                  http.StatusSeeOther,
		"/static//" + secret:              http.StatusSeeOther,
		"/sign-in?key=" + secret:          http.StatusSeeOther,
		"/api/v1/accounts/" + secret:      http.StatusBadRequest,
		statusPath + "?key=" + secret:     http.StatusBadRequest,
	} {
		for _, header := range [][]string{nil, bearer("staff")} {
			w := p.expect(status, path, header...)
			if strings.Contains(w.Body.String()+w.Header().Get("Location")+p.log.String(), random) || len(w.Result().Cookies()) > 0 {
				t.Errorf("%s: the answer or the log repeats the key, or the key started a session", path)
			}
		}
	}
}

func TestPerKeyRateLimitOverridesThePerIPLimit(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		own, admin := testKey("own"), testKey("admin")
		own.Rate = 1
		own.Burst = 4
		admin.Scopes = apikey.All
		p := newProtected(t, Options{Limits: Limits{Rate: 1, Burst: 2}}, testKey("staff"), own, admin)
		p.expect(http.StatusUnauthorized, statusPath, bearer("unknown")...)
		p.expect(http.StatusOK, statusPath, bearer("staff")...)
		p.expect(http.StatusTooManyRequests, statusPath, bearer("staff")...)
		p.expect(http.StatusTooManyRequests, "/sign-in")
		for range own.Burst {
			p.expect(http.StatusOK, statusPath, bearer("own")...)
			p.expect(http.StatusOK, statusPath, bearer("admin")...)
		}
		p.expect(http.StatusTooManyRequests, statusPath, bearer("own")...)
	})
}

func TestAccountPageHidesAddressBookNamesFromCustomers(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		o := withBook(t)
		writeBook(t, o.AddressBook, alice+",Zebra,\n")
		p := newProtected(t, o, testKey("staff"), testKey("alice", "alice"))
		for _, tc := range []struct {
			viewers   []netip.Prefix
			staffSees bool
		}{{o.AddressBookViewers, true}, {nil, true}, {[]netip.Prefix{netip.MustParsePrefix("10.0.0.0/8")}, false}} {
			p.o.AddressBookViewers = tc.viewers
			for name, want := range map[string]bool{"staff": tc.staffSees, "alice": false} {
				if page := p.expect(http.StatusOK, "/accounts/"+alice, bearer(name)...); strings.Contains(page.Body.String(), "Zebra") != want {
					t.Errorf("viewers %v, key %s: want name shown = %t", tc.viewers, name, want)
				}
			}
		}
		p.o.AddressBookViewers, p.gate = nil, nil
		if strings.Contains(ask(p, http.MethodGet, "/accounts/"+alice).Body.String(), "Zebra") {
			t.Error("a server without keys or viewers shows the name")
		}
	})
}
