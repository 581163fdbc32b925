package api

import (
	"crypto/tls"
	"errors"
	"fmt"
	"log/slog"
	"net/netip"
	"time"

	"github.com/tallystick/tallystick/config"
	"github.com/tallystick/tallystick/node/setup/nodehome"
	"github.com/tallystick/tallystick/rpc/apikey"
	"github.com/tallystick/tallystick/rpc/jsonrpc"
)

// readAccess builds the access rules from the settings and the API key file.
func readAccess(c config.RPC, home nodehome.Dir, log *slog.Logger) (jsonrpc.Access, error) {
	a := jsonrpc.Access{AllowedOrigins: c.AllowedOrigins, Rate: c.Rate, Burst: c.Burst}
	for _, text := range c.TrustedProxies {
		network, ok := config.ParseNetwork(text)
		if !ok {
			return a, fmt.Errorf("rpc.trusted_proxies: %q is not an IP address or CIDR range", text)
		}
		a.TrustedProxies = append(a.TrustedProxies, network)
	}
	if c.KeysFile == "" {
		return a, nil
	}
	a.KeysRequired = true
	var err error
	if a.Keys, err = apikey.Load(config.In(string(home), c.KeysFile), log); err != nil {
		return a, fmt.Errorf("rpc.keys_file: %w", err)
	}
	return a, nil
}

// readFiles reads the API keys and the TLS certificate that c names, and logs warnings about them.
func readFiles(c config.Config, home nodehome.Dir, log *slog.Logger) (jsonrpc.Access, *tls.Certificate, error) {
	access, accessErr := readAccess(c.RPC, home, log)
	certificate, certificateErr := readCertificate(c.RPC, home, log)
	return access, certificate, errors.Join(accessErr, certificateErr)
}

// CheckFiles reports the problems with the API keys and the TLS certificate that would make New fail. It logs
// a lost rpc.keys_file, and customers' keys that lack restrictions.
func CheckFiles(c config.Config, home nodehome.Dir, log *slog.Logger) error {
	access, _, err := readFiles(c, home, log)
	KeySetting{home, "rpc", c.RPC.KeysFile}.ReportLost(log)
	warnOfUnrestrictedKeys(access.Keys, log)
	return err
}

// warnOfUnrestrictedKeys warns about bound keys with which one customer can harm the others.
func warnOfUnrestrictedKeys(keys []apikey.Key, log *slog.Logger) {
	warn := func(message string, applies func(apikey.Key) bool) {
		var names []string
		for _, k := range keys {
			if k.Binding != nil && applies(k) && !k.Expired(time.Now()) {
				names = append(names, k.Name)
			}
		}
		if len(names) > 0 {
			log.Warn(message+" to their entries in rpc.keys_file (see docs/operate/api-access.md)", "count", len(names), "keys", truncate(names))
		}
	}
	warn("customers' API keys can submit every operation, including createAsset: add operations",
		func(k apikey.Key) bool { return k.Scopes.Has(apikey.Submit) && k.Operations == 0 })
	warn("customers' API keys can submit thousands of legs or holds with each call: add leg_rate",
		func(k apikey.Key) bool { return k.Scopes.Has(apikey.Submit) && k.LegRate == 0 })
	warn("customers' API keys can lock out other customers: add max_connections, max_subscriptions and max_waiting",
		func(k apikey.Key) bool { return k.MaxConnections == 0 || k.MaxSubscriptions == 0 || k.MaxWaiting == 0 })
}

// warnOfPlaintextKeys warns if API keys would cross the network without TLS.
func warnOfPlaintextKeys(c config.RPC, log *slog.Logger) {
	address, err := netip.ParseAddrPort(c.Listen)
	local := err == nil && address.Addr().IsLoopback()
	if c.KeysFile != "" && c.TLSCert == "" && !local {
		log.Warn("API keys are sent unencrypted: set rpc.tls_cert and rpc.tls_key, "+
			"unless a TLS proxy or a private network protects them",
			"rpc.listen", c.Listen)
	}
}
