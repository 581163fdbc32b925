//go:build long

package web

import (
	"fmt"
	"html"
	"net/http"
	"regexp"
	"strings"
	"testing"

	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/explorer/api"
	"github.com/tallystick/tallystick/explorer/explorertest"
	"github.com/tallystick/tallystick/explorer/explorertest/indextest"
	"github.com/tallystick/tallystick/rpc/apikey"
)

var nextLink = regexp.MustCompile(`<a class="on" href="([^"]+)">Next page`)

// allPages returns the pages of a list, and checks their size.
func allPages(t *testing.T, pages http.Handler, path string) (all []string) {
	t.Helper()
	for {
		w := get(pages, path)
		if w.Code != http.StatusOK || w.Body.Len() > maxPageBytes {
			t.Fatalf("%s: status %d, %d bytes", path, w.Code, w.Body.Len())
		}
		all = append(all, w.Body.String())
		next := nextLink.FindStringSubmatch(w.Body.String())
		if next == nil {
			return all
		}
		path = html.UnescapeString(next[1])
	}
}

// longLabels is an address book that gives every account a name of the greatest length.
type longLabels struct{}

func (longLabels) Name(crypto.Address) (string, bool) { return strings.Repeat("\u00ad", 140), true }
func (longLabels) Search(string) []crypto.Address     { return nil }

func TestNoPageExceedsTheSizeLimit(t *testing.T) {
	chain := newLargestChain(t)
	reader := indextest.Indexed(t, explorertest.SQLite(t), chain.Chain)
	proofs := &prover{}
	for i := range 30 * pageProofCodes { // makes the proof need almost as many QR codes as a page allows
		proofs.genesis += crypto.Keccak256(fmt.Append(nil, i)).String()
	}
	staff := New(Options{
		Queries: reader, Proofs: proofs, OpenAPI: api.New(api.Options{}).OpenAPI(),
		AddressBook: longLabels{}, MaySeeNames: func(r *http.Request) bool { return !isCustomer(r) },
	})
	viewers := map[string]http.Handler{
		"staff":    staff,
		"customer": withKey(staff, &apikey.Key{Binding: apikey.Bind(chain.admins[:apikey.MaxAccounts]...)}),
	}
	for pattern, policy := range Policies() {
		for _, path := range chain.targets(t, pattern) {
			for viewer, pages := range viewers {
				if viewer == "customer" && !policy.Admits() {
					continue
				}
				w := get(pages, path)
				if w.Code >= http.StatusBadRequest || w.Body.Len() > maxPageBytes {
					t.Errorf("%s, %s: status %d, %d bytes", viewer, path, w.Code, w.Body.Len())
				}
			}
		}
	}

	// If the size limit shortens a page, the remaining rows must appear on the following pages.
	for _, c := range []struct {
		path, row string
		want      int
	}{{"/allowances", `data-label="Remaining"`, 2 * accountRows}, {"/proposals/1", `data-label="Vote"`, len(chain.admins)}} {
		all := allPages(t, viewers["staff"], c.path)
		if got := strings.Count(strings.Join(all, ""), c.row); got != c.want || len(all) < 2 {
			t.Errorf("%s: %d rows on %d pages, want %d rows on several pages", c.path, got, len(all), c.want)
		}
	}
}

var wildcard = regexp.MustCompile(`\{.*\}`)

// targets returns the requests for a route's largest pages.
func (c *largestChain) targets(t *testing.T, pattern string) (paths []string) {
	path, ok := strings.CutPrefix(pattern, "GET ")
	if !ok || strings.HasPrefix(path, "/static/") {
		return nil
	}
	name := wildcard.FindString(path)
	if c.values[name] == nil {
		t.Fatalf("%s: add values for %s to largestChain", pattern, name)
	}
	queries := map[string][]string{
		"/search":                       {"q=memo", "q=R"},
		"/payments":                     {"", "type=issue&account=" + c.admins[0].String()},
		"/accounts/{account}":           {"asset=" + largestSymbol(0)},
		"/accounts/{account}/statement": {"asset=" + largestSymbol(0)},
	}[path]
	if queries == nil {
		queries = []string{""}
	}
	for _, value := range c.values[name] {
		for _, query := range queries {
			paths = append(paths, wildcard.ReplaceAllString(path, value)+"?"+query)
		}
	}
	return paths
}
