//go:build long

package main

import (
	"bytes"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"path/filepath"
	"strings"
	"testing"

	"github.com/rogpeppe/go-internal/testscript"
)

// startStalledGateway starts a proxy that forwards neither submissions nor queries for their outcome. It leaves them
// unanswered, or rejects them at the URL path /reject. At /forward, it forwards them, but withholds the answer.
func startStalledGateway(t *testing.T, node string) string {
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		request, _ := io.ReadAll(r.Body)
		var call struct {
			ID     json.RawMessage
			Method string
		}
		_ = json.Unmarshal(request, &call)
		stalls := strings.HasPrefix(call.Method, "ledger_send") || call.Method == "ledger_getOutcome"
		if stalls && r.URL.Path == "/reject" {
			fmt.Fprintf(w, `{"jsonrpc":"2.0","id":%s,"error":{"code":-32603,"message":"upstream error","data":{"name":"upstream"}}}`, call.ID)
			return
		}
		if !stalls || r.URL.Path == "/forward" {
			response, err := http.Post(node, "application/json", bytes.NewReader(request))
			if err != nil {
				http.Error(w, err.Error(), http.StatusBadGateway)
				return
			}
			defer response.Body.Close()
			if !stalls {
				_, _ = io.Copy(w, response.Body)
				return
			}
		}
		<-r.Context().Done()
	}))
	t.Cleanup(server.Close)
	return server.URL
}

func TestRepeatedCommandsAndRebuiltDraftsPayOnce(t *testing.T) {
	url := startDevnet(t, filepath.Join(t.TempDir(), "devnet"))
	gateway := startStalledGateway(t, url)
	testscript.Run(t, testscript.Params{
		Dir:                 "testdata/repeat",
		RequireExplicitExec: true,
		RequireUniqueNames:  true,
		Cmds:                map[string]func(*testscript.TestScript, bool, []string){"exits": exits, "capture": capture},
		Setup: func(e *testscript.Env) error {
			e.Setenv("HOME", e.WorkDir)
			e.Setenv("TALLY_HOME", e.WorkDir)
			e.Setenv("TALLY_RPC", url)
			e.Setenv("STALLED", gateway)
			e.Setenv("TALLY_PASSPHRASE", "x")
			return nil
		},
	})
}
