//go:build long

package main

import (
	"bytes"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"sync"
	"testing"

	"github.com/rogpeppe/go-internal/testscript"

	"github.com/tallystick/tallystick/client"
	"github.com/tallystick/tallystick/crypto/mnemonic"
	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/node/setup/layout"
	"github.com/tallystick/tallystick/rpc/apikey"
)

func TestCommandsWorkWithAccountRestrictedAPIKeys(t *testing.T) { runBoundScripts(t, "testdata/bound") }

// runBoundScripts runs scripts against a devnet that requires API keys. $A to $J are the devnet's accounts. $AS_A to
// $AS_J are RPC URLs whose API key is restricted to that account. $AS_STAFF has an unrestricted key, and $AS_READER a
// read-only key. Each script uses separate accounts.
func runBoundScripts(t *testing.T, scripts string) {
	dir, keysFile := filepath.Join(t.TempDir(), "devnet"), filepath.Join(t.TempDir(), "apikeys.toml")
	variables, secrets := map[string]string{}, map[string]string{"STAFF": apikey.NewSecret()}
	staff := apikey.Key{Name: "staff", Scopes: apikey.Read | apikey.Submit, Hash: apikey.HashOf(secrets["STAFF"])}
	secrets["READER"] = apikey.NewSecret()
	reader := apikey.Key{Name: "reader", Scopes: apikey.Read, Hash: apikey.HashOf(secrets["READER"])}
	entries := staff.Entry() + reader.Entry()
	for i, name := range strings.Split("ABCDEFGHIJ", "") {
		key, err := mnemonic.Derive(layout.Mnemonic, "", uint32(i))
		if err != nil {
			t.Fatal(err)
		}
		variables[name], secrets[name] = key.Address().String(), apikey.NewSecret()
		entry := apikey.Key{Name: name, Scopes: apikey.Read | apikey.Submit, Hash: apikey.HashOf(secrets[name]), Binding: apikey.Bind(key.Address())}
		entry.Operations, _ = apikey.ParseOperations(ledger.KindNames()) // some accounts are issuers or registrars
		entry.LegRate = 1_000_000
		entries += entry.Entry()
	}
	if err := os.WriteFile(keysFile, []byte(entries), 0o600); err != nil {
		t.Fatal(err)
	}
	url := startDevnet(t, dir, "--api-keys", keysFile)
	for name, secret := range secrets {
		variables["AS_"+name] = url + "/key/" + secret
	}
	variables["REPLACED"] = startKeyChanger(t, url, secrets["I"], secrets["J"])
	variables["REVOKED"] = startKeyChanger(t, url, secrets["I"], apikey.NewSecret())
	variables["NODE"], variables["TALLY_PASSPHRASE"] = filepath.Join(dir, "node0"), "x"
	t.Run("scripts", func(t *testing.T) {
		testscript.Run(t, testscript.Params{
			Dir:                 scripts,
			RequireExplicitExec: true,
			RequireUniqueNames:  true,
			Cmds:                map[string]func(*testscript.TestScript, bool, []string){"exits": exits, "capture": capture},
			Setup: func(e *testscript.Env) error {
				e.Setenv("HOME", e.WorkDir)
				for name, value := range variables {
					e.Setenv(name, value)
				}
				return os.WriteFile(filepath.Join(e.WorkDir, "words.txt"), []byte(layout.Mnemonic), 0o600)
			},
		})
	})
}

// capture is a script command that matches a regexp against the last output, and stores the captured group in a variable.
// Example: capture HOLD 'hold (0x\w+)'.
func capture(ts *testscript.TestScript, neg bool, arguments []string) {
	if neg || len(arguments) != 2 {
		ts.Fatalf("usage: capture variable pattern")
	}
	match := regexp.MustCompile(arguments[1]).FindStringSubmatch(ts.ReadFile("stdout"))
	if len(match) != 2 {
		ts.Fatalf("the output does not match %s", arguments[1])
	}
	ts.Setenv(arguments[0], match[1])
}

// startKeyChanger starts a proxy that simulates an API key change during a payment. The proxy uses the key `before` until
// a transaction is submitted. It drops the response to that submission, and then uses the key `after`.
func startKeyChanger(t *testing.T, url, before, after string) string {
	var mu sync.Mutex // guards key
	key := before
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		mu.Lock()
		defer mu.Unlock()
		body, _ := io.ReadAll(r.Body) // ignore the error: the node rejects a truncated request
		request, _ := http.NewRequest(http.MethodPost, url, bytes.NewReader(body))
		request.Header = client.Header(key)
		request.Header.Set("Content-Type", "application/json")
		response, err := http.DefaultClient.Do(request)
		if err != nil {
			t.Error(err)
			return
		}
		defer response.Body.Close()
		if key == before && bytes.Contains(body, []byte("ledger_sendRawTransaction")) {
			key = after
			w.WriteHeader(http.StatusBadGateway)
			return
		}
		w.WriteHeader(response.StatusCode)
		_, _ = io.Copy(w, response.Body)
	}))
	t.Cleanup(server.Close)
	return server.URL
}
