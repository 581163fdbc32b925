// Package web is the explorer's pages: the ledger for people who have never seen
// one.
//
// Every page is whole HTML from the server, works without JavaScript, and loads
// nothing from elsewhere; a small script says how long ago something was, copies
// hashes and shows new blocks as they come. Pages carry no style attributes and no inline scripts, so
// that the content security policy can forbid both.
//
// What others wrote (memos, references, names) is escaped by html/template, stands
// in its own direction (bdi), and shows characters that have no shape, or that turn
// text around, by their numbers. A URL that cannot be meant is answered with a page
// that says why, and 4xx.
package web

import (
	"bytes"
	"context"
	"errors"
	"log/slog"
	"net/http"
	"net/url"
	"strings"

	"github.com/danielgtaylor/huma/v2"

	"github.com/tallystick/tallystick/client/describe"
	"github.com/tallystick/tallystick/explorer"
	"github.com/tallystick/tallystick/explorer/api"
	"github.com/tallystick/tallystick/explorer/query"
)

// Policy is the content security policy of every page.
const Policy = "default-src 'none'; script-src 'self'; style-src 'self'; img-src 'self' data:; connect-src 'self'; " +
	"frame-ancestors 'none'; base-uri 'none'; form-action 'self'"

// Options are what pages need.
type Options struct {
	Queries *query.Reader
	// Proofs proves receipts; without it none is provable.
	Proofs explorer.Prover
	// OpenAPI is what the reference page shows.
	OpenAPI *huma.OpenAPI
	Log     *slog.Logger
}

// site has the pages.
type site struct {
	q        *query.Reader
	names    *names
	describe describe.Describer
	pages    pageSet
	files    *files
	openAPI  *huma.OpenAPI
	proofs   explorer.Prover
	log      *slog.Logger
}

// New makes the pages' handler.
func New(o Options) http.Handler {
	if o.Log == nil {
		o.Log = slog.New(slog.DiscardHandler)
	}
	s := &site{q: o.Queries, names: newNames(o.Queries), files: loadFiles(), openAPI: o.OpenAPI, proofs: o.Proofs, log: o.Log}
	s.describe.Names = s.names
	s.pages = parsePages(s.functions())
	mux := http.NewServeMux()
	for path, f := range map[string]handler{
		"/{$}":                 s.home,
		"/blocks":              s.blocks,
		"/blocks/{block}":      s.block,
		"/transactions":        s.transactions,
		"/transactions/{hash}": s.transaction,

		"/accounts":           s.accounts,
		"/accounts/{account}": s.account,

		"/accounts/{account}/statement": s.statement,

		"/assets":                 s.assets,
		"/assets/{asset}":         s.asset,
		"/holds":                  s.holds,
		"/holds/{hold}":           s.hold,
		"/members":                s.members,
		"/members/{member}":       s.member,
		"/validators":             s.validators,
		"/validators/{validator}": s.validator,
		"/proposals":              s.proposals,
		"/proposals/{proposal}":   s.proposal,
		"/search":                 s.search,

		// The addresses of EIP-3091, which wallets make of an explorer's.
		"/tx/{hash}":         goTo("/transactions/", "hash"),
		"/block/{block}":     goTo("/blocks/", "block"),
		"/token/{asset}":     goTo("/assets/", "asset"),
		"/address/{address}": s.address,

		"/network": s.network,
	} {
		mux.Handle("GET "+path, s.page(s.consistent(f)))
	}
	mux.Handle("GET /transactions/{hash}/proof", s.page(s.proof))
	mux.Handle("GET /api", s.page(s.reference))
	mux.HandleFunc("GET /static/{name}", s.files.serve)
	mux.HandleFunc("GET /favicon.ico", func(w http.ResponseWriter, r *http.Request) {
		http.Redirect(w, r, s.files.path("icon.svg"), http.StatusFound)
	})
	mux.HandleFunc("POST /theme", s.theme)
	mux.Handle("/", s.page(func(r *http.Request) (*view, error) {
		if r.Method != http.MethodGet && r.Method != http.MethodHead {
			return nil, &refusal{http.StatusMethodNotAllowed, "These pages can only be read."}
		}
		return nil, query.ErrNotFound
	}))
	return mux
}

