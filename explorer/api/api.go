// Package api is the explorer's REST API, under /api/v1.
//
// Every operation is read-only and queries the index through query.Reader. huma generates the
// OpenAPI 3.1 document from the operations' types, so the document matches the implementation.
//
// Errors are problem+json (RFC 9457): 404 if the object is not found, 422 for an invalid parameter (with its
// name and the reason), and 400 for a malformed request. A 500 indicates a bug or a database failure, and is
// never caused by the caller's input.
//
// Every response is read from one database snapshot and states the last block that it reflects (height.go). A
// request for a past time that the index has not reached fails with 503.
//
// Package server authenticates requests. routes.go declares what a key that is bound to accounts gets from each
// operation; a denial is a 403.
//
// Immutable objects (blocks, and transactions that spent their nonce) can be cached. Other
// responses must be revalidated with their ETag, which package server generates and compares.
package api

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"log/slog"
	"net/http"
	"strings"

	"github.com/danielgtaylor/huma/v2"
	"github.com/danielgtaylor/huma/v2/adapters/humago"

	"github.com/tallystick/tallystick/explorer"
	"github.com/tallystick/tallystick/explorer/limit"
	"github.com/tallystick/tallystick/explorer/query"
	"github.com/tallystick/tallystick/rpc/apikey"
	"github.com/tallystick/tallystick/rpc/budget"
)

// Prefix is the path prefix of all operations.
const Prefix = "/api/v1"

// DocumentPath is the path of the OpenAPI document.
const DocumentPath = Prefix + "/openapi.json"

// Options configure an API.
type Options struct {
	Queries *query.Reader
	// Proofs supplies receipt proofs. If it is nil, no proofs are available.
	Proofs explorer.Prover
	// Mempool supplies pending transactions. If it is nil, the node counts as unavailable.
	Mempool explorer.Mempool
	// Events handles Prefix + "/events".
	Events http.Handler
	// Version is the release number to show in the OpenAPI document.
	Version string
	// BasePath is the path under which a reverse proxy publishes the explorer, such as /ledger. It is empty by default.
	BasePath string
	Log      *slog.Logger
}

// API serves the operations and their document.
type API struct {
	mux      *http.ServeMux
	huma     huma.API
	document []byte
	policies map[string]apikey.Policy // by http.ServeMux pattern
}

// server implements the operations.
type server struct {
	q       *query.Reader
	proofs  explorer.Prover
	mempool explorer.Mempool
	log     *slog.Logger
}

// New returns an API with all operations registered.
func New(o Options) *API {
	o.Log = cmp.Or(o.Log, slog.New(slog.DiscardHandler))
	registry := huma.NewMapRegistry("#/components/schemas/", huma.DefaultSchemaNamer)
	registerAliases(registry)
	config := huma.Config{
		OpenAPI: &huma.OpenAPI{
			OpenAPI: "3.1.0",
			Info: &huma.Info{
				Title:       "Tallystick explorer",
				Version:     o.Version,
				Description: description,
				License:     &huma.License{Name: "Apache-2.0", Identifier: "Apache-2.0"},
			},
			Components: &huma.Components{Schemas: registry},
		},
		Formats:       formats,
		DefaultFormat: "application/json",
		Transformers:  []huma.Transformer{transform},
	}
	if o.BasePath != "" {
		config.Servers = []*huma.Server{{URL: o.BasePath}}
	}
	mux := http.NewServeMux()
	a := &API{mux: mux, huma: humago.New(mux, config), policies: map[string]apikey.Policy{"GET " + DocumentPath: apikey.Allowed}}
	s := &server{q: o.Queries, proofs: o.Proofs, mempool: o.Mempool, log: o.Log}
	for _, group := range s.routes() {
		config.Tags = append(config.Tags, &huma.Tag{Name: group.name, Description: group.description})
		for _, r := range group.routes {
			r.Method = http.MethodGet
			r.Path = Prefix + r.path
			r.Tags = []string{group.name}
			a.policies["GET "+r.Path] = r.bound
			r.register(a.huma, s, r.Operation)
		}
	}
	a.describeAccess(a.huma.OpenAPI())
	completeSchemas(registry)
	a.document = writeDocument(a.huma.OpenAPI())
	if o.Events != nil {
		mux.Handle("GET "+Prefix+"/events", o.Events)
	}
	mux.HandleFunc("GET "+DocumentPath, func(w http.ResponseWriter, _ *http.Request) {
		w.Header().Set("Content-Type", "application/vnd.oai.openapi+json;version=3.1")
		w.Header().Set("Cache-Control", cacheRevalidate)
		w.Write(a.document)
	})
	mux.HandleFunc(unknownPattern, func(w http.ResponseWriter, r *http.Request) { serveUnknown(w, r, mux, o.BasePath) })
	return a
}

