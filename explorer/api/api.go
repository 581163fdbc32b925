// Package api is the explorer's REST API, under /api/v1.
//
// Every operation reads the index through query.Reader; none changes anything.
// The OpenAPI 3.1 document is made from the types and the parameters that the
// operations declare (by huma), so that it cannot say what they do not do.
//
// Errors are problem+json (RFC 9457): 404 where there is no such thing, 422 where a
// parameter cannot be meant, with the parameter's name and a reason, and 400 where
// the request itself cannot be read. A 500 is a fault here or in the database, never
// an answer to what a caller wrote.
//
// Every answer comes from one commit of the index and states its height (height.go). A
// request for a past time that the index has not reached fails with 503.
//
// What can never change (a block; a transaction that spent its nonce) may be cached
// for ever. Everything else may be kept, and must be asked for again with its ETag,
// which package server in front of this one makes and compares.
package api

import (
	"context"
	"encoding/json"
	"errors"
	"log/slog"
	"net/http"

	"github.com/danielgtaylor/huma/v2"
	"github.com/danielgtaylor/huma/v2/adapters/humago"

	"github.com/tallystick/tallystick/explorer"
	"github.com/tallystick/tallystick/explorer/query"
)

// Prefix is where the operations are.
const Prefix = "/api/v1"

// DocumentPath is where the OpenAPI document is.
const DocumentPath = Prefix + "/openapi.json"

// Options are what an API needs.
type Options struct {
	Queries *query.Reader
	// Proofs proves receipts; without it none is provable.
	Proofs explorer.Prover
	// Events answers Prefix + "/events", which the document describes.
	Events http.Handler
	// Version is the program's, for the document.
	Version string
	Log     *slog.Logger
}

// API serves the operations and their document.
type API struct {
	handler  http.Handler
	huma     huma.API
	document []byte
}

// server has the operations.
type server struct {
	q      *query.Reader
	proofs explorer.Prover
	log    *slog.Logger
}

// New makes the API.
func New(o Options) *API {
	if o.Log == nil {
		o.Log = slog.New(slog.DiscardHandler)
	}
	registry := huma.NewMapRegistry("#/components/schemas/", huma.DefaultSchemaNamer)
	nameTypes(registry)
	config := huma.Config{
		OpenAPI: &huma.OpenAPI{
			OpenAPI: "3.1.0",
			Info: &huma.Info{
				Title:       "Tallystick explorer",
				Version:     o.Version,
				Description: description,
				License:     &huma.License{Name: "Apache-2.0", Identifier: "Apache-2.0"},
			},
			Tags:       tags,
			Components: &huma.Components{Schemas: registry},
		},
		Formats:                      huma.DefaultFormats,
		DefaultFormat:                "application/json",
		RejectUnknownQueryParameters: true,
		Transformers:                 []huma.Transformer{onlyChosen},
	}
	mux := http.NewServeMux()
	a := &API{huma: humago.New(mux, config)}
	s := &server{q: o.Queries, proofs: o.Proofs, log: o.Log}
	s.chain(a.huma)
	s.proof(a.huma)
	s.money(a.huma)
	s.holdings(a.huma)
	s.govern(a.huma)
	s.network(a.huma)
	describeEvents(a.huma.OpenAPI())
	completeSchemas(registry)
	a.document = writeDocument(a.huma.OpenAPI())
	if o.Events != nil {
		mux.Handle("GET "+Prefix+"/events", o.Events)
	}
	mux.HandleFunc("GET "+DocumentPath, func(w http.ResponseWriter, _ *http.Request) {
		w.Header().Set("Content-Type", "application/vnd.oai.openapi+json;version=3.1")
		w.Header().Set("Cache-Control", revalidate)
		w.Write(a.document)
	})
	mux.HandleFunc("/", func(w http.ResponseWriter, r *http.Request) { unknown(w, r, mux) })
	a.handler = mux
	return a
}

// Document is the OpenAPI document in JSON. It must not be changed.
func (a *API) Document() []byte { return a.document }

// OpenAPI is the document as values, for the reference page.
func (a *API) OpenAPI() *huma.OpenAPI { return a.huma.OpenAPI() }

// ServeHTTP implements http.Handler.
func (a *API) ServeHTTP(w http.ResponseWriter, r *http.Request) { a.handler.ServeHTTP(w, r) }

// Lifetimes of answers, as Cache-Control says them.
const (
	forever    = "public, max-age=31536000, immutable"
	lasting    = "public, max-age=3600" // of a height: another network may come to stand at this address
	revalidate = "public, no-cache"
)

// answer is what every operation answers with.
type answer[T any] struct {
	CacheControl string `header:"Cache-Control" doc:"How long the answer may be kept"`
	Height       uint64 `header:"Tally-Height" doc:"The last block that the answer reflects"`
	Body         T
}

