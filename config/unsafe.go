package config

import (
	"fmt"
	"net"
	"net/netip"
	"regexp"
	"slices"
	"strings"
	"time"
)

// A Service is a part of a node that an unsafe setting can close. Consensus depends on none of them. The value is the
// service's name in messages.
type Service string

// The services.
const (
	ServiceRPC      Service = "JSON-RPC"
	ServiceCometRPC Service = "CometBFT's RPC"
	// ServiceExplorerServer is the explorer's pages and API. Indexing continues without them, so pruning does too.
	ServiceExplorerServer Service = "the explorer's web server"
	// ServiceExplorer is the whole explorer, including its index.
	ServiceExplorer    Service = "the explorer"
	ServiceAddressBook Service = "the explorer's address book"
	// ServiceArchive includes pruning, because a block is pruned only after it is archived.
	ServiceArchive Service = "archiving and pruning"
	ServicePruning Service = "pruning"
)

// An UnsafeSetting is a setting that could leak or lose data, or that probably does not mean what its author intended.
// It never prevents a node from starting, because an upgrade must not stop a validator. The node closes only the
// affected service, and the log, a metric, `tally doctor` and `tally config check` report the setting.
type UnsafeSetting struct {
	Key     string
	Problem string  // follows Key in a sentence, and contains no secret
	Closes  Service // empty if the node uses or ignores the setting
	Ignored bool    // the node does not use the value
	Remedy  string  // the edit that makes the setting safe
}

// Effect says what a node that starts with the setting does.
func (u UnsafeSetting) Effect() string {
	if u.Ignored {
		return "the node ignores the value"
	}
	if u.Closes == "" {
		return "the node uses the value anyway"
	}
	return "the node starts without " + string(u.Closes)
}

// Error returns the problem, its effect and the remedy.
func (u UnsafeSetting) Error() string {
	return fmt.Sprintf("%s %s; %s: %s", u.Key, u.Problem, u.Effect(), u.Remedy)
}

// UnsafeSettings lists the unsafe settings of a valid configuration. home is the node's directory.
func (c Config) UnsafeSettings(home string) []UnsafeSetting {
	return slices.Concat(
		c.openServers(),
		c.PlaintextKeys(),
		c.proxiesEverywhere(),
		c.openCometServers(),
		c.cometDurationsWithoutUnit(),
		c.ambiguousKeep(),
		c.unsafePaths(home),
		c.ambiguousAccessLog(),
	)
}

// Closed reports whether an unsafe setting closes the service.
func (c Config) Closed(home string, s Service) bool {
	return slices.ContainsFunc(c.UnsafeSettings(home), func(u UnsafeSetting) bool { return u.Closes == s })
}

// openServers finds the servers that would show the ledger to other machines without API keys.
func (c Config) openServers() (found []UnsafeSetting) {
	for _, s := range []struct {
		section, listen, keysFile, tls string
		public                         bool
		service                        Service
	}{
		{"rpc", c.RPC.Listen, c.RPC.KeysFile, "a TLS certificate", c.RPC.Public, ServiceRPC},
		{"explorer", c.Explorer.Listen, c.ExplorerKeysFile(), "a TLS proxy", c.Explorer.Public, ServiceExplorerServer},
	} {
		if s.listen == "" || IsLoopback(s.listen) || s.keysFile != "" || s.public {
			continue
		}
		found = append(found, UnsafeSetting{
			Key: s.section + ".listen", Closes: s.service,
			Problem: fmt.Sprintf("= %q would show the whole ledger to other machines without an API key", s.listen),
			Remedy: fmt.Sprintf("set %[1]s.keys_file and use %[2]s, listen on 127.0.0.1, or set %[1]s.public = true if everyone who can "+
				"reach the address may read the ledger", s.section, s.tls),
		})
	}
	return found
}