// handler makes a page's content.
type handler func(*http.Request) (*view, error)

// consistent reads a page's content and the index status from one commit. The height that
// the page states is therefore exact, and a live page neither skips nor repeats a block.
// f holds a database connection, so it must not call the node or use s.names.
func (s *site) consistent(f handler) handler {
	return func(r *http.Request) (v *view, err error) {
		err = s.q.Together(r.Context(), func(ctx context.Context) error {
			status, err := s.q.Status(ctx)
			if err != nil {
				return err
			}
			if v, err = f(r.WithContext(ctx)); err == nil {
				v.status = status
			} else if errors.Is(err, query.ErrNotFound) {
				return &notFoundError{status}
			}
			return err
		})
		return v, err
	}
}

// goTo leads to the page of what a part of the path names.
func goTo(place, part string) handler {
	return func(r *http.Request) (*view, error) {
		return &view{moved: place + url.PathEscape(r.PathValue(part))}, nil
	}
}

// address leads to the page of whatever has an address: an asset, to a wallet a contract,
// or else an account.
func (s *site) address(r *http.Request) (*view, error) {
	a, err := addressIn(r, "address")
	if err != nil {
		return nil, err
	}
	_, err = s.q.Asset(r.Context(), a)
	switch {
	case err == nil:
		return &view{moved: "/assets/" + a.String()}, nil
	case errors.Is(err, query.ErrNotFound):
		return &view{moved: "/accounts/" + a.String()}, nil
	}
	return nil, err
}

// view is a page's content.
type view struct {
	name  string // of its template
	Title string
	Nav   string // the entry of the navigation that it belongs to
	Live  bool   // it follows new blocks
	Data  any
	moved string // in place of all that: where to go

	status *query.Status // of the commit that the content is from
}

// refusal is an error that the reader can do something about.
type refusal struct {
	status int
	reason string // a sentence
}

func (r *refusal) Error() string { return r.reason }

// frame is what every page has around its content.
type frame struct {
	*view
	Path   string        // of the page, for the way back from the theme's form
	Theme  string        // light, dark, or "" for the system's
	Query  string        // in the search box
	Status *query.Status // nil where the index does not answer
}

// page serves a page, or says why there is none.
func (s *site) page(f handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		status := http.StatusOK
		v, err := f(r)
		if err != nil {
			status, v = s.failure(r, err)
			if status == http.StatusServiceUnavailable {
				w.Header().Set("Retry-After", api.RetryNotIndexed)
			}
		} else if v.moved != "" {
			http.Redirect(w, r, v.moved, http.StatusFound)
			return
		}
		s.write(w, r, status, v)
	})
}

// failure is the page for an error.
func (s *site) failure(r *http.Request, err error) (int, *view) {
	var refused *refusal
	var invalid *query.InvalidError
	var behind *query.NotIndexedError
	var absent *notFoundError
	errorPage := func(code int, title, reason string) (int, *view) {
		return code, &view{name: "error", Title: title, Data: map[string]any{"Code": code, "Reason": reason}}
	}
	switch {
	case errors.As(err, &refused):
		return errorPage(refused.status, "This cannot be shown", refused.reason)
	case errors.As(err, &invalid):
		return errorPage(http.StatusBadRequest, "This cannot be shown", refuse(invalid.Field, invalid.Reason).Error())
	case errors.As(err, &behind):
		return errorPage(http.StatusServiceUnavailable, "Not indexed yet", "This page would be out of date, because "+behind.Error()+". Try again later.")
	case errors.As(err, &absent):
		code, v := errorPage(http.StatusNotFound, "Not found in the index", absent.reason(r))
		v.status = absent.status
		return code, v
	case errors.Is(err, query.ErrNotFound):
		return errorPage(http.StatusNotFound, "There is no such page", "This link leads to no page. The search above finds blocks, transactions, accounts, assets, members and proposals.")
	case r.Context().Err() != nil:
		return errorPage(http.StatusServiceUnavailable, "Too late", "The request ended before its answer was there.")
	}
	s.log.Error("explorer: the index does not answer", "path", r.URL.Path, "err", err)
	return errorPage(http.StatusInternalServerError, "The index does not answer", "This is a fault of the explorer, not of the ledger, and has been logged. Try again in a moment.")
}

