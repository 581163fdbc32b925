package api

import (
	"log/slog"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/tallystick/tallystick/config"
	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/internal/testca"
	"github.com/tallystick/tallystick/node/setup/nodehome"
	"github.com/tallystick/tallystick/rpc/apikey"
)

func TestCompareKeysListsAddedRemovedAndChangedAPIKeys(t *testing.T) {
	key := func(name, secret string, s apikey.Scopes) apikey.Key {
		return apikey.Key{Name: name, Hash: apikey.HashOf(secret), Scopes: s}
	}
	before := []apikey.Key{key("stays", "1", apikey.Read), key("goes", "2", apikey.Read), key("grows", "3", apikey.Read), key("renewed", "4", apikey.Read)}
	after := []apikey.Key{key("stays", "1", apikey.Read), key("grows", "3", apikey.All), key("comes", "5", apikey.Read), key("renewed", "6", apikey.Read)}
	added, removed, changed := compareKeys(before, after)
	if !slices.Equal(added, []string{"comes", "renewed"}) || !slices.Equal(removed, []string{"goes", "renewed"}) || !slices.Equal(changed, []string{"grows"}) {
		t.Errorf("added %v, removed %v, changed %v", added, removed, changed)
	}
	boundTo := func(account byte) []apikey.Key {
		return []apikey.Key{{Name: "bound", Binding: apikey.Bind(crypto.Address{account})}}
	}
	for account, want := range map[byte]int{1: 0, 2: 1} {
		if _, _, changed := compareKeys(boundTo(1), boundTo(account)); len(changed) != want {
			t.Errorf("binding to account 1 replaced by account %d: changed %v", account, changed)
		}
	}
	var many []apikey.Key
	for i := range 1000 {
		many = append(many, key("k", string(rune(i+100)), apikey.Read))
	}
	if added, _, _ := compareKeys(nil, many); len(added) != maxLoggedNames+1 {
		t.Errorf("%d names in a line of the log", len(added))
	}
}

func TestServeReportsAClosedListener(t *testing.T) {
	c := config.Default()
	c.RPC.Listen, c.Metrics.Listen = "127.0.0.1:0", "127.0.0.1:0"
	s, err := New(Options{Config: c, Registry: prometheus.NewRegistry(), Log: slog.New(slog.DiscardHandler)})
	if err == nil {
		err = s.Listen()
	}
	if err != nil {
		t.Fatal(err)
	}
	failures := make(chan error)
	s.Serve(http.NotFoundHandler(), func(err error) { failures <- err })
	for name, e := range map[string]endpoint{"JSON-RPC server": s.calls, "metrics server": s.metrics} {
		e.listener.Close()
		if err := <-failures; !strings.Contains(err.Error(), name) {
			t.Errorf("%s: %v", name, err)
		}
	}
}

func TestReloadNeverMakesAnOpenServerExchangeKeysInTheClear(t *testing.T) {
	home := t.TempDir()
	if err := os.WriteFile(filepath.Join(home, "keys.toml"), nil, 0o600); err != nil {
		t.Fatal(err)
	}
	const remote = "192.0.2.1:8545" // no port is opened
	type edit = func(*config.Config)
	public := func(c *config.Config) { c.RPC.Listen, c.RPC.Public = remote, true }
	keys := func(c *config.Config) { c.RPC.KeysFile = "keys.toml" }
	proxy := func(c *config.Config) { c.RPC.TrustedProxies = []string{"192.0.2.2"} }
	noProxy := func(c *config.Config) { c.RPC.TrustedProxies = nil }
	loopback := func(c *config.Config) { c.RPC.Listen = "127.0.0.1:8545" }
	explorer := func(c *config.Config) { c.Explorer.Listen = "192.0.2.1:8080" }
	badDatabase := func(c *config.Config) { c.Explorer.Database = "host=db" }
	certificate := func(c *config.Config) {
		testca.New(t).Install("node", filepath.Join(home, "cert.pem"), filepath.Join(home, "key.pem"))
		c.RPC.TLSCert, c.RPC.TLSKey = "cert.pem", "key.pem"
	}
	for name, tc := range map[string]struct {
		start, reload []edit
		rejected      string // the setting that the error names
	}{
		"keys":                       {[]edit{public}, []edit{keys}, "rpc.listen"},
		"keys and first certificate": {[]edit{public}, []edit{keys, certificate}, "rpc.listen"},
		"keys and another address":   {[]edit{public}, []edit{keys, loopback}, "rpc.listen"},
		"proxy removed":              {[]edit{public, keys, proxy}, []edit{noProxy}, "rpc.listen"},
		"explorer's proxy removed":   {[]edit{explorer, keys, proxy}, []edit{noProxy}, "explorer.listen"},
		"keys and proxy":             {[]edit{public}, []edit{keys, proxy}, ""},
		"keys under TLS":             {[]edit{public, certificate}, []edit{keys}, ""},
		"address for the next start": {[]edit{keys}, []edit{public, explorer}, ""},
		"closed at the start":        {[]edit{public, explorer, keys}, nil, ""},
		"closed by another setting":  {[]edit{explorer, keys, proxy, badDatabase}, []edit{noProxy}, ""},
	} {
		c := config.Default()
		for _, change := range tc.start {
			change(&c)
		}
		s, err := New(Options{Config: c, Home: nodehome.Dir(home), Registry: prometheus.NewRegistry(), Log: slog.New(slog.DiscardHandler)})
		if err != nil {
			t.Fatal(err)
		}
		for _, change := range tc.reload {
			change(&c)
		}
		if tc.rejected == "" {
			if err := s.checkOpenServers(c); err != nil { // the rest of a reload needs a backend
				t.Errorf("%s: %v", name, err)
			}
		} else if err := s.Reload(c); err == nil || !strings.HasPrefix(err.Error(), tc.rejected+" = ") {
			t.Errorf("%s: got %v, want an error about %s", name, err, tc.rejected)
		}
	}
}

func TestEveryAddressIsNotATrustedProxy(t *testing.T) {
	a, err := readAccess(config.RPC{TrustedProxies: []string{"0.0.0.0/0", "127.0.0.1", "::/0"}}, "", nil)
	if err != nil || len(a.TrustedProxies) != 1 || !a.TrustedProxies[0].Addr().IsLoopback() {
		t.Error(a.TrustedProxies, err)
	}
}
