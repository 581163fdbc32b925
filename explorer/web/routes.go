package web

import (
	"net/http"

	"github.com/tallystick/tallystick/explorer/query"
	"github.com/tallystick/tallystick/rpc/apikey"
)

// route is a page, and what a bound key gets from it.
type route struct {
	pattern string // for http.ServeMux
	bound   apikey.Policy
	handler http.Handler
}

// routes lists every page. Package query does the checking and filtering for the key in the request's context.
func (s *site) routes() []route {
	const (
		allowed  = apikey.Allowed
		checked  = apikey.Checked
		filtered = apikey.Filtered
		denied   = apikey.Denied
	)
	indexed := func(f handler) http.Handler { return s.page(s.consistent(f)) }
	return []route{
		{"GET /{$}", filtered, indexed(byViewer(s.home, s.myAccounts))},
		{"GET /overview", filtered, http.HandlerFunc(s.overview)},
		{"GET /search", filtered, indexed(byViewer(s.search, s.mySearch))},

		{"GET /payments", filtered, indexed(s.payments)},
		{"GET /payments/{id}", filtered, indexed(s.payment)},
		{"GET /transactions", filtered, indexed(s.transactions)},
		{"GET /transactions/{hash}", filtered, s.page(s.anyTransaction)},
		{"GET /transactions/{hash}/proof", denied, s.page(s.proof)}, // a full proof contains the genesis balances
		{"GET /holds", filtered, indexed(s.holds)},
		{"GET /holds/{hold}", filtered, indexed(s.hold)},
		{"GET /allowances", filtered, indexed(s.allowances)},

		{"GET /accounts", denied, indexed(s.accounts)},
		{"GET /accounts/{account}", checked, indexed(s.account)},
		{"GET /accounts/{account}/overview", checked, indexed(s.accountUpdate)},
		{"GET /accounts/{account}/pending", checked, s.page(s.pending)},
		{"GET /accounts/{account}/statement", checked, indexed(s.statement)},

		{"GET /assets", filtered, indexed(s.assets)},
		{"GET /assets/{asset}", filtered, indexed(byViewer(s.asset, s.assetSummary))},
		{"GET /assets/{asset}/holders", denied, indexed(s.holders)},

		{"GET /blocks", denied, indexed(s.blocks)},
		{"GET /blocks/{block}", denied, indexed(s.block)},
		{"GET /members", denied, indexed(s.members)},
		{"GET /members/{member}", denied, indexed(s.member)},
		{"GET /validators", denied, indexed(s.validators)},
		{"GET /validators/{validator}", denied, indexed(s.validator)},
		{"GET /proposals", denied, indexed(s.proposals)},
		{"GET /proposals/{proposal}", denied, indexed(s.proposal)},
		{"GET /network", denied, indexed(s.network)},

		// Wallets link to these EIP-3091 paths.
		{"GET /tx/{hash}", allowed, indexed(redirect("/transactions/", "hash"))},
		{"GET /token/{asset}", allowed, indexed(redirect("/assets/", "asset"))},
		{"GET /address/{address}", allowed, indexed(s.address)},
		{"GET /block/{block}", denied, indexed(redirect("/blocks/", "block"))},

		{"GET /api", allowed, s.page(s.reference)},
		{"GET /static/{name}", allowed, http.HandlerFunc(s.files.serve)},
		{"GET /favicon.ico", allowed, http.HandlerFunc(s.favicon)},
		{"POST /theme", allowed, http.HandlerFunc(s.theme)},
		{"/", allowed, s.page(unknownPage)},
	}
}

// Policies returns what a bound key gets from each page, by http.ServeMux pattern.
func Policies() map[string]apikey.Policy {
	policies := map[string]apikey.Policy{}
	for _, r := range new(site).routes() {
		policies[r.pattern] = r.bound
	}
	return policies
}

// serve returns the handler for the routes. It denies bound keys every route that does not admit them, before the
// route's handler reads anything.
func (s *site) serve(routes []route) http.Handler {
	denial := s.page(func(*http.Request) (*view, error) { return nil, query.ErrForbidden })
	mux := http.NewServeMux()
	for _, route := range routes {
		mux.HandleFunc(route.pattern, func(w http.ResponseWriter, r *http.Request) {
			if !route.bound.Admits() && isCustomer(r) {
				denial.ServeHTTP(w, r)
				return
			}
			route.handler.ServeHTTP(w, r)
		})
	}
	return mux
}

func (s *site) favicon(w http.ResponseWriter, r *http.Request) {
	http.Redirect(w, r, s.files.path("icon.svg"), http.StatusFound)
}

func unknownPage(r *http.Request) (*view, error) {
	if r.Method != http.MethodGet && r.Method != http.MethodHead {
		return nil, &clientError{http.StatusMethodNotAllowed, "These pages are read-only."}
	}
	return nil, query.ErrNotFound
}
