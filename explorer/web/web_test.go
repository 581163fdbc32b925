//go:build long

package web

import (
	"net/http"
	"net/http/httptest"
	"net/url"
	"regexp"
	"strings"
	"testing"

	"golang.org/x/net/html"

	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/explorer/api"
	"github.com/tallystick/tallystick/explorer/explorertest"
	"github.com/tallystick/tallystick/explorer/explorertest/indextest"
	"github.com/tallystick/tallystick/explorer/query"
	"github.com/tallystick/tallystick/explorer/store"
	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/ledger/ledgertest"
)

func newPages(q *query.Reader) http.Handler {
	return New(Options{Queries: q, OpenAPI: api.New(api.Options{Queries: q, Version: "test"}).OpenAPI()})
}

func get(pages http.Handler, target string) *httptest.ResponseRecorder {
	r := httptest.NewRequest(http.MethodGet, "http://explorer.test/", nil)
	u, err := url.ParseRequestURI(target)
	if err != nil {
		panic(target + ": " + err.Error())
	}
	r.URL, r.RequestURI = u, target
	w := httptest.NewRecorder()
	pages.ServeHTTP(w, r)
	return w
}

// emptyPages returns the explorer's web handler, backed by an empty database.
func emptyPages(t *testing.T, d explorertest.Database) http.Handler {
	return newPages(query.New(d.Open(t), nil))
}

// hostilePages returns the explorer's web handler for a chain that contains malicious text.
func hostilePages(t *testing.T) (http.Handler, indextest.Hostile) {
	h := indextest.HostileIn(t, explorertest.SQLite(t))
	return newPages(h.Reader), h
}

// paths returns a path for every kind of page, using the identifiers in k.
func paths(k indextest.Known) map[string]string {
	return map[string]string{
		"home":                "/",
		"blocks":              "/blocks",
		"block":               "/blocks/" + k["height"],
		"genesis":             "/blocks/0",
		"transactions":        "/transactions",
		"transaction":         "/transactions/" + k["hash"],
		"refused":             "/transactions?result=refused",
		"accounts":            "/accounts",
		"account":             "/accounts/" + k["account"],
		"account of an asset": "/accounts/" + k["account"] + "?asset=" + k["asset"],
		"account then":        "/accounts/" + k["account"] + "?at=2100-01-01&asset=" + k["asset"],
		"assets":              "/assets",
		"asset":               "/assets/" + k["asset"],
		"allowances":          "/allowances",
		"holds":               "/holds",
		"hold":                "/holds/" + k["hold"],
		"members":             "/members",
		"member":              "/members/" + k["member"],
		"validators":          "/validators",
		"validator":           "/validators/" + k["validator"],
		"proposals":           "/proposals",
		"proposal":            "/proposals/" + k["proposal"],
		"payments":            "/payments?account=" + k["account"] + "&about=1,200",
		"payment":             "/payments/" + k["id"],
		"latest":              "/blocks/latest",
		"no search":           "/search",
		"references":          "/transactions?reference=" + url.QueryEscape(explorertest.HostileReference),
		"search":              "/search?q=script",
		"search for a fault":  "/search?q=what+is+at+fault",
		"network":             "/network?period=minute",
		"api":                 "/api",
	}
}

// maxPage is the largest allowed size of an ordinary web page, in bytes.
const maxPage = 100_000