// PlaintextKeys finds the servers that would exchange API keys and balances with other machines in the clear. A trusted
// proxy on another machine is taken to provide TLS. The remedies name no range, because a trusted address can forge any
// client's address.
func (c Config) PlaintextKeys() (found []UnsafeSetting) {
	for _, text := range c.RPC.TrustedProxies {
		if proxy, ok := ParseNetwork(text); ok && IsRemoteProxy(proxy) {
			return nil
		}
	}
	const (
		problem  = "= %q would exchange API keys and balances with other machines without TLS"
		remedies = "listen on 127.0.0.1, or put a TLS proxy in front and list only its addresses in rpc.trusted_proxies (loopback does not count)"
	)
	if c.RPC.KeysFile != "" && c.RPC.TLSCert == "" && !IsLoopback(c.RPC.Listen) {
		found = append(found, UnsafeSetting{
			Key: "rpc.listen", Closes: ServiceRPC,
			Problem: fmt.Sprintf(problem, c.RPC.Listen), Remedy: "set rpc.tls_cert and rpc.tls_key, " + remedies,
		})
	}
	if c.ExplorerKeysFile() != "" && c.Explorer.Listen != "" && !IsLoopback(c.Explorer.Listen) {
		found = append(found, UnsafeSetting{
			Key: "explorer.listen", Closes: ServiceExplorerServer,
			Problem: fmt.Sprintf(problem, c.Explorer.Listen), Remedy: remedies,
		})
	}
	return found
}

// proxiesEverywhere finds the trusted proxies that include every client.
func (c Config) proxiesEverywhere() (found []UnsafeSetting) {
	for _, text := range c.RPC.TrustedProxies {
		if proxy, ok := ParseNetwork(text); ok && IsEveryAddress(proxy) {
			found = append(found, UnsafeSetting{
				Key: "rpc.trusted_proxies", Ignored: true,
				Problem: fmt.Sprintf("has %q, which would let every client forge its address", text), Remedy: "list only the addresses of your proxies",
			})
		}
	}
	return found
}

// openCometServers is like openServers for CometBFT's own servers, which cannot require API keys.
func (c Config) openCometServers() (found []UnsafeSetting) {
	table, _ := c.Comet["rpc"].(map[string]any)
	public := c.RPC.Public && c.RPC.KeysFile == ""
	if listen, _ := table["laddr"].(string); listen == "" || public { // without laddr, CometBFT starts neither server
		return nil
	}
	for _, key := range []string{"laddr", "grpc_laddr"} {
		list, _ := table[key].(string)
		if !slices.ContainsFunc(strings.Split(list, ","), reachableFromOtherMachines) {
			continue
		}
		found = append(found, UnsafeSetting{
			Key: "comet.rpc." + key, Closes: ServiceCometRPC,
			Problem: fmt.Sprintf("= %q would serve other machines without an API key", list),
			Remedy: "listen on 127.0.0.1 or, if the node has no rpc.keys_file and everyone who can reach the address may read the ledger, " +
				"set rpc.public = true",
		})
	}
	return found
}

// reachableFromOtherMachines checks an address in CometBFT's form, such as tcp://0.0.0.0:26657.
func reachableFromOtherMachines(address string) bool {
	network, hostPort, _ := strings.Cut(strings.TrimSpace(address), "://")
	return network != "" && network != "unix" && !IsLoopback(hostPort)
}

// IsLoopback reports whether only this machine can connect to a listen address ("host:port").
func IsLoopback(listen string) bool {
	host, _, _ := net.SplitHostPort(listen)
	address, _ := netip.ParseAddr(host)
	return address.IsLoopback() || strings.EqualFold(host, "localhost")
}

// cometDuration matches the durations that [comet] accepts. A test in package comet compares it with CometBFT's types.
var cometDuration = regexp.MustCompile(`^timeout_|_(timeout|duration|period|tolerance)$`)

// cometDurationsWithoutUnit finds the numbers that CometBFT reads as nanoseconds. The node still uses them, because any
// other value could stop a validator whose operator did mean nanoseconds.
func (c Config) cometDurationsWithoutUnit() (found []UnsafeSetting) {
	walkTree("comet", c.Comet, func(key string, value any) {
		var d time.Duration
		switch number := value.(type) {
		case int64:
			d = time.Duration(number)
		case float64:
			d = time.Duration(number)
		default:
			return
		}
		isZero := value == int64(0) || value == 0.0
		if isZero || !cometDuration.MatchString(key[strings.LastIndexByte(key, '.')+1:]) {
			return
		}
		found = append(found, UnsafeSetting{
			Key:     key,
			Problem: fmt.Sprintf("= %s has no unit, so it means nanoseconds", inlineTOML(value)),
			Remedy:  fmt.Sprintf("write a duration with its unit, such as %q for the current value", durationText(d)),
		})
	})
	return found
}
