package ratelimit

import (
	"net/http"
	"net/http/httptest"
	"net/netip"
	"strings"
	"testing"
)

func TestProxyAddressIsNeverTakenForTheClientAddress(t *testing.T) {
	proxies := []netip.Prefix{netip.MustParsePrefix("10.0.0.0/24")}
	for _, c := range []struct{ name, peer, header, want string }{
		{"direct", "192.0.2.1:1", "", "192.0.2.1"},
		{"direct, IPv6 in full", "[2001:db8::7]:1", "", "2001:db8::7"},
		{"direct, mapped", "[::ffff:192.0.2.1]:1", "", "192.0.2.1"},
		{"trusted proxy", "10.0.0.1:1", "X-Forwarded-For: 192.0.2.1", "192.0.2.1"},
		{"two trusted proxies", "10.0.0.1:1", "X-Forwarded-For: 192.0.2.1:99, 10.0.0.2", "192.0.2.1"},
		{"unreadable peer", "pipe", "", ""},
		{"untrusted proxy", "192.0.2.1:1", "X-Forwarded-For: 192.0.2.2", ""},
		{"untrusted proxy, X-Real-IP", "192.0.2.1:1", "X-Real-IP: 192.0.2.2", ""},
		{"untrusted proxy, Forwarded", "192.0.2.1:1", "Forwarded: for=192.0.2.2", ""},
		{"untrusted proxy before a trusted one", "10.0.0.1:1", "X-Forwarded-For: 192.0.2.1, 192.0.2.2", ""},
		{"trusted proxy without the header", "10.0.0.1:1", "", ""},
		{"trusted proxy that names a proxy", "10.0.0.1:1", "X-Forwarded-For: 10.0.0.2", ""},
		{"trusted proxy with a bad header", "10.0.0.1:1", "X-Forwarded-For: unknown", ""},
	} {
		r := httptest.NewRequest(http.MethodGet, "/", nil)
		r.RemoteAddr = c.peer
		if name, value, ok := strings.Cut(c.header, ": "); ok {
			r.Header.Set(name, value)
		}
		if got, ok := KnownClient(r, proxies); ok != (c.want != "") || ok && got.String() != c.want {
			t.Errorf("%s: got %v, %t; want %q", c.name, got, ok, c.want)
		}
	}
	r := httptest.NewRequest(http.MethodGet, "/", nil)
	r.ProtoMinor = 0
	if _, ok := KnownClient(r, proxies); ok {
		t.Error("nginx with its default settings counts as a client")
	}
}