// Document returns the OpenAPI document as JSON. The caller must not modify it.
func (a *API) Document() []byte { return a.document }

// OpenAPI returns the document's model, for the reference page.
func (a *API) OpenAPI() *huma.OpenAPI { return a.huma.OpenAPI() }

// ServeHTTP implements http.Handler.
func (a *API) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	if !a.admits(r) {
		Problem(w, http.StatusForbidden, deniedRoute)
		return
	}
	a.mux.ServeHTTP(w, r)
}

// Cache-Control values.
const (
	cacheImmutable  = "public, max-age=31536000, immutable"
	cacheOneHour    = "public, max-age=3600" // for a block by height: the server may later serve another network
	cacheRevalidate = "public, no-cache"
)

// response is an operation's body and headers.
type response[T any] struct {
	CacheControl string `header:"Cache-Control" doc:"How long the response can be cached"`
	Height       uint64 `header:"Tally-Height" doc:"The last block that the response reflects"`
	Body         T
}

// The `current` function wraps a result that can change with the next block.
func current[T any](v *T, err error) (*response[T], error) {
	if err != nil {
		return nil, err
	}
	return &response[T]{CacheControl: cacheRevalidate, Body: *v}, nil
}

// series is a list of samples, oldest first.
type series[T any] struct {
	query.Stamp
	Items []T `json:"items"`
}

// The `sampled` function returns a response that contains the samples as a series.
func sampled[T any](points []T, err error) (*response[series[T]], error) {
	return current(&series[T]{Items: points}, err)
}

// A registration adds an operation and its handler to an API.
type registration func(huma.API, *server, huma.Operation)

// The `read` function serves an operation from one database snapshot.
func read[I, O any](f func(context.Context, *I) (*O, error)) registration {
	return func(a huma.API, s *server, op huma.Operation) { register(a, s, op, s.q.Together, f) }
}

// The `forward` function serves an operation that calls the node. It holds no database connection during the call.
func forward[I, O any](f func(context.Context, *I) (*O, error)) registration {
	direct := func(ctx context.Context, run func(context.Context) error) error { return run(ctx) }
	return func(a huma.API, s *server, op huma.Operation) { register(a, s, op, direct, f) }
}

// register adds an operation that runs f inside the `scope` function, adds the height to f's response, and
// converts errors to problem+json responses. If f finds no memory, it runs again after a wait outside that scope.
func register[I, O any](
	a huma.API,
	s *server,
	op huma.Operation,
	scope func(context.Context, func(context.Context) error) error,
	f func(context.Context, *I) (*O, error),
) {
	op.Errors = append(op.Errors, http.StatusBadRequest, http.StatusNotFound, http.StatusUnprocessableEntity,
		http.StatusTooManyRequests, http.StatusServiceUnavailable)
	op.Middlewares = append(op.Middlewares, checkQuery(a))
	addFieldsParam[O](a, &op)
	huma.Register(a, op, func(ctx context.Context, in *I) (out *O, err error) {
		var at query.AsOf
		run := func(ctx context.Context) (err error) {
			// Read the height first, so that a 404 never claims to cover a block that f did not search.
			if at, err = s.q.AsOf(ctx); err != nil {
				return err
			}
			if param, ok := any(in).(pathParam); ok {
				p := s.parser(ctx)
				if param.resolve(p); p.err != nil {
					return p.err
				}
			}
			if out, err = f(ctx, in); err != nil {
				return err
			}
			at, err = s.q.AsOf(ctx) // f may have made the response provisional
			return err
		}
		err = limit.Memory(ctx).Do(ctx, budget.Patience, func() error {
			if list, ok := any(in).(interface{ page() query.Page }); ok {
				if err := list.page().Reserve(ctx); err != nil {
					return err
				}
			}
			return scope(ctx, run)
		})
		if err != nil {
			return nil, s.problem(ctx, op.OperationID, at, err)
		}
		if response, ok := any(out).(interface{ stamp(query.AsOf) }); ok { // an export sets its own headers
			response.stamp(at)
		}
		return out, nil
	})
}

