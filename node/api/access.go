package api

import (
	"crypto/tls"
	"errors"
	"fmt"
	"log/slog"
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
		if !config.IsEveryAddress(network) { // an unsafe setting
			a.TrustedProxies = append(a.TrustedProxies, network)
		}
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
// a lost rpc.keys_file.
func CheckFiles(c config.Config, home nodehome.Dir, log *slog.Logger) error {
	_, _, err := readFiles(c, home, log)
	KeySetting{home, "rpc", c.RPC.KeysFile}.ReportLost(log)
	return err
}

// KeysWithDefaults returns the number of bound keys in rpc.keys_file that a default restricts, and the first of their names.
// It ignores an invalid file, which CheckFiles reports.
func KeysWithDefaults(c config.RPC, home nodehome.Dir) (count int, names []string) {
	if c.KeysFile == "" {
		return 0, nil
	}
	keys, _ := apikey.LoadEntries(config.In(string(home), c.KeysFile), slog.New(slog.DiscardHandler))
	for _, k := range keys {
		if !k.Equal(k.WithDefaults()) && !k.Expired(time.Now()) {
			names = append(names, k.Name)
		}
	}
	return len(names), truncate(names)
}
