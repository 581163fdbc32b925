package api

import (
	"log/slog"
	"net/http"
	"slices"
	"strings"
	"testing"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/tallystick/tallystick/config"
	"github.com/tallystick/tallystick/crypto"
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
