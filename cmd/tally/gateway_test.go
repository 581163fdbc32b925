//go:build long

package main

import (
	"bytes"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
)

// startGateway starts a proxy that forwards every call to a node, but replies to transaction submissions with an error.
// At the URL path /blind, calls of ledger_getOutcome fail too.
func startGateway(t *testing.T, node string) string {
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		request, _ := io.ReadAll(r.Body)
		response, err := http.Post(node, "application/json", bytes.NewReader(request))
		if err != nil {
			http.Error(w, err.Error(), http.StatusBadGateway)
			return
		}
		defer response.Body.Close()
		var call struct {
			ID     json.RawMessage
			Method string
		}
		_ = json.Unmarshal(request, &call)
		const failure = `{"jsonrpc":"2.0","id":%s,"error":{"code":-32603,"message":"upstream error","data":%s}}`
		submission := strings.HasPrefix(call.Method, "ledger_send")
		switch {
		case r.URL.Path == "/blind" && (submission || call.Method == "ledger_getOutcome"):
			fmt.Fprintf(w, failure, call.ID, `{"name":"upstream"}`) // the client does not retry an error that has a name
		case submission:
			fmt.Fprintf(w, failure, call.ID, "null")
		default:
			_, _ = io.Copy(w, response.Body)
		}
	}))
	t.Cleanup(server.Close)
	return server.URL
}
