package main

import (
	"fmt"
	"net/netip"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/tallystick/tallystick/client"
	"github.com/tallystick/tallystick/config"
)

// addProxiesFlag adds --trusted-proxies to a command that serves plain HTTP.
func addProxiesFlag(c *cobra.Command, proxies *[]string) {
	c.Flags().StringSliceVar(proxies, "trusted-proxies", nil, "comma-separated `ADDRESSES` or networks (CIDR) of your TLS proxies; "+
		"list nothing else, because their X-Forwarded-For header is trusted; with --keys-file, needed if --listen is not a loopback address")
}

// parseProxies parses --trusted-proxies.
func parseProxies(texts []string) ([]netip.Prefix, error) {
	proxies, err := parseNetworks("--trusted-proxies", texts)
	if i := slices.IndexFunc(proxies, config.IsEveryAddress); i >= 0 {
		return nil, exitError(exitUsage, fmt.Errorf("--trusted-proxies: %s would let every client forge its address", proxies[i]),
			"list only the addresses of your proxies")
	}
	return proxies, err
}

// checkPlaintextKeys refuses to accept API keys from other machines, unless a proxy on another machine provides TLS.
func checkPlaintextKeys(listen string, proxies []netip.Prefix) error {
	if slices.ContainsFunc(proxies, config.IsRemoteProxy) || config.IsLoopback(listen) {
		return nil
	}
	return exitError(exitUsage, fmt.Errorf("--listen %s would exchange API keys and balances with other machines without TLS", listen),
		"listen on 127.0.0.1, or put a TLS proxy in front and list only its addresses in --trusted-proxies (loopback does not count)")
}

// usesAPIKey reports whether a service sends an API key to its nodes, in a header or a URL.
func usesAPIKey(o client.Options, urls []string) bool {
	return o.APIKey != "" || slices.ContainsFunc(urls, func(url string) bool { return strings.Contains(url, "/key/") })
}
