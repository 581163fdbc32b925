//go:build long

package main

import (
	"net"
	"net/http"
	"net/netip"
	"path/filepath"
	"strings"
	"testing"

	"github.com/tallystick/tallystick/node/setup/layout"
)

func TestDevnetExplorerAllowsOnlyTheGivenOrigin(t *testing.T) {
	const allowed = "https://app.example"
	url := startDevnet(t, filepath.Join(t.TempDir(), "devnet"), "--allow-origin", allowed)
	rpc := netip.MustParseAddrPort(strings.TrimPrefix(url, "http://"))
	explorer := net.TCPAddr{IP: rpc.Addr().AsSlice(), Port: int(rpc.Port()) + layout.ExplorerPort}
	for origin, want := range map[string]string{allowed: allowed, "https://other.example": ""} {
		request, err := http.NewRequestWithContext(t.Context(), http.MethodGet, "http://"+explorer.String()+"/api/v1/openapi.json", nil)
		if err != nil {
			t.Fatal(err)
		}
		request.Close, request.Header = true, http.Header{"Origin": {origin}}
		response, err := http.DefaultClient.Do(request)
		if err != nil {
			t.Fatal(err)
		}
		response.Body.Close()
		if got := response.Header.Get("Access-Control-Allow-Origin"); got != want {
			t.Errorf("a page at %s gets HTTP %d, which allows %q", origin, response.StatusCode, got)
		}
	}
}
