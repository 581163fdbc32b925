package server

import (
	"net/http"
	"net/http/httptest"
	"net/url"
	"regexp"
	"slices"
	"strings"
	"testing"
	"testing/synctest"

	"golang.org/x/net/html"

	"github.com/tallystick/tallystick/explorer/explorertest"
	"github.com/tallystick/tallystick/explorer/explorertest/indextest"
)

// variable matches the parts that differ between two URLs of the same kind of page.
var variable = regexp.MustCompile(`0x[0-9a-fA-F]+|[A-Z0-9]+|=[^&]*`)

// crawl follows links from the given paths, and returns the responses for a few pages of every kind.
func crawl(t *testing.T, s http.Handler, queue ...string) map[string]*httptest.ResponseRecorder {
	const perKind = 2
	responses, kinds := map[string]*httptest.ResponseRecorder{}, map[string]int{}
	for ; len(queue) > 0; queue = queue[1:] {
		target, _, _ := strings.Cut(queue[0], "#")
		kind := variable.ReplaceAllString(target, "")
		if !strings.HasPrefix(target, "/") || responses[target] != nil || kinds[kind] == perKind {
			continue
		}
		kinds[kind]++
		responses[target] = ask(s, http.MethodGet, target)
		queue = append(queue, linksOf(t, responses[target])...)
	}
	return responses
}

// linksOf returns the target of a redirect, or the links, form actions and sources of a page.
func linksOf(t *testing.T, w *httptest.ResponseRecorder) (links []string) {
	if location := w.Header().Get("Location"); location != "" {
		return []string{location}
	}
	if !strings.HasPrefix(w.Header().Get("Content-Type"), "text/html") {
		return nil
	}
	document, err := html.Parse(strings.NewReader(w.Body.String()))
	if err != nil {
		t.Fatal(err)
	}
	for n := range document.Descendants() {
		for _, a := range n.Attr {
			if a.Key == "href" || a.Key == "src" || a.Key == "action" {
				links = append(links, a.Val)
			}
		}
	}
	return links
}

func TestEveryLinkStartsWithTheConfiguredBasePath(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		h := indextest.HostileIn(t, explorertest.SQLite(t))
		s := New(Options{Queries: h.Reader, BasePath: "/ledger", Limits: Limits{Rate: -1}})
		responses := crawl(t, s, "/ledger/", "/ledger/nothing", "/ledger/favicon.ico", "/ledger/search?q=invoice", "/ledger/search?q=55",
			"/ledger/search?q=nothinglikethis", "/ledger/tx/"+h.Known["hash"], "/ledger/address/"+h.Known["account"])
		if len(responses) < 80 {
			t.Errorf("the crawl found only %d pages", len(responses))
		}
		missing := []string{"/ledger/nothing", "/ledger/theme"} // paths for which GET is expected to return 404
		for target, w := range responses {
			if w.Code >= http.StatusInternalServerError || w.Code == http.StatusNotFound && !slices.Contains(missing, target) {
				t.Errorf("%s: status %d", target, w.Code)
			}
			for _, link := range linksOf(t, w) {
				if !strings.HasPrefix(link, "/ledger/") && !strings.HasPrefix(link, "#") && !strings.HasPrefix(link, "https://") {
					t.Errorf("%s links to %s", target, link)
					break
				}
			}
		}
		if document := responses["/ledger/api/v1/openapi.json"].Body.String(); !strings.Contains(document, `"servers":[{"url":"/ledger"}]`) {
			t.Error("the OpenAPI document does not name the base path")
		}
	})
}

func TestRequestsAreServedWithOrWithoutTheBasePathPrefix(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := New(Options{Queries: reader(t), BasePath: "/ledger"})
		for want, paths := range map[string][]string{
			"<h1>Block 5</h1>": {"/ledger/blocks/5", "/blocks/5", "//blocks/5", "/ledger//blocks/5/"},
			"Ledger overview":  {"/ledger", "/ledger/", "/"},
			"does not exist":   {"/ledgerblocks", "/ledger/ledger/blocks"},
			`"height":5`:       {"/ledger/api/v1/blocks/5", "/api/v1/blocks/5"},
		} {
			for _, path := range paths {
				if w := ask(s, http.MethodGet, path); !strings.Contains(w.Body.String(), want) {
					t.Errorf("%s: status %d without %q", path, w.Code, want)
				}
			}
		}

		form := url.Values{"theme": {"dark"}, "back": {"/blocks?nonempty=1"}}
		r, w := httptest.NewRequest(http.MethodPost, "/ledger/theme", strings.NewReader(form.Encode())), httptest.NewRecorder()
		r.Header.Set("Content-Type", "application/x-www-form-urlencoded")
		s.ServeHTTP(w, r)
		if w.Header().Get("Location") != "/ledger/blocks?nonempty=1" || !strings.Contains(w.Header().Get("Set-Cookie"), "Path=/ledger;") {
			t.Errorf("the theme form responds with %v", w.Header())
		}
	})
}