func TestEveryPageRendersAndEscapesHostileContent(t *testing.T) {
	indextest.Each(t, func(t *testing.T, h indextest.Hostile) {
		differ(t, h.DB)
		pages, paths := newPages(h.Reader), paths(h.Known)
		for _, tx := range h.Txs {
			paths["hostile "+tx.String()] = "/transactions/" + tx.String()
		}
		for _, name := range []string{"alice", "bob"} { // these accounts have maximal amounts
			paths["all that there can be of "+name] = "/accounts/" + ledgertest.Address(name).String() + "?asset=HUGE"
		}
		paths["all that there can be"] = "/assets/HUGE"
		seen := 0
		for name, path := range paths {
			answer := get(pages, path)
			page := answer.Body.String()
			if answer.Code != http.StatusOK || len(page) > maxPage {
				t.Errorf("%s: %d, %d bytes: %.300s", name, answer.Code, len(page), page)
				continue
			}
			checkElements(t, name, page)
			if !strings.Contains(page, `indexed up to <a href="/blocks/`+count(h.Chain.Top())+`">`) {
				t.Errorf("%s does not state its height", name)
			}
			if strings.Contains(page, "NaN") || strings.Contains(page, "Inf\"") || strings.Contains(page, "+Inf") || strings.Contains(page, "%!") {
				t.Errorf("%s: something could not be written", name)
			}
			if strings.HasPrefix(name, "all that there can be") && !strings.Contains(page, "340,282,366,920,938,463,463.374607431768211455") {
				t.Errorf("%s: the greatest amount is not there", name)
			}
			if bare.MatchString(page) || strings.Contains(page, "<script>alert") ||
				strings.Contains(page, "<img src=x") || strings.Contains(page, "href=\"javascript:") {
				t.Errorf("%s: what an enemy wrote stands there as it was written", name)
			}
			if strings.Contains(page, "&lt;script&gt;alert(1)") || strings.Contains(page, "[U&#43;202E]gnp.exe") || strings.Contains(page, "&lt;img src=x") {
				seen++
			}
		}
		if seen < 20 {
			t.Errorf("hostile texts stand on %d pages only", seen)
		}
	})
}

func TestPagesHandleAnEmptyIndex(t *testing.T) {
	explorertest.Each(t, func(t *testing.T, d explorertest.Database) {
		pages := emptyPages(t, d)
		for name, path := range paths(indextest.Unknown()) {
			w := get(pages, path)
			if w.Code != http.StatusOK && w.Code != http.StatusNotFound {
				t.Errorf("%s: %d %.300s", name, w.Code, w.Body)
			}
			checkElements(t, name, w.Body.String())
		}
		if w := get(pages, "/"); w.Code != http.StatusOK {
			t.Errorf("home: %d", w.Code)
		}
	})
}

// checkElements validates every HTML element of a page.
func checkElements(t *testing.T, name, page string) {
	t.Helper()
	document, err := html.Parse(strings.NewReader(page))
	if err != nil {
		t.Fatal(err)
	}
	count := map[string]int{}
	ids := map[string]bool{}
	for n := range document.Descendants() {
		if n.Type != html.ElementNode || n.Namespace == "svg" && n.Data == "title" {
			continue
		}
		attributes := map[string]string{}
		for _, a := range n.Attr {
			attributes[a.Key] = a.Val
			switch {
			case a.Key == "style" || strings.HasPrefix(a.Key, "on"):
				t.Errorf("%s: <%s %s=%q>", name, n.Data, a.Key, a.Val)
			case a.Key == "id" && ids[a.Val]:
				t.Errorf("%s: the id %s stands twice", name, a.Val)
			case (a.Key == "href" || a.Key == "src" || a.Key == "action") && !strings.HasPrefix(a.Val, "/") && !strings.HasPrefix(a.Val, "#"):
				t.Errorf("%s: <%s %s=%q> leads elsewhere", name, n.Data, a.Key, a.Val)
			}
		}
		if !strings.HasPrefix(attributes["src"], "/static/wallet.") { // only pages with wallet buttons have that script
			count[n.Data]++
		}
		ids[attributes["id"]] = attributes["id"] != ""
		switch {
		case n.Data == "script" && (attributes["src"] == "" || n.FirstChild != nil):
			t.Errorf("%s: an inline script", name)
		case n.Data == "img" || n.Data == "iframe" || n.Data == "object":
			t.Errorf("%s: <%s>", name, n.Data)
		case n.Data == "th" && attributes["scope"] == "":
			t.Errorf("%s: a heading of a table without scope", name)
		}
	}
	for element, want := range map[string]int{"h1": 1, "main": 1, "header": 1, "footer": 1, "script": 1, "title": 1} {
		if count[element] != want {
			t.Errorf("%s: %d <%s>", name, count[element], element)
		}
	}
}

// bare matches bidirectional and terminal control characters.
var bare = regexp.MustCompile("[\u202a-\u202e\u2066-\u2069\x00-\x08\x0b-\x1f\x7f]")

// hostile lists malformed and malicious values for URLs.
var hostile = []string{
	"-1", "1e9", "9007199254740993", strings.Repeat("9", 300), "' OR 1=1; --", "<script>alert(1)</script>", "\x00",
	"a\x00b", "\xff\xfe", "\u202e", "..", "{{.}}", "0x", "0x" + strings.Repeat("g", 40),
	"0x" + strings.Repeat("f", 64), strings.Repeat("A", 5000), explorertest.HostileMemo, "2026-13-45", "\r\nX: y", "%", "*", `"`, "NEAR(", "",
	"a NEAR b", "NOT a", "a:b", "_", "\\", "0xabcdef0", strings.Repeat("a", 41), "#0", "18446744073709551615",
	"9007199254740991", "9999-12-31", "0001-01-01", "\xed\xa0\x80",
}