// RetryBusy is the Retry-After value, in seconds, for a *budget.FullError.
const RetryBusy = "1"

// server.problem converts an error to the problem+json response that the client receives.
func (s *server) problem(ctx context.Context, operation string, tip query.AsOf, err error) error {
	var status huma.StatusError
	var invalid *query.InvalidError
	var behind *query.NotIndexedError
	var full *budget.FullError
	switch {
	case errors.As(err, &status):
		return err // keeps its headers
	case errors.Is(err, query.ErrSchemaChanged):
		return huma.ErrorWithHeaders(huma.Error503ServiceUnavailable(query.ErrSchemaChanged.Error()+"; its operator must upgrade or restart it"),
			http.Header{"Retry-After": {RetryNotIndexed}, "Cache-Control": {"no-store"}})
	case errors.Is(err, query.ErrNotFound):
		successor, _ := s.q.IsSuccessor(ctx) // the response is a 404 even if this query fails
		return notFound(tip, successor)
	case errors.Is(err, query.ErrForbidden), errors.Is(err, query.ErrPartial):
		return huma.Error403Forbidden(err.Error())
	case errors.As(err, &behind):
		return notIndexed(behind)
	case errors.As(err, &full):
		return huma.ErrorWithHeaders(huma.Error503ServiceUnavailable(full.Error()+"; try again shortly"),
			http.Header{"Retry-After": {RetryBusy}, "Cache-Control": {"no-store"}})
	case errors.Is(err, query.ErrNodeUnavailable):
		s.log.Debug("explorer: failed to read the node's mempool", "err", err)
		return huma.Error502BadGateway(query.ErrNodeUnavailable.Error() + "; try again later")
	case errors.As(err, &invalid):
		return invalidParam(invalid.Field, "", invalid.Reason)
	case ctx.Err() != nil:
		return huma.NewError(http.StatusServiceUnavailable, "the request timed out or was cancelled; try again")
	}
	s.log.Error("explorer: index query failed", "operation", operation, "err", err)
	if errors.Is(err, query.ErrCorrupt) {
		return huma.Error500InternalServerError(query.ErrCorrupt.Error())
	}
	return huma.Error500InternalServerError("the index query failed; the explorer's log has the cause")
}

// invalidParam returns the 422 problem for a parameter.
func invalidParam(name string, value any, reason string) error {
	return huma.Error422UnprocessableEntity("validation failed", &huma.ErrorDetail{Location: name, Message: reason, Value: value})
}

// Handles reports whether a request is for the API, as opposed to the pages.
func Handles(r *http.Request) bool {
	return r.URL.Path == Prefix || strings.HasPrefix(r.URL.Path, Prefix+"/") || isEtherscan(r)
}

// isEtherscan reports whether a request is meant for Etherscan's API, whose path is that of the reference page.
// A POST request can have its parameters in the body.
func isEtherscan(r *http.Request) bool {
	path := strings.TrimSuffix(r.URL.Path, "/")
	return (path == "/api" || path == "/v2/api") && (r.Method == http.MethodPost || r.URL.Query().Has("module"))
}

// serveUnknown handles requests that match no operation.
func serveUnknown(w http.ResponseWriter, r *http.Request, mux *http.ServeMux, basePath string) {
	status, text := http.StatusNotFound, "unknown endpoint; see the API reference at "+basePath+"/api"
	if isEtherscan(r) {
		text = "this explorer does not implement the Etherscan API; use the REST API at " + basePath + Prefix +
			", whose reference is at " + basePath + "/api"
	}
	get := r.Clone(r.Context())
	get.Method = http.MethodGet
	if _, pattern := mux.Handler(get); pattern != unknownPattern && r.Method != http.MethodGet && r.Method != http.MethodHead {
		w.Header().Set("Allow", "GET, HEAD")
		status, text = http.StatusMethodNotAllowed, "this API is read-only: use GET"
	}
	Problem(w, status, text)
}

// Problem writes a problem+json response for an error that occurs outside an operation.
func Problem(w http.ResponseWriter, status int, detail string) {
	w.Header().Set("Content-Type", "application/problem+json")
	w.Header().Set("Cache-Control", "no-store")
	w.WriteHeader(status)
	json.NewEncoder(w).Encode(huma.ErrorModel{Title: http.StatusText(status), Status: status, Detail: detail})
}
