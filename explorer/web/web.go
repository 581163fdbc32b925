// Package web renders the explorer's HTML pages, which assume no knowledge of blockchains.
//
// Every page is rendered on the server, works without JavaScript, and loads no third-party
// resources. A small script adds relative times, copy buttons and live updates. Pages have no style
// attributes or inline scripts, so the content security policy can forbid both.
//
// User-supplied text (memos, references and names) is escaped by html/template and isolated in bdi
// elements. Invisible characters and bidirectional controls are shown as code points. An invalid
// URL returns a 4xx page that explains the error. size.go limits the size of every page.
//
// A customer is a user whose API key is bound to accounts. routes.go declares which pages customers can open,
// package query restricts the data to their accounts, and viewer.go adapts names and links.
package web

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net/http"
	"net/url"
	"strings"
	"sync"

	"github.com/danielgtaylor/huma/v2"

	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/explorer"
	"github.com/tallystick/tallystick/explorer/api"
	"github.com/tallystick/tallystick/explorer/limit"
	"github.com/tallystick/tallystick/explorer/query"
	"github.com/tallystick/tallystick/rpc/apikey"
	"github.com/tallystick/tallystick/rpc/budget"
)

// Policy is the content security policy of every page.
const Policy = "default-src 'none'; script-src 'self'; style-src 'self'; img-src 'self' data:; connect-src 'self'; " +
	"frame-ancestors 'none'; base-uri 'none'; form-action 'self'"

// Options configure the pages.
type Options struct {
	Queries *query.Reader
	// Proofs supplies receipt proofs. If it is nil, no proofs are available.
	Proofs explorer.Prover
	// Mempool supplies pending transactions. If it is nil, the node counts as unavailable.
	Mempool explorer.Mempool
	// OpenAPI is the document that the reference page displays.
	OpenAPI *huma.OpenAPI
	// BasePath is the path under which a reverse proxy publishes the pages, such as /ledger. It is empty by default.
	BasePath string
	// OperatorName is the name at the top of a printable statement. It is optional.
	OperatorName string
	// NetworkID names the network while the index is empty or unavailable.
	NetworkID string
	// WalletRPC is the node URL that the Add network button gives to wallets. If it is empty, there is no such button.
	WalletRPC string
	// AddressBook supplies local labels, which are shown only if MaySeeNames accepts the request. Both are optional.
	AddressBook AddressBook
	MaySeeNames func(*http.Request) bool
	Log         *slog.Logger
}

// site implements the pages.
type site struct {
	q        *query.Reader
	names    *names
	pages    pageSet
	files    *files
	openAPI  *huma.OpenAPI
	proofs   explorer.Prover
	mempool  explorer.Mempool
	root     string // Options.BasePath
	operator string // Options.OperatorName
	log      *slog.Logger

	networkID, walletRPC string // see Options

	book        AddressBook // use it only if showsLabels is true
	maySeeNames func(*http.Request) bool
	labelled    pageSet // replaces pages if showsLabels is true

	// unusedPages returns templates that are never executed, because only such templates can be cloned.
	unusedPages func() pageSet

	publicHome, labelledHome sharedPage
}

// New returns the handler for all pages.
func New(o Options) http.Handler {
	s := newSite(o)
	return s.serve(s.routes())
}

func newSite(o Options) *site {
	o.Log = cmp.Or(o.Log, slog.New(slog.DiscardHandler))
	s := &site{
		q: o.Queries, names: &names{q: o.Queries}, files: loadFiles(o.BasePath), openAPI: o.OpenAPI, proofs: o.Proofs,
		root: o.BasePath, operator: o.OperatorName, log: o.Log, book: o.AddressBook, maySeeNames: o.MaySeeNames, mempool: o.Mempool,
		networkID: o.NetworkID, walletRPC: o.WalletRPC,
	}
	s.pages = parsePages(s.functions())
	s.unusedPages = sync.OnceValue(func() pageSet { return parsePages(s.functions()) })
	if s.book != nil {
		s.labelled = s.labelledPages()
	}
	return s
}

// handler builds a page's content.
type handler func(*http.Request) (*view, error)

// site.consistent wraps the handler f, and reads a page's content and the index status from one database
// snapshot. The height that the page states is therefore exact, and a live page neither skips nor repeats a
// block. f holds a database connection, so it must not call the node or use s.names.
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