func TestHostileURLsCauseNoServerError(t *testing.T) {
	indextest.Each(t, func(t *testing.T, h indextest.Hostile) { hostileAddresses(t, newPages(h.Reader), h.Known) })
}

func hostileAddresses(t *testing.T, pages http.Handler, known indextest.Known) {
	bases := []string{
		"/blocks/%", "/transactions/%", "/accounts/%", "/assets/%", "/holds/%", "/members/%", "/validators/%",
		"/proposals/%", "/search?q=%", "/%",
	}
	lists := map[string][]string{
		"/blocks":                       {"from", "to", "proposer", "nonempty", "cursor"},
		"/transactions":                 {"from", "to", "kind", "result", "account", "reference", "cursor"},
		"/accounts":                     {"status", "member", "cursor"},
		"/assets":                       {"status", "issuer", "cursor"},
		"/holds":                        {"status", "account", "cursor"},
		"/proposals":                    {"status", "proposer", "cursor"},
		"/allowances":                   {"owner", "spender", "cursor"},
		"/network":                      {"period"},
		"/accounts/" + known["account"]: {"asset", "from", "to", "at", "cursor"},
		"/assets/" + known["asset"]:     {"cursor"},
		"/blocks/5":                     {"cursor"},
	}
	for path, names := range lists {
		for _, name := range names {
			bases = append(bases, path+"?"+name+"=%")
		}
	}
	refused := 0
	for _, base := range bases {
		for _, value := range hostile {
			escape := url.PathEscape
			if strings.Contains(base, "?") {
				escape = url.QueryEscape
			}
			target := strings.Replace(base, "%", escape(value), 1)
			w := get(pages, target)
			page := w.Body.String()
			switch {
			case w.Code >= 500:
				t.Errorf("%s: %d", target, w.Code)
			case strings.Contains(page, "<script>alert"), strings.Contains(page, "<img src=x"), bare.MatchString(page):
				t.Errorf("%s: it stands there as it was written", target)
			case w.Code >= 400:
				refused++
				if !strings.Contains(page, `class="lead"`) && !strings.Contains(page, `class="verdict note"`) {
					t.Errorf("%s: %d without a reason", target, w.Code)
				}
			}
			if w.Header().Get("X") != "" {
				t.Errorf("%s: a header was added", target)
			}
		}
	}
	if refused < 400 {
		t.Errorf("%d addresses were refused", refused)
	}
}

// A search with an unambiguous match redirects to that match's page. Other searches list their results by type.
func TestSearchPageRedirectsOrListsResults(t *testing.T) {
	pages, _ := hostilePages(t)
	if w := get(pages, "/search?q=55"); w.Code != http.StatusFound || w.Header().Get("Location") != "/blocks/55" {
		t.Errorf("a height: %d %s", w.Code, w.Header().Get("Location"))
	}
	if w := get(pages, "/search?q=invoice"); w.Code != http.StatusOK || !strings.Contains(w.Body.String(), `<span class="chip">memo</span>`) {
		t.Errorf("a word: %d", w.Code)
	}
	if w := get(pages, "/search?q=nothinglikethis"); w.Code != http.StatusOK || !strings.Contains(w.Body.String(), "Nothing was found") {
		t.Errorf("nothing: %d", w.Code)
	}
}

// Wallets use these paths to link to an explorer.
func TestEIP3091PathsRedirectToPages(t *testing.T) {
	pages, h := hostilePages(t)
	gold, err := h.AssetBySymbol(t.Context(), "GOLD")
	if err != nil {
		t.Fatal(err)
	}
	hash := h.Known["hash"]
	account := h.Known["account"]
	asset := gold.Asset.String()
	for path, want := range map[string]string{
		"/tx/" + hash:                          "/transactions/" + hash,
		"/block/7":                             "/blocks/7",
		"/address/" + account:                  "/accounts/" + account,
		"/address/" + strings.ToLower(account): "/accounts/" + account,
		"/address/" + asset:                    "/assets/" + asset,
		"/token/" + asset + "?a=" + account:    "/assets/" + asset,
	} {
		if w := get(pages, path); w.Code != http.StatusFound || w.Header().Get("Location") != want {
			t.Errorf("%s: %d %s, want %s", path, w.Code, w.Header().Get("Location"), want)
		} else if w := get(pages, want); w.Code != http.StatusOK {
			t.Errorf("%s: %d", want, w.Code)
		}
	}
	if w := get(pages, "/address/0x12"); w.Code != http.StatusBadRequest {
		t.Errorf("no address: %d", w.Code)
	}
}

