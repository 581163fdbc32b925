//go:build long

package web

import (
	"fmt"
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
	"github.com/tallystick/tallystick/explorer/explorertest/backofficetest"
	"github.com/tallystick/tallystick/explorer/explorertest/indextest"
	"github.com/tallystick/tallystick/explorer/query"
	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/ledger/ledgertest"
	"github.com/tallystick/tallystick/rpc/apikey"
)

// withKey returns a handler whose requests are authenticated with the key.
func withKey(next http.Handler, key *apikey.Key) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		next.ServeHTTP(w, r.WithContext(apikey.NewContext(r.Context(), key)))
	})
}

// asCustomer returns a handler that authenticates every request with an API key restricted to the named accounts.
func asCustomer(next http.Handler, names ...string) http.Handler {
	var accounts []crypto.Address
	for _, name := range names {
		accounts = append(accounts, ledgertest.Address(name))
	}
	return withKey(next, &apikey.Key{Name: "key-of-" + names[0], Binding: apikey.Bind(accounts...)})
}

// pagesAndAPI serves the web pages and the REST API together, because the pages link to API downloads.
func pagesAndAPI(q *query.Reader) http.Handler {
	rest, mux := api.New(api.Options{Queries: q, Version: "test"}), http.NewServeMux()
	mux.Handle(api.Prefix+"/", rest)
	mux.Handle("/", New(Options{Queries: q, OpenAPI: rest.OpenAPI()}))
	return mux
}

// bank is a fixture for testing what the customer bob can see. All data that must be hidden from him contains the word
// SECRET or the amount 7,777.77.
type bank struct {
	pages http.Handler
	// `batch` pays both bob and dave. `foreign` is a payment between other customers. `capture` is bob's refused attempt
	// to capture another customer's hold.
	batch, foreign, capture *ledger.Tx
	own                     *ledger.Tx
	foreignHold             crypto.Address
	batchHeight             ledger.Height
}

func newBank(t *testing.T) *bank {
	books, b := backofficetest.New(t), &bank{}
	leg := func(from, to string, cents uint64, reference string) ledger.Leg {
		return ledger.Leg{From: ledgertest.Address(from), To: ledgertest.Address(to), Asset: books.Assets["EUR"],
			Amount: ledger.NewAmount(cents), Reference: reference}
	}
	legs := []ledger.Leg{leg("alice", "dave", 7_777_77, "SECRET-LEG"), leg("alice", "bob", 12_34, "BOB-LEG")}
	b.batch = books.Sign("alice", &ledger.Transfer{Legs: legs}, "SECRET-MEMO")
	b.foreign = books.Pay("carol", "dave", 7_777_77, "SECRET-PAYMENT")
	books.Add("2025-12-01T10:00:00Z", ledger.Applied, b.batch, b.foreign)
	b.batchHeight = books.Top()

	l := leg("carol", "dave", 7_777_77, "SECRET-HOLD")
	hold := books.Sign("carol", &ledger.CreateHold{From: l.From, To: l.To, Asset: l.Asset, Amount: l.Amount, Reference: l.Reference,
		Expiry: books.At(books.Top()).Time + 30*24*3600}, "")
	b.foreignHold, b.own = books.Network().HoldID(l.From, hold.Nonce, 0), books.Pay("bob", "m1", 5_00, "FEE")
	books.Add("2025-12-02T10:00:00Z", ledger.Applied, hold, b.own, books.Pay("carol", "emptied", 1_00, "IN"))
	books.Add("2025-12-03T10:00:00Z", ledger.Applied, books.Pay("emptied", "carol", 1_00, "OUT"),
		books.Sign("dave", &ledger.CaptureHold{Hold: b.foreignHold, Amount: ledger.NewAmount(1_000_00)}, ""))
	b.capture = books.Sign("bob", &ledger.CaptureHold{Hold: b.foreignHold, Amount: ledger.NewAmount(4321)}, "")
	books.Block(b.capture)
	books.Block()
	b.pages = pagesAndAPI(indextest.Indexed(t, explorertest.SQLite(t), books.Chain))
	return b
}

// expect checks a page's status and text. A text that starts with ! must be absent.
func expect(t *testing.T, pages http.Handler, path string, code int, texts ...string) string {
	t.Helper()
	w := get(pages, path)
	if w.Code != code {
		t.Errorf("%s: status %d, want %d", path, w.Code, code)
	}
	for _, text := range texts {
		text, absent := strings.CutPrefix(text, "!")
		if strings.Contains(w.Body.String(), text) == absent {
			t.Errorf("%s: contains %q: %t, want %t", path, text, absent, !absent)
		}
	}
	return w.Body.String()
}

func addressOf(name string) string { return ledgertest.Address(name).String() }

