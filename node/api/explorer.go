package api

import (
	"log/slog"

	"github.com/tallystick/tallystick/config"
	"github.com/tallystick/tallystick/node/setup/nodehome"
)

// WarnOfOpenExplorer warns if JSON-RPC requires keys while the explorer serves the same data without them.
// It also reports an explorer that has lost its key file setting.
func WarnOfOpenExplorer(rpc config.RPC, explorer config.Explorer, home nodehome.Dir, log *slog.Logger) {
	if explorer.Listen == "" || (KeySetting{home, "explorer", explorer.KeysFile}).ReportLost(log) {
		return
	}
	if rpc.KeysFile != "" && explorer.KeysFile == "" {
		log.Warn("JSON-RPC requires API keys, but the explorer shows the whole ledger to anyone who can reach it: "+
			"set explorer.keys_file and restart the node", "explorer.listen", explorer.Listen)
	}
}

// warnOfReloadedExplorer logs what a reload leaves unprotected, because the explorer keeps its settings until the
// node restarts.
func warnOfReloadedExplorer(running config.Explorer, reloaded config.Config, home nodehome.Dir, log *slog.Logger) {
	if running.Listen != "" && running.KeysFile != reloaded.Explorer.KeysFile {
		log.Error("the new explorer.keys_file is not in effect: restart the node", "inEffect", running.KeysFile)
		if (KeySetting{home, "explorer", running.KeysFile}).lost() {
			return // the explorer is closed, and the operator has restored the setting
		}
	}
	WarnOfOpenExplorer(reloaded.RPC, running, home, log)
}
