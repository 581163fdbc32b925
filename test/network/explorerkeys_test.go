//go:build long

package network

import (
	"net/http"
	"os"
	"path/filepath"
	"testing"
)

func TestDisablingExplorerAuthenticationRequiresAnExplicitFlag(t *testing.T) {
	t.Parallel()
	n := New(t, 1, Options{})
	n.StartAll()
	keys := filepath.Join(t.TempDir(), "keys.toml")
	write(t, keys, "")
	e := n.NewExplorer("")
	// --keys-file overrides this empty variable, so the variable must not count as permission to serve without API keys.
	e.env = []string{"TALLY_EXPLORER_KEYS_FILE="}
	expect := func(status int, flags ...string) {
		t.Helper()
		e.Start([]string{"http://" + n.validators[0].rpc}, flags...)
		defer e.Kill()
		n.Until("the explorer responds", func() error {
			response, err := http.Get("http://" + e.address + "/api/v1/openapi.json")
			if err != nil {
				return err
			}
			if response.StatusCode != status {
				t.Errorf("flags %v: status %d, want %d", flags, response.StatusCode, status)
			}
			return response.Body.Close()
		})
	}
	expect(http.StatusUnauthorized, "--keys-file", keys)
	index, _ := filepath.Glob(e.db + "*")
	for _, file := range index {
		n.must(os.Remove(file))
	}
	expect(http.StatusServiceUnavailable)
	expect(http.StatusOK, "--no-keys")
	expect(http.StatusOK)
}
