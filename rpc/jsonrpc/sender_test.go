package jsonrpc

import (
	"net/http"
	"net/http/httptest"
	"net/netip"
	"net/url"
	"strings"
	"testing"

	"github.com/tallystick/tallystick/internal/fuzztest"
	"github.com/tallystick/tallystick/rpc/apikey"
	"github.com/tallystick/tallystick/rpc/ratelimit"
)

// A message that arrives after a revocation, but before the WebSocket closes, is checked against the new rules.
func TestMessageIsRejectedAfterAPIKeyRevocation(t *testing.T) {
	key := apikey.Key{Name: "a", Scopes: apikey.Read, Hash: apikey.HashOf(apikey.NewSecret())}
	s, err := NewServer(Options{Access: Access{KeysRequired: true, Keys: []apikey.Key{key}}})
	if err != nil {
		t.Fatal(err)
	}
	id := sender{hash: key.Hash, given: true}
	if _, problem := s.access.Load().authenticate(id); problem != nil {
		t.Fatal(problem)
	}
	s.SetAccess(Access{KeysRequired: true})
	if _, problem := s.access.Load().authenticate(id); problem == nil || problem.Data.Name != "keyUnknown" {
		t.Errorf("%v", problem)
	}
}

// FuzzSender tries arbitrary headers, paths and addresses. Only a trusted proxy may override the client's address,
// and only the exact key may authenticate.
func FuzzSender(tf *testing.F) {
	f := fuzztest.New(tf)
	access := Access{KeysRequired: true, TrustedProxies: []netip.Prefix{netip.MustParsePrefix("10.0.0.0/8")}}
	good := apikey.Prefix + strings.Repeat("a", 43) // fixed, because fuzz seeds must be deterministic
	access.Keys = append(access.Keys, apikey.Key{Name: "seed", Scopes: apikey.All, Hash: apikey.HashOf(good)})
	s, err := NewServer(Options{Access: access})
	if err != nil {
		f.Fatal(err)
	}
	f.Add("192.0.2.1:1", "198.51.100.1", "Bearer "+good, "/")
	f.Add("192.0.2.1:1", "", "Bearer "+good[:9], "/key/"+good)
	f.Add("10.0.0.1:1", "198.51.100.1, [::1]:9,10.2.3.4", "bearer  x", "/key/x")
	f.Add("[fe80::1%0]:1", ",,,", "Basic eDp5", "/key//")
	f.Fuzz(func(t *testing.T, peer, forwarded, authorization, path string) {
		r := &http.Request{RemoteAddr: peer, URL: &url.URL{Path: path}, Header: http.Header{
			"X-Forwarded-For": {forwarded}, "Authorization": {authorization},
		}}
		a := s.access.Load()
		id := a.identify(r)
		if from, err := netip.ParseAddrPort(peer); err == nil && !access.TrustedProxies[0].Contains(from.Addr().Unmap()) {
			if want := ratelimit.AddressOf(&http.Request{RemoteAddr: peer}, nil); id.address != want {
				t.Errorf("%s counts for %s", peer, id.address)
			}
		}
		if id.address.Zone() != "" || id.address.Is4In6() {
			t.Errorf("%s has another form", id.address)
		}
		if _, problem := a.authenticate(id); problem == nil && !strings.Contains(authorization+path, "tally_") {
			t.Errorf("%q %q was admitted", authorization, path)
		}
		_ = served(path)
	})
}

// BenchmarkCharge measures the overhead of rate limiting per call.
func BenchmarkCharge(b *testing.B) {
	secret := apikey.NewSecret()
	access := Access{KeysRequired: true, Rate: 1_000_000, Keys: []apikey.Key{
		{Name: "a", Scopes: apikey.Read, Hash: apikey.HashOf(secret), Rate: 1_000_000, Burst: 1_000_000},
	}}
	for name, a := range map[string]Access{"open": {}, "address": {Rate: 1_000_000}, "key": access} {
		b.Run(name, func(b *testing.B) {
			s, err := NewServer(Options{Access: a})
			if err != nil {
				b.Fatal(err)
			}
			r := httptest.NewRequest(http.MethodPost, "/", nil)
			r.Header.Set("Authorization", "Bearer "+secret)
			b.ReportAllocs()
			for b.Loop() {
				access := s.access.Load()
				who, problem := access.authenticate(access.identify(r))
				if problem == nil {
					problem = who.charge(1)
				}
				_ = problem
			}
		})
	}
}