func TestEveryPageDeclaresAnAccessPolicy(t *testing.T) {
	for pattern, policy := range Policies() {
		if policy == apikey.Undeclared {
			t.Errorf("%s has no policy for bound keys", pattern)
		}
	}
}

func TestPageWithoutAnAccessPolicyDeniesCustomers(t *testing.T) {
	q := query.New(explorertest.SQLite(t).Open(t), nil)
	s := newSite(Options{Queries: q})
	pages := s.serve([]route{{pattern: "GET /new", handler: http.RedirectHandler("/", http.StatusFound)}})
	expect(t, asCustomer(pages, "bob"), "/new", http.StatusForbidden, "Not available with your key")
	expect(t, withKey(pages, &apikey.Key{Name: "staff"}), "/new", http.StatusFound)
}

func TestPagesShowCustomersOnlyTheirOwnData(t *testing.T) {
	b := newBank(t)
	for name, test := range map[string]func(*testing.T, http.Handler){
		"home": b.testHome, "shared overview": b.testOverview, "staff": b.testStaff, "denials": b.testDenials,
		"transactions": b.testTransactions, "strangers": b.testStrangers, "names": b.testNames, "search": b.testSearch,
		"wallet links": b.testWalletLinks,
	} {
		t.Run(name, func(t *testing.T) { test(t, asCustomer(b.pages, "bob")) })
	}
	t.Run("links", func(t *testing.T) {
		secret := regexp.MustCompile(`SECRET|7,?777\.77|"777777"|` + addressOf("dave"))
		for path, body := range crawl(t, asCustomer(b.pages, "bob"), 1000) {
			if found := secret.FindString(body); found != "" {
				t.Errorf("%s contains %s", path, found)
			}
		}
	})
}

func (b *bank) testHome(t *testing.T, bob http.Handler) {
	expect(t, bob, "/", http.StatusOK, "<h1>Your account</h1>", "key-of-bob", `action="/sign-out"`, "data-live",
		">816.33 EUR<", "+12.34 EUR", "−5.00 EUR", "/accounts/"+addressOf("bob")+"/statement.csv?", "statement.xml?",
		`!href="/blocks`, "!Validators")
	expect(t, asCustomer(b.pages, "carol"), "/", http.StatusOK, "6,777.77 on hold", "(6,777.77 remaining)", `href="/holds/`+b.foreignHold.String())
	expect(t, asCustomer(b.pages, "emptied"), "/", http.StatusOK, ">0.00 EUR<", "statement.csv?")
	expect(t, asCustomer(b.pages, "newcomer"), "/", http.StatusOK, "not on the ledger yet", "No payments yet", `!href="/accounts/`)

	names := []string{"bob", "carol"}
	for i := range myAccountsPerPage {
		names = append(names, fmt.Sprint("newcomer", i))
	}
	many := asCustomer(b.pages, names...)
	first := expect(t, many, "/overview", http.StatusOK, "Your 12 accounts", `href="/?cursor=`)
	second := expect(t, many, regexp.MustCompile(`/\?cursor=\w+`).FindString(first), http.StatusOK, "!Next page")
	for _, name := range names {
		if n := strings.Count(first+second, `<h2>Account <span class="hash" title="`+addressOf(name)); n != 1 {
			t.Errorf("the account of %s is listed %d times", name, n)
		}
	}
}

// The overview page is cached briefly for staff. The cache must not leak content between staff and customers.
func (b *bank) testOverview(t *testing.T, bob http.Handler) {
	staff := withKey(b.pages, &apikey.Key{Name: "staff-key"})
	expect(t, staff, "/overview", http.StatusOK, "Ledger overview", "SECRET", "!staff-key")
	expect(t, bob, "/overview", http.StatusOK, "Your account", "!SECRET")
	expect(t, asCustomer(b.pages, "carol"), "/overview", http.StatusOK, "SECRET-PAYMENT", "!BOB-LEG")
	expect(t, staff, "/overview", http.StatusOK, "Ledger overview", "!key-of-")
}

func (b *bank) testStaff(t *testing.T, _ http.Handler) {
	staff := withKey(b.pages, &apikey.Key{Name: "staff-key"})
	path := "/transactions/" + b.batch.Hash.String()
	page := expect(t, staff, path, http.StatusOK, "staff-key", `action="/sign-out"`, "SECRET-MEMO", `href="/validators"`)
	open := expect(t, b.pages, path, http.StatusOK, "!Sign out")
	_, page, _ = strings.Cut(page, "</header>")
	if !strings.HasSuffix(open, page) {
		t.Error("an unbound key changes more than the page's header")
	}
}

