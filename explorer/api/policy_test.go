package api

import (
	"context"
	"encoding/csv"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/danielgtaylor/huma/v2/adapters/humago"

	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/explorer/query"
	"github.com/tallystick/tallystick/ledger/ledgertest"
	"github.com/tallystick/tallystick/rpc/apikey"
)

// getAs sends a request with an API key that is restricted to one account.
func getAs(t *testing.T, a *API, account crypto.Address, method, target string) *httptest.ResponseRecorder {
	ctx := apikey.NewContext(t.Context(), &apikey.Key{Binding: apikey.Bind(account)})
	w := httptest.NewRecorder()
	a.ServeHTTP(w, httptest.NewRequestWithContext(ctx, method, target, nil))
	return w
}

func TestEveryAPIRouteDeclaresAnAccessPolicy(t *testing.T) {
	a := New(Options{})
	declared := a.Policies()
	for pattern, policy := range declared {
		if policy == apikey.Undeclared {
			t.Errorf("%s has no policy for bound keys: add it to the table in routes.go", pattern)
		}
	}
	for path := range a.OpenAPI().Paths {
		if _, ok := declared["GET "+path]; !ok {
			t.Errorf("%s is missing from the table in routes.go", path)
		}
	}
	for pattern := range declared {
		if path := strings.TrimPrefix(pattern, "GET "); path != DocumentPath && a.OpenAPI().Paths[path] == nil {
			t.Errorf("the table in routes.go has %s, which is not a route", path)
		}
	}
}

func TestRouteWithoutAnAccessPolicyDeniesCustomers(t *testing.T) {
	a := New(Options{})
	a.mux.HandleFunc("GET "+Prefix+"/new", func(http.ResponseWriter, *http.Request) { t.Error("the handler ran") })
	for _, method := range []string{http.MethodGet, http.MethodHead} {
		if w := getAs(t, a, crypto.Address{1}, method, Prefix+"/new"); w.Code != http.StatusForbidden {
			t.Errorf("%s: %d %s", method, w.Code, w.Body)
		}
	}
	if w := getAs(t, a, crypto.Address{1}, http.MethodGet, Prefix+"/nothing"); w.Code != http.StatusNotFound {
		t.Errorf("an unknown path: %d %s", w.Code, w.Body)
	}
}

// Each route has an access policy for API keys that are restricted to certain accounts. Every route must enforce its
// policy, and its responses must match the OpenAPI document.
func TestEveryAPIRouteEnforcesItsAccessPolicy(t *testing.T) {
	h, _ := newHarness(t)
	alice, outsider := ledgertest.Address("alice"), ledgertest.Address("outsider")
	values := h.good()
	values["account"] = alice.String()
	for path, item := range h.OpenAPI().Paths {
		policy, target := h.Policies()["GET "+path], h.fill(path, values)
		if item.Get.Extensions[PolicyExtension] != policy.String() || item.Get.Responses["401"] == nil {
			t.Errorf("%s: the document does not describe access", path)
		}
		owner := alice
		switch path {
		case Prefix + "/events": // the event stream is tested in package explorer/live
			continue
		case Prefix + "/movements":
			target += "?account=" + alice.String()
		case Prefix + "/assets/{asset}/reconciliation":
			owner = ledgertest.Address("issuer")
		}
		own, other := getAs(t, h.API, owner, http.MethodGet, target), getAs(t, h.API, outsider, http.MethodGet, target)
		h.check(t, path, target, own)
		h.check(t, path, target, other)
		var ok bool
		switch policy {
		case apikey.Allowed:
			ok = other.Code == http.StatusOK && other.Body.String() == h.get(target).Body.String()
		case apikey.Checked:
			ok = other.Code == http.StatusForbidden && own.Code == http.StatusOK
		case apikey.Filtered:
			ok = other.Code != http.StatusForbidden && !strings.Contains(other.Body.String(), alice.String())
		default:
			ok = other.Code == http.StatusForbidden && own.Code == http.StatusForbidden
		}
		if !ok {
			t.Errorf("%s is %s, but the owner gets %d and an outsider gets %d %s", target, policy, own.Code, other.Code, other.Body)
		}
	}
	strangersLookMissing(t, h, outsider)
	if w := getAs(t, h.API, alice, http.MethodGet, Prefix+"/assets/GOLD?fields=holders"); w.Body.String() != `{"holders":0,"partial":true}`+"\n" {
		t.Errorf("a field selection must keep the partial flag: %s", w.Body)
	}
}

func strangersLookMissing(t *testing.T, h *harness, outsider crypto.Address) {
	missing := map[string]string{"hash": nothing, "hold": crypto.Address{1}.String(), "id": "P5-99-0"}
	for _, path := range []string{"/transactions/{hash}", "/transactions/{hash}/receipt", "/transactions/{hash}/proof", "/holds/{hold}", "/payments/{id}"} {
		got := getAs(t, h.API, outsider, http.MethodGet, h.fill(Prefix+path, h.good()))
		want := getAs(t, h.API, outsider, http.MethodGet, h.fill(Prefix+path, missing))
		if got.Code != http.StatusNotFound || got.Body.String() != want.Body.String() || string(mustJSON(got.Header())) != string(mustJSON(want.Header())) {
			t.Errorf("%s: %d %v %s", path, got.Code, got.Header(), got.Body)
		}
	}
}

// An export stops when its API key is revoked. The partial file must be invalid CSV, so that the client notices even if
// a proxy hides the aborted connection.
func TestInterruptedExportDoesNotParseAsCSV(t *testing.T) {
	ctx, revoke := context.WithCancel(t.Context())
	defer revoke()
	export := new(server).download("x.csv", csvType, query.AsOf{}, func(_ context.Context, w io.Writer) error {
		io.WriteString(w, strings.Repeat("before,1\n", chunkSize))
		revoke()
		_, err := io.WriteString(w, strings.Repeat("after,1\n", chunkSize))
		return err
	})
	w := httptest.NewRecorder()
	defer func() {
		if crash := recover(); crash != http.ErrAbortHandler {
			t.Errorf("the connection was not aborted: %v", crash)
		}
		if text := w.Body.String(); !strings.HasPrefix(text, "before") || strings.Contains(text, "after") {
			t.Error("the export did not stop at the revocation")
		}
		if _, err := csv.NewReader(w.Body).ReadAll(); err == nil {
			t.Error("the truncated file is valid CSV")
		}
	}()
	export.Body(humago.NewContext(nil, httptest.NewRequestWithContext(ctx, http.MethodGet, "/", nil), w))
}