// notFoundError is query.ErrNotFound with the status of the commit that was searched.
type notFoundError struct{ status *query.Status }

func (*notFoundError) Error() string { return query.ErrNotFound.Error() }

// reason never claims that the object does not exist: the index may be lagging.
func (e *notFoundError) reason(r *http.Request) string {
	coverage := query.AsOf{Height: e.status.Height, Time: e.status.BlockTime}.Coverage()
	if strings.HasPrefix(r.URL.Path, "/transactions/") {
		return "This transaction is not in the index: " + coverage + ". It may be pending or in a later block. " +
			"This does not prove that a payment failed, so check its outcome with a node before you pay again."
	}
	return "The requested item is not in the index: " + coverage + ". It may be in a later block, or may not exist on this network."
}

// write renders a page. A template that fails sends nothing of itself.
func (s *site) write(w http.ResponseWriter, r *http.Request, code int, v *view) {
	f := frame{view: v, Path: r.URL.RequestURI(), Theme: themeOf(r), Query: r.URL.Query().Get("q")}
	if f.Status = v.status; f.Status == nil {
		f.Status, _ = s.q.Status(r.Context())
	}
	var out bytes.Buffer
	if err := s.pages[v.name].ExecuteTemplate(&out, "layout", f); err != nil {
		s.log.Error("explorer: a page does not render", "page", v.name, "err", err)
		http.Error(w, "This page could not be made. It has been logged.", http.StatusInternalServerError)
		return
	}
	h := w.Header()
	h.Set("Content-Type", "text/html; charset=utf-8")
	h.Set("Cache-Control", "private, no-cache")
	h.Set("Vary", "Cookie")
	w.WriteHeader(code)
	w.Write(out.Bytes())
}

// themeCookie keeps the reader's choice. Scripts may change it.
const themeCookie = "theme"

// themeOf is the reader's choice: light, dark, or "" for what the system has.
func themeOf(r *http.Request) string {
	if c, err := r.Cookie(themeCookie); err == nil && (c.Value == "light" || c.Value == "dark") {
		return c.Value
	}
	return ""
}

// origins refuses forms that other sites send.
var origins = http.NewCrossOriginProtection()

// theme keeps the reader's choice, and goes back to the page.
func (s *site) theme(w http.ResponseWriter, r *http.Request) {
	const maxForm = 8 << 10
	r.Body = http.MaxBytesReader(w, r.Body, maxForm)
	refuse := func(code int, reason string) {
		_, v := s.failure(r, &refusal{code, reason})
		s.write(w, r, code, v)
	}
	if err := origins.Check(r); err != nil {
		refuse(http.StatusForbidden, "The form came from another site.")
		return
	}
	if err := r.ParseForm(); err != nil {
		refuse(http.StatusBadRequest, "The form cannot be read.")
		return
	}
	choice := r.PostForm.Get("theme")
	if choice != "light" && choice != "dark" {
		refuse(http.StatusBadRequest, "A theme is light or dark.")
		return
	}
	const year = 365 * 24 * 3600
	http.SetCookie(w, &http.Cookie{Name: themeCookie, Value: choice, Path: "/", MaxAge: year, SameSite: http.SameSiteLaxMode})
	http.Redirect(w, r, local(r.PostForm.Get("back")), http.StatusSeeOther)
}

// local is a path of this site, or its first page for anything else.
func local(path string) string {
	if !strings.HasPrefix(path, "/") || strings.HasPrefix(path, "//") || strings.ContainsAny(path, "\\\r\n\t\x00") {
		return "/"
	}
	return path
}
