package api

import (
	"net/http"
	"strings"

	"github.com/danielgtaylor/huma/v2"

	"github.com/tallystick/tallystick/rpc/apikey"
)

// policies declares what an API key that is bound to accounts gets from each path below Prefix. API.admits enforces
// the denials. query.Reader checks and filters, so that the API and the pages follow the same rules.
var policies = map[string]apikey.Policy{
	"/openapi.json": apikey.Allowed,
	"/parameters":   apikey.Allowed,

	"/accounts/{account}":               apikey.Checked,
	"/accounts/{account}/balances":      apikey.Checked,
	"/accounts/{account}/history":       apikey.Checked,
	"/accounts/{account}/holds":         apikey.Checked,
	"/accounts/{account}/series":        apikey.Checked,
	"/accounts/{account}/statement":     apikey.Checked,
	"/accounts/{account}/statement.csv": apikey.Checked,
	"/accounts/{account}/statement.xml": apikey.Checked,
	"/accounts/{account}/transactions":  apikey.Checked,
	"/movements":                        apikey.Checked,

	"/allowances":                  apikey.Filtered,
	"/assets":                      apikey.Filtered,
	"/assets/{asset}":              apikey.Filtered,
	"/events":                      apikey.Filtered,
	"/holds":                       apikey.Filtered,
	"/holds/{hold}":                apikey.Filtered,
	"/payments":                    apikey.Filtered,
	"/payments.csv":                apikey.Filtered,
	"/payments/{id}":               apikey.Filtered,
	"/status":                      apikey.Filtered,
	"/transactions":                apikey.Filtered,
	"/transactions/{hash}":         apikey.Filtered,
	"/transactions/{hash}/proof":   apikey.Filtered,
	"/transactions/{hash}/receipt": apikey.Filtered,

	"/accounts":                       apikey.Denied,
	"/assets/{asset}/events":          apikey.Denied,
	"/assets/{asset}/holders":         apikey.Denied,
	"/assets/{asset}/holders.csv":     apikey.Denied,
	"/assets/{asset}/movements":       apikey.Denied,
	"/assets/{asset}/supply":          apikey.Denied, // its steps are other customers' issues and redemptions
	"/blocks":                         apikey.Denied,
	"/blocks/{block}":                 apikey.Denied,
	"/blocks/{height}/events":         apikey.Denied,
	"/blocks/{height}/transactions":   apikey.Denied,
	"/differences":                    apikey.Denied,
	"/members":                        apikey.Denied,
	"/members/{member}":               apikey.Denied,
	"/members/{member}/history":       apikey.Denied,
	"/outages":                        apikey.Denied,
	"/proposals":                      apikey.Denied,
	"/proposals/{proposal}":           apikey.Denied,
	"/search":                         apikey.Denied,
	"/statistics":                     apikey.Denied,
	"/totals":                         apikey.Denied,
	"/transactions/{hash}/events":     apikey.Denied, // the receipt has the events that the key can see
	"/transactions/{hash}/full-proof": apikey.Denied, // it contains the genesis document, which lists balances
	"/validators":                     apikey.Denied,
	"/validators/{validator}/outages": apikey.Denied,
	"/validators/{validator}/power":   apikey.Denied,
	"/validators/{validator}/uptime":  apikey.Denied,
	"/validators/{validator}/votes":   apikey.Denied,
}

// unknownPattern matches the requests that no route matches.
const unknownPattern = "/"

func policyOf(pattern string) apikey.Policy {
	return policies[strings.TrimPrefix(pattern, "GET "+Prefix)]
}

// Policies returns the policy of every route, keyed by its http.ServeMux pattern.
func (a *API) Policies() map[string]apikey.Policy {
	all := map[string]apikey.Policy{"GET " + DocumentPath: policyOf("GET " + DocumentPath)}
	for path := range a.OpenAPI().Paths {
		all["GET "+path] = policyOf("GET " + path)
	}
	return all
}

// admits reports whether the request's key may use the route. It runs before any parameter is parsed.
func (a *API) admits(r *http.Request) bool {
	if apikey.BindingOf(r.Context()) == nil {
		return true
	}
	_, pattern := a.mux.Handler(r)
	return pattern == unknownPattern || policyOf(pattern).Admits()
}

const deniedRoute = "this operation is not available to an API key that is bound to accounts; " +
	"use /payments or /accounts/{account}/statement for your own accounts"

// PolicyExtension is the OpenAPI extension of an operation that names its policy.
const PolicyExtension = "x-bound-key"

// describeAccess adds authentication and each operation's policy to the document. The document is the same
// whether or not the explorer requires keys, so it declares the bearer token as optional.
func describeAccess(o *huma.OpenAPI) {
	o.Components.SecuritySchemes = map[string]*huma.SecurityScheme{"apiKey": {Type: "http", Scheme: "bearer", Description: accessDoc}}
	o.Security = []map[string][]string{{"apiKey": {}}, {}}
	for path, item := range o.Paths {
		item.Get.Extensions = map[string]any{PolicyExtension: policyOf("GET " + path).String()}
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