// redirect returns a handler that redirects to prefix + r.PathValue(part).
func redirect(prefix, part string) handler {
	return func(r *http.Request) (*view, error) {
		return &view{location: prefix + url.PathEscape(r.PathValue(part))}, nil
	}
}

// site.address redirects to the asset page if the address belongs to an asset, and otherwise to the account
// page. Wallets treat an asset as a contract, so they link to it by address.
func (s *site) address(r *http.Request) (*view, error) {
	a, err := addressIn(r, "address")
	if err != nil {
		return nil, err
	}
	_, err = s.q.Asset(r.Context(), a)
	switch {
	case err == nil:
		return &view{location: "/assets/" + a.String()}, nil
	case errors.Is(err, query.ErrNotFound):
		return &view{location: "/accounts/" + a.String()}, nil
	}
	return nil, err
}

// view is a page's content.
type view struct {
	name     string // the template's name, or a key of fullViews
	Title    string
	Nav      string          // the navigation entry to highlight
	Live     bool            // the page shows new blocks as they arrive
	Awaited  *crypto.Address // the missing account that a 404 page follows
	Data     any
	code     int    // the HTTP status, if it is not 200
	location string // if set, redirect to this path instead of rendering
	streamed bool   // the page can be too long to buffer; see IsExport

	status *query.Status // read from the same snapshot as the content
}

// clientError is an error to show to the user, with its HTTP status.
type clientError struct {
	status int
	reason string // a sentence
}

func (r *clientError) Error() string { return r.reason }

// frame is the data of the layout template.
type frame struct {
	*view
	Path   string        // the theme form returns to this path
	Theme  string        // light, dark, or "" for the system default
	Query  string        // the text in the search box
	Status *query.Status // nil if the index is unavailable
	Labels bool          // the page shows names from the address book
	Key    *apikey.Key   // the signed-in user's key; nil if the explorer requires none
}

// page adapts a handler to HTTP. It can call the handler several times; see size.go.
func (s *site) page(f handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		fit(r, func(r *http.Request) bool { return s.respond(w, r, f) })
	})
}

// respond sends the handler's page, or an error page if the handler fails. Its result is that of site.write.
func (s *site) respond(w http.ResponseWriter, r *http.Request, f handler) (sent bool) {
	status := http.StatusOK
	var v *view
	err := limit.Memory(r.Context()).Do(r.Context(), budget.Patience, func() (err error) {
		v, err = f(r)
		return err
	})
	if err != nil {
		status, v = s.failure(r, err)
		if status == http.StatusServiceUnavailable {
			w.Header().Set("Retry-After", api.RetryNotIndexed)
		}
	} else if v.location != "" {
		w.Header().Set("Cache-Control", "private, no-store") // the target can depend on the address book
		http.Redirect(w, r, s.root+v.location, http.StatusFound)
		return true
	}
	return s.write(w, r, cmp.Or(v.code, status), v)
}

