package server

import (
	"cmp"
	"net"
	"net/http"
	"net/netip"
	"net/url"
	"strconv"
	"strings"

	"github.com/tallystick/tallystick/explorer/api"
)

// refuseRebinding protects a server that relies on its loopback address instead of keys. A page of another site can point its own
// host name at that address (DNS rebinding), and the browser then lets it read every response. Such a request has the site's name
// and the server's own port in its Host header. A request through a proxy has the proxy's port, or the server's address.
func (s *Server) refuseRebinding(address net.Addr) http.Handler {
	own, _ := netip.ParseAddrPort(address.String())
	if s.gate != nil || !own.Addr().IsLoopback() {
		return s
	}
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		site := url.URL{Scheme: "http", Host: r.Host}
		port := cmp.Or(site.Port(), "80")
		if port == strconv.Itoa(int(own.Port())) && dependsOnDNS(site.Hostname()) && !s.allowsOrigin(site.String()) {
			api.Problem(w, http.StatusForbidden, "without API keys, the explorer accepts only localhost or an IP address as its host name; "+
				"to use this name, add "+site.String()+" to explorer.allowed_origins or --allowed-origins")
			return
		}
		s.ServeHTTP(w, r)
	})
}

// dependsOnDNS is false for IP addresses, and for the names that browsers always resolve to loopback.
func dependsOnDNS(host string) bool {
	_, notAddress := netip.ParseAddr(host)
	return notAddress != nil && !strings.HasSuffix("."+strings.ToLower(host), ".localhost")
}
