package ratelimit

import (
	"net/http"
	"net/netip"
	"slices"
	"strings"
)

// proxyHeaders show that a proxy has forwarded a request.
var proxyHeaders = []string{
	"X-Forwarded-For", "X-Forwarded-Host", "X-Forwarded-Proto", "X-Forwarded-Prefix", "X-Real-Ip", "Forwarded", "Via",
}

// KnownClient returns the full address of the client, for granting access. Unlike AddressOf, it never falls back
// on a proxy's address: ok is false if an untrusted proxy has forwarded the request, or if the trusted proxies do
// not name a client. An untrusted proxy that leaves no trace in the request cannot be detected.
func KnownClient(r *http.Request, proxies []netip.Prefix) (client netip.Addr, ok bool) {
	peer, err := netip.ParseAddrPort(r.RemoteAddr)
	if err != nil {
		return netip.Addr{}, false
	}
	client = plain(peer.Addr())
	if !trusted(client, proxies) {
		// By default nginx adds no header, but it uses HTTP/1.0, which no browser does.
		marked := slices.ContainsFunc(proxyHeaders, func(name string) bool { return r.Header[name] != nil })
		return client, !marked && r.ProtoAtLeast(1, 1)
	}
	// The first hop is the client only if every later hop is a trusted proxy.
	for i, text := range strings.Split(strings.Join(r.Header.Values("X-Forwarded-For"), ","), ",") {
		hop, ok := parseHop(strings.TrimSpace(text))
		if !ok || trusted(plain(hop), proxies) != (i > 0) {
			return netip.Addr{}, false
		}
		if i == 0 {
			client = plain(hop)
		}
	}
	return client, true
}
