package server

import (
	"encoding/json"
	"net/http"
	"strings"
	"testing"
)

func TestEtherscanStyleRequestGetsAJSONErrorPointingToTheRESTAPI(t *testing.T) {
	s := New(Options{Queries: reader(t), BasePath: "/ledger"})
	for _, request := range []string{"GET /api?module=account&action=txlist", "GET /api/?module=stats", "GET /v2/api?module=logs", "POST /api"} {
		method, target, _ := strings.Cut(request, " ")
		w := ask(s, method, "/ledger"+target)
		var problem struct{ Detail string }
		if err := json.Unmarshal(w.Body.Bytes(), &problem); err != nil || w.Code != http.StatusNotFound || !strings.Contains(problem.Detail, "/ledger/api/v1") {
			t.Errorf("%s: status %d: %.200s", request, w.Code, w.Body)
		}
	}
	if w := ask(s, http.MethodGet, "/ledger/api?source=mail"); !strings.Contains(w.Body.String(), "<h1>API</h1>") {
		t.Errorf("the reference page is missing: status %d", w.Code)
	}
}