func (b *bank) testDenials(t *testing.T, bob http.Handler) {
	for _, path := range []string{
		"/accounts", "/assets/EUR/holders", "/blocks", "/blocks/1", "/block/1", "/members", "/members/" + addressOf("m1"),
		"/validators", "/validators/" + addressOf("m1"), "/proposals", "/proposals/1", "/network",
		"/transactions/" + b.own.Hash.String() + "/proof",
	} {
		checkElements(t, path, expect(t, bob, path, http.StatusForbidden, "Not available with your key", "Go to your accounts"))
	}
	for _, path := range []string{"/assets", "/assets/EUR"} {
		expect(t, bob, path, http.StatusOK, "Supply", "!Holders", "!Movements", "!<figure")
	}
	expect(t, bob, "/payments?account="+addressOf("alice"), http.StatusForbidden, "only your own payments", `name="payee"`)
	expect(t, bob, "/api", http.StatusOK, "not available with your key")
}

func (b *bank) testTransactions(t *testing.T, bob http.Handler) {
	const notice = "Only your part of this transaction is shown"
	batch, own := "/transactions/"+b.batch.Hash.String(), "/transactions/"+b.own.Hash.String()
	expect(t, bob, batch, http.StatusOK, notice, "BOB-LEG", "!SECRET", "!/proof", "!Raw bytes", "!Signed by", "!Valid until", "!Body hash")
	expect(t, bob, fmt.Sprintf("/payments/P%d-1-1", b.batchHeight), http.StatusOK, "BOB-LEG", "only your part is shown")
	expect(t, bob, "/accounts/"+addressOf("bob")+"/statement?asset=EUR", http.StatusOK, "part of a larger", "End of statement")
	expect(t, bob, "/transactions", http.StatusOK, "(your part)", "!data-live")
	expect(t, bob, own, http.StatusOK, "!"+notice, "Raw bytes", api.Prefix+own+"/proof", "!Printable receipt")
	expect(t, asCustomer(b.pages, "alice"), batch, http.StatusOK, "!"+notice, "SECRET-LEG", "SECRET-MEMO")
}

// A request for another customer's data gets the same response as a request for data that does not exist.
func (b *bank) testStrangers(t *testing.T, bob http.Handler) {
	accounts := [2]string{addressOf("dave"), addressOf("nobody")}
	holds := [2]string{b.foreignHold.String(), addressOf("nobody")}
	hashes := [2]string{b.foreign.Hash.String(), crypto.Hash{1}.String()}
	ids := [2]string{fmt.Sprintf("P%d-1-0", b.batchHeight), fmt.Sprintf("P%d-9-0", b.batchHeight)}
	for pattern, pair := range map[string][2]string{ // a search ignores the spaces, which keep the keys distinct
		"/accounts/%": accounts, "/accounts/%?at=2025-01-01": accounts, "/accounts/%/statement?asset=EUR": accounts,
		"/address/%": accounts, "/payments?account=%": accounts, "/payments?payee=%": accounts, "/holds?account=%": accounts,
		"/transactions?account=%": accounts, "/search?q=%": accounts, "/search?q=+%": holds, "/holds/%": holds,
		"/transactions/%": hashes, "/tx/%": hashes, "/search?q=%+": hashes, "/payments/%": ids, "/search?q=++%": ids,
		"/search?q=%++": {"SECRET-PAYMENT", "ABSENT-PAYMENT"}, "/search?q=+%+": {"7777.77", "7777.78"},
	} {
		var responses [2]string
		for i, id := range pair {
			w := get(bob, strings.Replace(pattern, "%", id, 1))
			responses[i] = strings.NewReplacer(id, "ID", short(id), "ID").Replace(fmt.Sprint(w.Code, w.Header(), w.Body))
		}
		if responses[0] != responses[1] {
			t.Errorf("%s reveals whether %s exists", pattern, pair[0])
		}
	}
	expect(t, bob, "/accounts/"+accounts[0], http.StatusForbidden)
	expect(t, bob, "/transactions/"+hashes[0], http.StatusNotFound, "does not prove that nothing was paid")
}

// Member names and hold details are looked up separately, during rendering. Those lookups must also apply the customer's
// access restrictions.
func (b *bank) testNames(t *testing.T, bob http.Handler) {
	capture := "/transactions/" + b.capture.Hash.String()
	expect(t, b.pages, capture, http.StatusOK, "43.21 EUR")
	expect(t, bob, capture, http.StatusOK, "4,321 smallest units", "!43.21", `!href="/holds/`)

	fee := "/transactions/" + b.own.Hash.String()
	name := regexp.MustCompile(`<bdi>([^<]+)</bdi> <a class="who" href="/accounts/` + addressOf("m1")).FindStringSubmatch(get(b.pages, fee).Body.String())
	if name == nil {
		t.Fatal("staff do not see the member's name")
	}
	expect(t, bob, fee, http.StatusOK, "!"+name[1]+"<")
	expect(t, bob, "/payments?payee="+addressOf("m1"), http.StatusOK, "!"+name[1]+"<")
}

