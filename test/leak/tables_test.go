//go:build long

package leak

import (
	"context"
	"maps"
	"net/http"
	"net/url"
	"slices"

	"github.com/danielgtaylor/huma/v2"

	"github.com/tallystick/tallystick/explorer/api"
	"github.com/tallystick/tallystick/explorer/web"
	"github.com/tallystick/tallystick/rpc"
	"github.com/tallystick/tallystick/rpc/apikey"
	"github.com/tallystick/tallystick/rpc/eth"
	"github.com/tallystick/tallystick/rpc/jsonrpc"
	"github.com/tallystick/tallystick/rpc/native"
)

const liveStream = "GET " + api.Prefix + "/events"

// subscriptionKinds lists the access policy of each kind of subscription, by subscribe method.
var subscriptionKinds = map[string]map[string]apikey.Policy{
	"ledger_subscribe": native.SubscriptionPolicies(),
	"eth_subscribe":    eth.SubscriptionPolicies(),
}

// tables lists all RPC methods and explorer routes, with their parameters and access policies.
type tables struct {
	*chain
	// policies is keyed by RPC method name, by "method kind" for a subscription, or by HTTP route pattern.
	policies map[string]apikey.Policy
	methods  []*jsonrpc.Method
	routes   map[string][]*huma.Param // by pattern
	mux      *http.ServeMux
}

func readTables(c *chain) *tables {
	tb := &tables{chain: c, policies: web.Policies(), routes: map[string][]*huma.Param{}, mux: http.NewServeMux()}
	server := must(rpc.NewServer(c.Backend(), jsonrpc.Options{}))
	defer server.Shutdown(context.Background())
	tb.methods = server.Methods()

	for pattern, policy := range tb.policies {
		tb.routes[pattern] = parametersOfPage(pattern, policy)
	}
	rest := api.New(api.Options{Events: http.NotFoundHandler()})
	for pattern, policy := range rest.Policies() {
		tb.policies[pattern], tb.routes[pattern] = policy, nil
	}
	for path, item := range rest.OpenAPI().Paths {
		tb.policies["GET "+path], tb.routes["GET "+path] = rest.Policies()["GET "+path], item.Get.Parameters
	}
	for pattern := range tb.routes {
		tb.mux.Handle(pattern, http.NotFoundHandler())
	}
	for _, m := range tb.methods {
		tb.policies[m.Name] = m.Bound.Policy()
		for kind, policy := range subscriptionKinds[m.Name] {
			tb.policies[m.Name+" "+kind] = policy
		}
	}
	return tb
}

// patternOf returns the HTTP route pattern that matches a URL.
func (tb *tables) patternOf(target string) string {
	_, pattern := tb.mux.Handler(&http.Request{Method: http.MethodGet, URL: must(url.Parse(target))})
	return pattern
}

// restricted reports whether the policy limits an account-bound API key to data about its own accounts.
func restricted(p apikey.Policy) bool { return p == apikey.Checked || p == apikey.Filtered }

// calls returns requests that use the identifiers in s. If s.thorough is set, they cover every non-streaming endpoint.
func (tb *tables) calls(s subject) (calls []call) {
	for _, m := range tb.methods {
		if subscriptionKinds[m.Name] == nil && (s.thorough || restricted(tb.policies[m.Name])) {
			calls = append(calls, tb.methodCalls(m, s)...)
		}
	}
	for _, pattern := range slices.Sorted(maps.Keys(tb.routes)) {
		if pattern != liveStream && (s.thorough || restricted(tb.policies[pattern])) {
			calls = append(calls, tb.routeCalls(pattern, tb.routes[pattern], s)...)
		}
	}
	return calls
}

// submits reports whether a call can add a transaction to the mempool.
func (tb *tables) submits(c call) bool {
	return slices.ContainsFunc(tb.methods, func(m *jsonrpc.Method) bool { return m.Name == c.entry && m.Scope == apikey.Submit })
}