// site.failure returns the HTTP status and the error page for an error.
func (s *site) failure(r *http.Request, err error) (int, *view) {
	var refused *clientError
	var invalid *query.InvalidError
	var behind *query.NotIndexedError
	var absent *notFoundError
	var full *budget.FullError
	errorPage := func(code int, title, reason string) (int, *view) {
		return code, &view{name: "error", Title: title, Data: map[string]any{"Code": code, "Reason": reason}}
	}
	switch {
	case errors.As(err, &refused):
		return errorPage(refused.status, "Cannot show this page", refused.reason)
	case errors.Is(err, query.ErrForbidden):
		return errorPage(http.StatusForbidden, "Not available with your key", "Your key shows only your own accounts, with their "+
			"payments, holds, allowances and statements. If you need access to another account, ask the provider of your key.")
	case errors.As(err, &invalid):
		return errorPage(http.StatusBadRequest, "Cannot show this page", invalidParam(invalid.Field, invalid.Reason).Error())
	case errors.As(err, &behind):
		return errorPage(http.StatusServiceUnavailable, "Not indexed yet", "This page would be out of date, because "+behind.Error()+". Try again later.")
	case errors.As(err, &full):
		return errorPage(http.StatusServiceUnavailable, "The explorer is busy", "This page cannot be shown now, because "+full.Error()+". Try again in a moment.")
	case errors.As(err, &absent):
		code, v := errorPage(http.StatusNotFound, "Not found in the index", absent.reason(r))
		if v.status = absent.status; isCustomer(r) {
			v.Title = "Not found in your accounts"
		}
		return code, v
	case errors.Is(err, query.ErrNotFound) && isCustomer(r):
		return errorPage(http.StatusNotFound, "Page not found", "This page does not exist. Use the search box to find a payment.")
	case errors.Is(err, query.ErrNotFound):
		return errorPage(http.StatusNotFound, "Page not found",
			"This page does not exist. Use the search box to find a block, transaction, account, asset, member or proposal.")
	case errors.Is(err, query.ErrSchemaChanged):
		return errorPage(http.StatusServiceUnavailable, "The index is unavailable",
			"The index has the format of another release, so the operator must upgrade or restart this explorer. The ledger is not affected.")
	case r.Context().Err() != nil:
		return errorPage(http.StatusServiceUnavailable, "Request timed out", "The page took too long to load. Try again in a moment.")
	}
	s.log.Error("explorer: index query failed", "path", r.URL.Path, "err", err)
	if errors.Is(err, query.ErrCorrupt) {
		return errorPage(http.StatusInternalServerError, "The index is corrupt",
			"This page cannot be shown, because "+query.ErrCorrupt.Error()+". The ledger is not affected.")
	}
	return errorPage(http.StatusInternalServerError, "The index is unavailable",
		"The explorer could not read its index, and has logged the error. The ledger is not affected. "+
			"Try again in a moment.")
}

// notFoundError is query.ErrNotFound with the index status at the time of the lookup.
type notFoundError struct{ status *query.Status }

func (*notFoundError) Error() string { return query.ErrNotFound.Error() }

func (e *notFoundError) coverage() string {
	return query.AsOf{Height: e.status.Height, Time: e.status.BlockTime}.Coverage()
}

// notFoundError.reason returns the text of the 404 page. It never claims that the object does not exist,
// because the index may be lagging.
func (e *notFoundError) reason(r *http.Request) string {
	coverage := e.coverage()
	if isCustomer(r) {
		return "Nothing in your accounts matches this link: " + coverage + ". The item may be pending or in a later block, " +
			"may concern only other accounts, or may not exist. This does not prove that a payment failed, " +
			"so check its outcome in your wallet or with your provider before you pay again."
	}
	if strings.HasPrefix(r.URL.Path, "/transactions/") {
		return "This transaction is not in the index: " + coverage + ". It may be pending or in a later block. " +
			"This does not prove that nothing was paid, so check its outcome with a node before you pay again."
	}
	return "The requested item is not in the index: " + coverage + ". It may be in a later block, or may not exist on this network."
}

// write renders a page and sends it. It sends nothing if the page is too large and can be built with fewer rows.
func (s *site) write(w http.ResponseWriter, r *http.Request, code int, v *view) (sent bool) {
	f := frame{view: v, Path: r.URL.RequestURI(), Theme: themeOf(r), Query: r.URL.Query().Get("q"), Labels: s.showsLabels(r)}
	f.Key = apikey.FromContext(r.Context())
	if f.Status = v.status; f.Status == nil {
		f.Status, _ = s.q.Status(r.Context())
	}
	if v.streamed {
		s.stream(r.Context(), w, f)
		return true
	}
	page, err := s.render(r.Context(), f)
	if errors.Is(err, errTooLarge) {
		return false
	}
	if err != nil {
		s.log.Error("explorer: failed to render a page", "page", v.name, "err", err)
		http.Error(w, "This page could not be displayed. The error has been logged.", http.StatusInternalServerError)
		return true
	}
	send(w, code, page, f.Labels)
	return true
}

// render renders a page into a buffer, so that a failing template sends no partial output.
func (s *site) render(ctx context.Context, f frame) ([]byte, error) {
	out := pageBuffer{limited: canShrink(ctx)}
	err := s.execute(ctx, &out, f)
	return out.page.Bytes(), err
}

func (s *site) execute(ctx context.Context, w io.Writer, f frame) error {
	if apikey.BindingOf(ctx) != nil {
		page, err := s.customerPage(ctx, f.name)
		if err != nil {
			return err
		}
		return page.ExecuteTemplate(w, "layout", f)
	}
	pages := s.pages
	if f.Labels {
		pages = s.labelled
	}
	return pages[f.name].ExecuteTemplate(w, "layout", f)
}

