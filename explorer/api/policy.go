package api

import (
	"net/http"

	"github.com/danielgtaylor/huma/v2"

	"github.com/tallystick/tallystick/rpc/apikey"
)

// unknownPattern matches the requests that no route matches.
const unknownPattern = "/"

// Policies returns the policy of every route, keyed by its http.ServeMux pattern. The caller must not modify the result.
func (a *API) Policies() map[string]apikey.Policy { return a.policies }

// admits reports whether the request's key may use the route. It runs before any parameter is parsed.
func (a *API) admits(r *http.Request) bool {
	if apikey.BindingOf(r.Context()) == nil {
		return true
	}
	_, pattern := a.mux.Handler(r)
	return pattern == unknownPattern || a.policies[pattern].Admits()
}

const deniedRoute = "this operation is not available to an API key that is bound to accounts; " +
	"use /payments or /accounts/{account}/statement for your own accounts"

// PolicyExtension is the OpenAPI extension of an operation that names its policy.
const PolicyExtension = "x-bound-key"

// describeAccess adds authentication and each operation's policy to the document. The document is the same
// whether or not the explorer requires keys, so it declares the bearer token as optional.
func (a *API) describeAccess(o *huma.OpenAPI) {
	o.Components.SecuritySchemes = map[string]*huma.SecurityScheme{"apiKey": {Type: "http", Scheme: "bearer", Description: accessDoc}}
	o.Security = []map[string][]string{{"apiKey": {}}, {}}
	for path, item := range o.Paths {
		item.Get.Extensions = map[string]any{PolicyExtension: a.policies["GET "+path].String()}
		item.Get.Responses["401"] = problemResponse("The explorer requires an API key, and the key is missing, unknown, revoked or expired")
		item.Get.Responses["403"] = problemResponse("The API key does not permit this request")
	}
}

const accessDoc = "An API key, if the explorer requires one. For a key that is bound to accounts, each operation's `" + PolicyExtension + "` " +
	"field states the policy. `allowed`: the response is the same as for any key. `checked`: the request must name one of the key's " +
	"accounts, or it gets 403. `filtered`: the response has only the key's own data; another customer's payment, transaction or hold " +
	"gets the same 404 as a missing one, and an object from which data was removed has `partial: true`. `denied`: the response is 403."

// problemResponse describes an error response in the OpenAPI document.
func problemResponse(description string) *huma.Response {
	schema := &huma.Schema{Ref: "#/components/schemas/ErrorModel"}
	return &huma.Response{Description: description, Content: map[string]*huma.MediaType{"application/problem+json": {Schema: schema}}}
}