// follower is a stub that reports the indexer's progress.
type follower struct {
	head    ledger.Height
	problem string
}

func (f *follower) Head() ledger.Height { return f.head }

func (f *follower) Problem() string { return f.problem }

func TestIndexProblemsAppearInABannerOnEveryPage(t *testing.T) {
	chain := explorertest.New(t, 67)
	chain.At(0).Time = 1_700_000_000 // makes the last indexed block years old
	chain.Grow(10)
	for says, change := range map[string]func(*follower, *store.Store){
		"The explorer is behind.":                        func(f *follower, _ *store.Store) { f.head = 1234 },
		"The index differs from the node’s proven state": func(_ *follower, db *store.Store) { differ(t, db) },
		"The index has stopped":                          func(f *follower, _ *store.Store) { f.problem = "disk full <b>" },
	} {
		db, f := explorertest.SQLite(t).Open(t), &follower{}
		indextest.Update(t, db, chain)
		pages := newPages(query.New(db, f))
		for _, path := range []string{"/", "/blocks/5", "/nothing"} {
			if page := get(pages, path).Body.String(); strings.Contains(page, says) {
				t.Errorf("%s says %q while nothing is wrong", path, says)
			}
		}
		change(f, db)
		for _, path := range []string{"/", "/blocks/5", "/nothing"} {
			page := get(pages, path).Body.String()
			if !strings.Contains(page, says) || strings.Contains(page, "<b>") {
				t.Errorf("%s does not say %q", path, says)
			}
			if strings.Contains(page, "0 blocks ahead") {
				t.Errorf("%s says that the node is ahead, and is not", path)
			}
		}
	}
}

