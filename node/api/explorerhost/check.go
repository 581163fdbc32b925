package explorerhost

import (
	"fmt"
	"log/slog"

	"github.com/tallystick/tallystick/config"
	"github.com/tallystick/tallystick/node/api"
	"github.com/tallystick/tallystick/node/setup/nodehome"
	"github.com/tallystick/tallystick/rpc/apikey"
)

// CheckFiles returns an error if the explorer is enabled and its key file is missing or invalid. It logs a lost
// key file setting, and warns if keys would be sent unencrypted.
func CheckFiles(c config.Config, home nodehome.Dir, log *slog.Logger) error {
	api.ReportLostExplorerKeys(c, home, log)
	if c.Explorer.Listen == "" || c.ExplorerKeysFile() == "" {
		return nil
	}
	WarnOfPlaintextKeys(c.Explorer.Listen, len(c.RPC.TrustedProxies) > 0, "rpc.trusted_proxies", log)
	path := config.In(string(home), c.ExplorerKeysFile())
	if path == config.In(string(home), c.RPC.KeysFile) {
		return nil // package api checks the file
	}
	if _, err := apikey.Load(path, log); err != nil {
		return fmt.Errorf("explorer.keys_file: %w", err)
	}
	return nil
}

// WarnOfPlaintextKeys warns if keys would cross the network to an explorer that has no proxy to provide TLS.
// proxySetting names the setting or flag that lists the proxies.
func WarnOfPlaintextKeys(listen string, hasProxy bool, proxySetting string, log *slog.Logger) {
	if !hasProxy && !config.IsLoopback(listen) {
		log.Warn("the explorer's API keys and session cookies are sent unencrypted: publish the explorer through a TLS proxy, "+
			"and list the proxy in "+proxySetting, "listen", listen)
	}
}