func (b *bank) testSearch(t *testing.T, bob http.Handler) {
	payment := fmt.Sprintf("P%d-1-1", b.batchHeight)
	for text, want := range map[string]string{
		strings.ToLower(payment): "/payments/" + payment, addressOf("bob"): "/accounts/" + addressOf("bob"),
		"https://example.com/tx/" + b.batch.Hash.String(): "/transactions/" + b.batch.Hash.String(),
	} {
		if got := get(bob, withQuery("/search", "q", text)).Header().Get("Location"); got != want {
			t.Errorf("a search for %s leads to %q, want %s", text, got, want)
		}
	}
	for _, text := range []string{"bob-l", "12,34", addressOf("alice")} {
		checkElements(t, text, expect(t, bob, withQuery("/search", "q", text), http.StatusOK, payment))
	}
	for _, text := range []string{"SECRET", "1", "2025-12-01", addressOf("dave")[:12]} {
		expect(t, bob, withQuery("/search", "q", text), http.StatusOK, "Nothing was found in your accounts")
	}
	expect(t, bob, "/search?q=1.200", http.StatusOK, "This amount is ambiguous")
	for _, text := range hostile {
		w := get(bob, withQuery("/search", "q", text))
		isHash := w.Header().Get("Location") == "/transactions/"+text
		if !isHash && w.Code != http.StatusOK && w.Code != http.StatusBadRequest {
			t.Errorf("a search for %.50q: status %d", text, w.Code)
		}
	}
}

func (b *bank) testWalletLinks(t *testing.T, bob http.Handler) {
	for _, path := range []string{
		"/tx/" + b.own.Hash.String(), "/address/" + addressOf("bob"), "/token/EUR", "/transactions?reference=FEE",
		"/transactions?kind=&result=&from=&to=&reference=FEE", // as the staff's form submits it
	} {
		target := get(bob, path).Header().Get("Location")
		if target == "" {
			t.Fatalf("%s does not redirect", path)
		}
		expect(t, bob, target, http.StatusOK)
	}
}

// The random chain has every kind of transaction, including those of issuers and members.
func TestCustomerPagesHaveNoBrokenLinks(t *testing.T) {
	h := indextest.HostileIn(t, explorertest.SQLite(t))
	differ(t, h.DB)
	pages := pagesAndAPI(h.Reader)
	expect(t, asCustomer(pages, "alice"), "/", http.StatusOK, "These pages may be wrong", "!1 record", "!/network")
	crawl(t, asCustomer(pages, "issuer", "m1", "bob"), 15)
}

// crawl follows the links from the home page, up to perKind for each kind of page. It fails the test if a link does
// not work, and returns the responses by path.
func crawl(t *testing.T, pages http.Handler, perKind int) map[string]string {
	identifier := regexp.MustCompile(`0x\w+|P\d+-\d+-\d+|=[^&]*`)
	bodies := map[string]string{}
	kinds := map[string]int{}
	sources := map[string]string{"/": "the start"}
	for queue := []string{"/"}; len(queue) > 0; queue = queue[1:] {
		path := queue[0]
		w := get(pages, path)
		bodies[path] = w.Body.String()
		switch {
		case w.Code == http.StatusConflict && strings.HasSuffix(path, "/proof"): // the test has no node to supply proofs
		case w.Code == http.StatusNotFound && strings.HasPrefix(path, "/assets/0x"): // refused transactions may link to nonexistent assets
		case w.Code != http.StatusOK:
			t.Errorf("%s links to %s: status %d", sources[path], path, w.Code)
		}
		for _, link := range linksOf(t, path, w) {
			if kind := identifier.ReplaceAllString(link, ""); sources[link] == "" && kinds[kind] < perKind {
				kinds[kind]++
				sources[link], queue = path, append(queue, link)
			}
		}
	}
	if len(kinds) < 20 {
		t.Errorf("the crawl reached only these pages: %v", kinds)
	}
	return bodies
}

var localLink = regexp.MustCompile(`href="(/[^"]*)"`)

// linksOf checks a page's elements and returns its links, without fragments.
func linksOf(t *testing.T, path string, w *httptest.ResponseRecorder) (links []string) {
	if !strings.HasPrefix(w.Header().Get("Content-Type"), "text/html") {
		return nil
	}
	if !strings.HasPrefix(path, "/assets/") { // checkElements rejects external links, which asset pages may have
		checkElements(t, path, w.Body.String())
	}
	for _, match := range localLink.FindAllStringSubmatch(w.Body.String(), -1) {
		link, err := url.Parse(html.UnescapeString(match[1]))
		if err != nil {
			t.Fatal(err)
		}
		links = append(links, link.RequestURI())
	}
	return links
}