// differ stores a reconciliation failure in the database, as if the index disagreed with the node.
func differ(t *testing.T, db *store.Store) {
	w, err := db.Writer(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	defer w.Close()
	if err := w.Begin(t.Context()); err != nil {
		t.Fatal(err)
	}
	w.Add(store.Differences, int64(1), int64(1_700_000_000), int64(5), "balance", []byte(explorertest.HostileName), "5", "6", int64(0))
	if err := w.CommitAside(t.Context()); err != nil {
		t.Fatal(err)
	}
}

func TestNotFoundPagesExplainWhatIsMissing(t *testing.T) {
	pages, _ := hostilePages(t)
	for path, says := range map[string]string{
		"/nothing":    "This page does not exist",
		"/blocks/999": "last indexed block is 62",
		"/accounts/" + crypto.Address{19: 0xff}.String(): "is not in the index",
	} {
		if w := get(pages, path); w.Code != http.StatusNotFound || !strings.Contains(w.Body.String(), says) {
			t.Errorf("%s: %d", path, w.Code)
		}
	}
}

// Error pages must not use the word "address" for a URL, because users would read it as an account address.
func TestErrorPagesAvoidTheWordAddressForURLs(t *testing.T) {
	pages, h := hostilePages(t)
	account := "/accounts/" + h.Known["account"]
	for path, says := range map[string]string{
		account + "/statement?asset=GOLD&from=2026-12-31&to=2026-12-01": "Invalid “to”: the period ends before it begins.",
		account + "?from=2026-12-31&to=2026-12-01":                      "Invalid “to”: the period ends before it begins.",
		"/blocks?from=yesterday":                                        "Invalid “from”: must be a date or time such as",
		"/blocks?cursor=%zz":                                            "This link is malformed",
		"/nothing":                                                      "This page does not exist",
	} {
		_, content, _ := strings.Cut(get(pages, path).Body.String(), "<main")
		content, _, _ = strings.Cut(content, "</main>")
		if !strings.Contains(content, says) || strings.Contains(content, "address") {
			t.Errorf("%s: %s", path, content)
		}
	}
}

// The error page reveals no details of a database failure.
func TestPagesReturn500WithoutDetailsIfTheDatabaseFails(t *testing.T) {
	pages, h := hostilePages(t)
	if err := h.DB.Close(); err != nil {
		t.Fatal(err)
	}
	for name, path := range paths(h.Known) {
		w := get(pages, path)
		if name == "api" || name == "no search" {
			continue // these pages need no database
		}
		if w.Code != http.StatusInternalServerError || strings.Contains(w.Body.String(), "database") || strings.Contains(w.Body.String(), "sql") {
			t.Errorf("%s: %d", name, w.Code)
		}
	}
}

// The theme form sets a cookie, redirects only within this site, and rejects cross-site requests.
func TestThemeFormSetsACookieAndRejectsUnsafeRequests(t *testing.T) {
	pages := emptyPages(t, explorertest.SQLite(t))
	post := func(form url.Values, origin string) *httptest.ResponseRecorder {
		r := httptest.NewRequest(http.MethodPost, "http://explorer.test/theme", strings.NewReader(form.Encode()))
		r.Header.Set("Content-Type", "application/x-www-form-urlencoded")
		if origin != "" {
			r.Header.Set("Sec-Fetch-Site", origin)
		}
		w := httptest.NewRecorder()
		pages.ServeHTTP(w, r)
		return w
	}
	w := post(url.Values{"theme": {"dark"}, "back": {"/blocks?x=1"}}, "same-origin")
	if w.Code != http.StatusSeeOther || w.Header().Get("Location") != "/blocks?x=1" || !strings.Contains(w.Header().Get("Set-Cookie"), "theme=dark") {
		t.Errorf("%d %v", w.Code, w.Header())
	}
	for _, back := range []string{"https://evil.example", "//evil.example", "/\\evil.example", "", "javascript:alert(1)"} {
		if w := post(url.Values{"theme": {"light"}, "back": {back}}, ""); w.Header().Get("Location") != "/" {
			t.Errorf("%q leads to %q", back, w.Header().Get("Location"))
		}
	}
	for _, theme := range []string{"", "blue", "<b>", strings.Repeat("x", 20_000)} {
		if w := post(url.Values{"theme": {theme}}, ""); w.Code != http.StatusBadRequest {
			t.Errorf("%.20q: %d", theme, w.Code)
		}
	}
	if w := post(url.Values{"theme": {"dark"}}, "cross-site"); w.Code != http.StatusForbidden {
		t.Errorf("another site: %d", w.Code)
	}
	r := httptest.NewRequest(http.MethodGet, "/", nil)
	r.AddCookie(&http.Cookie{Name: "theme", Value: "dark"})
	w = httptest.NewRecorder()
	if pages.ServeHTTP(w, r); !strings.Contains(w.Body.String(), `data-theme="dark"`) {
		t.Error("the cookie chooses nothing")
	}
}

func TestStaticFilesHaveHashedNamesAndAreImmutable(t *testing.T) {
	pages := emptyPages(t, explorertest.SQLite(t))
	page := get(pages, "/").Body.String()
	for _, path := range regexp.MustCompile(`/static/[^"]+`).FindAllString(page, -1) {
		w := get(pages, path)
		if w.Code != http.StatusOK || !strings.Contains(w.Header().Get("Cache-Control"), "immutable") || w.Header().Get("Content-Type") == "" {
			t.Errorf("%s: %d %v", path, w.Code, w.Header())
		}
	}
	if w := get(pages, "/static/style.css"); w.Code != http.StatusNotFound {
		t.Errorf("without its hash: %d", w.Code)
	}
}

func TestControlCharactersAreShownAsCodePoints(t *testing.T) {
	for text, want := range map[string]string{
		"plain, ünïcode 漢字 🙂": "plain, ünïcode 漢字 🙂",
		"a\u202Eb":            "a[U+202E]b",
		"a\x1b[31m":           "a[U+001B][31m",
		"two\nlines":          "two\nlines",
		"nul\x00":             "nul[U+0000]",
		"\xff":                "�",
		"zero\u200bwidth":     "zero[U+200B]width",
	} {
		if got := visible(text); got != want {
			t.Errorf("%q: %q, want %q", text, got, want)
		}
	}
}

func TestVoteHeatMapStaysWithinItsSizeLimitInTheWorstCase(t *testing.T) {
	if n := len(heat(1_000_000, strings.Repeat("sm", 500))); n > 95_000 {
		t.Errorf("%d bytes", n)
	}
	if heat(1, "") != "" {
		t.Error("of nothing")
	}
}
