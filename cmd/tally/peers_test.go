package main

import (
	"bytes"
	"encoding/json"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/tallystick/tallystick/rpc/wire"
)

func TestPeersListsAMissingPeerAndFails(t *testing.T) {
	for want, missing := range map[int][]wire.MissingPeer{exitOK: {}, exitUnhealthy: {{NodeID: "ab", Address: "bank-b:26656"}}} {
		server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			var call struct {
				ID     json.RawMessage
				Method string
			}
			if err := json.NewDecoder(r.Body).Decode(&call); err != nil {
				t.Error(err)
			}
			results := map[string]any{"ledger_status": map[string]any{"networkId": "test", "chainId": 7077}, "ledger_peers": wire.Peers{Missing: missing}}
			w.Header().Set("Content-Type", "application/json")
			_ = json.NewEncoder(w).Encode(map[string]any{"jsonrpc": "2.0", "id": call.ID, "result": results[call.Method]})
		}))
		defer server.Close()
		for _, format := range []string{"--json=false", "--json"} {
			var out, errs bytes.Buffer
			code := execute(t.Context(), []string{"peers", "--rpc", server.URL, format}, &out, &errs)
			if code != want || strings.Count(out.String(), "bank-b:26656") != len(missing) {
				t.Errorf("%s: exit code %d, want %d\n%s%s", format, code, want, &out, &errs)
			}
		}
	}
}