// current is an answer that may be another one in a moment.
func current[T any](v *T, err error) (*answer[T], error) {
	if err != nil {
		return nil, err
	}
	return &answer[T]{CacheControl: revalidate, Body: *v}, nil
}

// series are samples over time, the oldest first.
type series[T any] struct {
	query.Stamp
	Items []T `json:"items"`
}

// sampled is a series of at most as many samples as were asked for.
func sampled[T any](points []T, err error) (*answer[series[T]], error) {
	return current(&series[T]{Items: points}, err)
}

// read registers an operation that is answered from one commit of the index.
func read[I, O any](a huma.API, s *server, op huma.Operation, f func(context.Context, *I) (*O, error)) {
	register(a, s, op, s.q.Together, f)
}

// forward registers an operation that calls the node. It holds no database connection
// during the call.
func forward[I, O any](a huma.API, s *server, op huma.Operation, f func(context.Context, *I) (*O, error)) {
	register(a, s, op, func(ctx context.Context, ask func(context.Context) error) error { return ask(ctx) }, f)
}

// register runs f inside scope, adds the height to its answer, and turns errors into problems.
func register[I, O any](a huma.API, s *server, op huma.Operation, scope func(context.Context, func(context.Context) error) error, f func(context.Context, *I) (*O, error)) {
	op.Method, op.Path = http.MethodGet, Prefix+op.Path
	op.Errors = append(op.Errors, http.StatusBadRequest, http.StatusNotFound, http.StatusUnprocessableEntity, http.StatusTooManyRequests, http.StatusServiceUnavailable)
	choosable[O](a, &op)
	huma.Register(a, op, func(ctx context.Context, in *I) (out *O, err error) {
		var at query.AsOf
		err = scope(ctx, func(ctx context.Context) (err error) {
			// Read the height first, so that a 404 never names a block that f did not search.
			if at, err = s.q.AsOf(ctx); err != nil {
				return err
			}
			if out, err = f(ctx, in); err != nil {
				return err
			}
			at, err = s.q.AsOf(ctx) // f may have made the answer provisional
			return err
		})
		if err != nil {
			return nil, s.problem(ctx, op.OperationID, at, err)
		}
		if answer, ok := any(out).(interface{ stamp(query.AsOf) }); ok { // an export sets its own headers
			answer.stamp(at)
		}
		return out, nil
	})
}

// problem is what a caller is told of an error.
func (s *server) problem(ctx context.Context, operation string, tip query.AsOf, err error) error {
	var status huma.StatusError
	var invalid *query.InvalidError
	var behind *query.NotIndexedError
	switch {
	case errors.As(err, &status):
		return err // with its headers
	case errors.Is(err, query.ErrNotFound):
		return notFound(tip)
	case errors.As(err, &behind):
		return notIndexed(behind)
	case errors.As(err, &invalid):
		return wrong(invalid.Field, "", invalid.Reason)
	case ctx.Err() != nil:
		return huma.NewError(http.StatusServiceUnavailable, "the request ended before its answer was there")
	}
	s.log.Error("explorer: the index does not answer", "operation", operation, "err", err)
	return huma.Error500InternalServerError("the index does not answer; this has been logged")
}

// wrong is the problem of a parameter.
func wrong(name string, value any, reason string) error {
	return huma.Error422UnprocessableEntity("validation failed", &huma.ErrorDetail{Location: name, Message: reason, Value: value})
}

// unknown answers where there is no operation.
func unknown(w http.ResponseWriter, r *http.Request, mux *http.ServeMux) {
	status, text := http.StatusNotFound, "there is no such operation; the reference is at /api"
	get := r.Clone(r.Context())
	get.Method = http.MethodGet
	if _, pattern := mux.Handler(get); pattern != "/" && r.Method != http.MethodGet && r.Method != http.MethodHead {
		w.Header().Set("Allow", "GET, HEAD")
		status, text = http.StatusMethodNotAllowed, "this API is read only: use GET"
	}
	Problem(w, status, text)
}

// Problem writes a problem+json answer, for what is refused before an operation.
func Problem(w http.ResponseWriter, status int, detail string) {
	body, err := json.Marshal(struct {
		Title  string `json:"title"`
		Status int    `json:"status"`
		Detail string `json:"detail"`
	}{http.StatusText(status), status, detail})
	if err != nil {
		panic("api: a string does not marshal: " + err.Error())
	}
	w.Header().Set("Content-Type", "application/problem+json")
	w.Header().Set("Cache-Control", "no-store")
	w.WriteHeader(status)
	w.Write(append(body, '\n'))
}
