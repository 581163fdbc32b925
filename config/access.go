package config

import (
	"net/netip"
	"net/url"
	"path/filepath"
	"reflect"
	"regexp"
	"strings"
)

const (
	originForm = `"scheme://host" in lower case, with ":port" unless it is the scheme's default, or "*"`
	proxyForm  = `an IP address, or a network such as "10.1.2.0/28" or "fd00:1::/120"`
	maxOrigins = 1000
	maxProxies = 100
	maxRate    = 1_000_000 // calls per second
)

// originKey accepts a web origin in the form that browsers send in the Origin header.
func originKey(s string) (string, bool) {
	if s == "*" {
		return s, true
	}
	u, err := url.Parse(s)
	if err != nil || u.Scheme == "" || u.Host == "" || strings.ToLower(s) != s {
		return "", false
	}
	defaultPort := map[string]string{"http": "80", "https": "443"}[u.Scheme]
	return s, s == u.Scheme+"://"+u.Host && u.Hostname() != "" && (u.Port() == "" || u.Port() != defaultPort)
}

// CheckOrigins validates a list such as Explorer.AllowedOrigins.
func CheckOrigins(origins []string) error { return checkList(origins, originForm, originKey) }

// proxyKey accepts an address, or a network without host bits. It rejects "10.1.2.3/8" as ambiguous.
func proxyKey(s string) (string, bool) {
	p, ok := ParseNetwork(s)
	return p.String(), ok
}

// ParseNetwork parses an entry of RPC.TrustedProxies or Explorer.AddressBookViewers. An address is a single-host network.
func ParseNetwork(s string) (netip.Prefix, bool) {
	if a, err := netip.ParseAddr(s); err == nil && a.Zone() == "" {
		a = a.Unmap()
		return netip.PrefixFrom(a, a.BitLen()), true
	}
	p, err := netip.ParsePrefix(s)
	return p, err == nil && p == p.Masked() && !p.Addr().Is4In6()
}

// IsEveryAddress reports whether a network is 0.0.0.0/0 or ::/0. It is never trusted as a proxy, because any client could
// then forge its address.
func IsEveryAddress(network netip.Prefix) bool { return network.Bits() == 0 }

// IsRemoteProxy reports whether a trusted proxy can be on another machine. Only such a proxy can provide TLS for a server
// that listens beyond loopback.
func IsRemoteProxy(proxy netip.Prefix) bool {
	return !IsEveryAddress(proxy) && !proxy.Addr().IsLoopback()
}

// BasePathForm describes the values that ParseBasePath accepts.
const BasePathForm = `a path such as "/ledger", made of letters, digits, "-", "_" and "."`

var basePath = regexp.MustCompile(`^(/[\w-][\w.-]*)*/?$`)

// ParseBasePath parses Explorer.BasePath, and returns it without a trailing slash.
func ParseBasePath(s string) (string, bool) {
	return strings.TrimSuffix(s, "/"), basePath.MatchString(s)
}

// ExplorerKeysFile returns the setting that names the explorer's API key file, or "" if there is none. The explorer shows
// the same data as JSON-RPC, so it requires the same keys unless it has its own or is public.
func (c Config) ExplorerKeysFile() string {
	if c.Explorer.KeysFile != "" || c.Explorer.Public {
		return c.Explorer.KeysFile
	}
	return c.RPC.KeysFile
}

// The In function resolves a configured path against home, the node's directory. An empty path stays empty.
func In(home, path string) string {
	if path == "" || filepath.IsAbs(path) {
		return path
	}
	return filepath.Join(home, path)
}

// Change is a setting that differs between two configurations.
type Change struct {
	Key string
	// Was and Is are the old and new values in TOML syntax. Both are empty for the [comet] table.
	Was, Is string
	// Live reports whether a running node can reload the setting without a restart.
	Live bool
}

// Changes lists the settings that differ between two valid configurations, in
// the order of the file.
func Changes(before, after Config) []Change {
	var changes []Change
	old := before.settings()
	for i, s := range after.settings() {
		if was, is := old[i].render(), s.render(); was != is {
			changes = append(changes, Change{Key: s.name, Was: was, Is: is, Live: s.live})
		}
	}
	if (len(before.Comet) > 0 || len(after.Comet) > 0) && !reflect.DeepEqual(before.Comet, after.Comet) {
		changes = append(changes, Change{Key: "comet"})
	}
	return changes
}