// IsExport reports whether a request is for a statement or a complete receipt. These can be too long to buffer.
func IsExport(r *http.Request) bool {
	path := r.URL.Path
	return strings.HasPrefix(path, "/accounts/") && strings.HasSuffix(path, "/statement") ||
		strings.HasPrefix(path, "/transactions/") && strings.HasSuffix(path, "/proof") && isComplete(r)
}

// isComplete reports whether a request asks for all pages of a statement or receipt as one document for printing.
func isComplete(r *http.Request) bool { return r.URL.Query().Get("complete") == "1" }

// stream sends a page while it is rendered. If that fails, it aborts the connection.
func (s *site) stream(ctx context.Context, w http.ResponseWriter, f frame) {
	send(w, http.StatusOK, nil, f.Labels)
	out := api.Stream(w)
	err := s.execute(ctx, out, f)
	if err == nil {
		err = out.Flush()
	}
	if err != nil {
		s.log.Warn("explorer: failed to send a page", "page", f.name, "err", err)
		panic(http.ErrAbortHandler)
	}
}

// send sends a page. Shared caches must not store the page. If the page can contain labels, no cache may store it.
func send(w http.ResponseWriter, code int, page []byte, labels bool) {
	h := w.Header()
	h.Set("Content-Type", "text/html; charset=utf-8")
	h.Set("Cache-Control", "private, no-cache")
	if labels {
		h.Set("Cache-Control", "private, no-store")
	}
	h.Add("Vary", "Cookie")
	w.WriteHeader(code)
	w.Write(page)
}

// themeCookie stores the user's theme. The script also sets it, so it is not HttpOnly.
const themeCookie = "theme"

// themeOf returns the user's theme: light, dark, or "" for the system default.
func themeOf(r *http.Request) string {
	if c, err := r.Cookie(themeCookie); err == nil && (c.Value == "light" || c.Value == "dark") {
		return c.Value
	}
	return ""
}

// The `origins` check rejects cross-origin form submissions.
var origins = http.NewCrossOriginProtection()

// crossOriginReason explains why `origins` rejected a form. Browsers omit Sec-Fetch-Site over plain HTTP, and the check
// then compares Origin with Host, which a proxy can have changed.
func crossOriginReason(r *http.Request) string {
	if r.Header.Get("Sec-Fetch-Site") != "" {
		return "The form was submitted from another site, so the explorer ignored it."
	}
	return fmt.Sprintf("The explorer ignored the form, because its origin %q does not match the Host header %q. "+
		"Either the form was submitted from another site, or a proxy changed that header. "+
		"A proxy must forward the Host header with its port (nginx: proxy_set_header Host $http_host).", r.Header.Get("Origin"), r.Host)
}

// theme stores the user's theme and redirects back to the page.
func (s *site) theme(w http.ResponseWriter, r *http.Request) {
	const maxForm = 8 << 10
	r.Body = http.MaxBytesReader(w, r.Body, maxForm)
	reject := func(code int, reason string) {
		_, v := s.failure(r, &clientError{code, reason})
		s.write(w, r, code, v)
	}
	if err := origins.Check(r); err != nil {
		reject(http.StatusForbidden, crossOriginReason(r))
		return
	}
	if err := r.ParseForm(); err != nil {
		reject(http.StatusBadRequest, "The form is malformed.")
		return
	}
	choice := r.PostForm.Get("theme")
	if choice != "light" && choice != "dark" {
		reject(http.StatusBadRequest, "The theme must be light or dark.")
		return
	}
	const year = 365 * 24 * 3600
	http.SetCookie(w, &http.Cookie{Name: themeCookie, Value: choice, Path: cmp.Or(s.root, "/"), MaxAge: year, SameSite: http.SameSiteLaxMode})
	http.Redirect(w, r, s.root+localPath(r.PostForm.Get("back")), http.StatusSeeOther)
}

// localPath returns path if it is on this site, and "/" otherwise.
func localPath(path string) string {
	if !strings.HasPrefix(path, "/") || strings.HasPrefix(path, "//") || strings.ContainsAny(path, "\\\r\n\t\x00") {
		return "/"
	}
	return path
}
