package api

import (
	"log/slog"

	"github.com/tallystick/tallystick/config"
	"github.com/tallystick/tallystick/node/setup/nodehome"
)

// ExplorerKeys returns the path of the explorer's API key file, and whether the explorer requires keys. If it does but
// the path is empty, a setting was lost, and the explorer must reject every client.
func ExplorerKeys(c config.Config, home nodehome.Dir) (path string, required bool) {
	if (KeySetting{home, "explorer", c.Explorer.KeysFile}).lost() {
		return "", true // JSON-RPC's keys could admit more clients than the explorer's own did
	}
	path = config.In(string(home), c.ExplorerKeysFile())
	return path, path != "" || !c.Explorer.Public && KeySetting{home, "rpc", c.RPC.KeysFile}.lost()
}

// ReportLostExplorerKeys logs an error if the explorer rejects every client because a setting was lost.
func ReportLostExplorerKeys(c config.Config, home nodehome.Dir, log *slog.Logger) {
	if c.Explorer.Listen == "" || (KeySetting{home, "explorer", c.Explorer.KeysFile}).ReportLost(log) {
		return
	}
	if path, required := ExplorerKeys(c, home); required && path == "" {
		log.Error("the explorer requires the keys of rpc.keys_file, so it rejects every client too: " +
			"restore that setting, or set explorer.keys_file or explorer.public")
	}
}

// Reloaded delivers the latest reloaded configuration to one receiver, which is the explorer.
func (s *Server) Reloaded() <-chan config.Config { return s.reloaded }

// announceReload replaces any configuration that Reloaded has not delivered yet. The caller must hold s.mu.
func (s *Server) announceReload(c config.Config) {
	select {
	case <-s.reloaded:
	default:
	}
	s.reloaded <- c
}
