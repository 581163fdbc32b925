//go:build long

package compat

import (
	"log/slog"
	"net/http"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/tallystick/tallystick/client"
	"github.com/tallystick/tallystick/ledger/ledgertest"
	"github.com/tallystick/tallystick/rpc/apikey"
	"github.com/tallystick/tallystick/test/compat/homes"
	"github.com/tallystick/tallystick/test/compat/released"
)

// API keys that an old release wrote are still restricted to the same accounts, and expire at the same times.
func TestAPIKeysKeepAccountLimitsAndExpiryAfterUpgrade(t *testing.T) {
	forEach(t, sinceThird, func(t *testing.T, r released.Release) {
		n := unpack(t, r, homes.Stopped)
		keys, err := apikey.Load(filepath.Join(n.home, "apikeys.toml"), slog.New(slog.DiscardHandler))
		check(t, err)
		if !slices.ContainsFunc(keys, func(k apikey.Key) bool {
			return k.Hash == apikey.HashOf(n.was.BoundKey) && k.Expires.UTC().Format(time.RFC3339) == homes.BoundKeyExpiry
		}) {
			t.Errorf("the bound key does not expire at %s: %+v", homes.BoundKeyExpiry, keys)
		}

		n.start()
		customer, err := client.DialWith(t.Context(), client.Options{APIKey: n.was.BoundKey}, n.rpc)
		check(t, err)
		defer customer.Close()
		if own, err := customer.Account(t.Context(), ledgertest.Address("alice"), nil); err != nil || len(own.Balances) == 0 {
			t.Errorf("the key's own account is %+v, %v", own, err)
		}
		if other, err := customer.Account(t.Context(), ledgertest.Address("bob"), nil); !client.IsNotPermitted(err) {
			t.Errorf("another account is %+v, %v; want notPermitted", other, err)
		}

		n.was.APIKey = n.was.ExpiredKey
		status, body := n.do(http.MethodPost, n.rpc, `{"jsonrpc":"2.0","id":1,"method":"ledger_status","params":[]}`)
		if status != http.StatusUnauthorized || !strings.Contains(string(body), "expired") {
			t.Errorf("the expired key gets the status %d: %s", status, body)
		}
	})
}
