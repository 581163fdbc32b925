package api

import (
	"fmt"
	"log/slog"
	"os"
	"strings"

	"github.com/tallystick/tallystick/node/setup/nodehome"
	"github.com/tallystick/tallystick/rpc/apikey"
)

// KeySetting is the keys_file setting of one of a node's servers.
type KeySetting struct {
	Home    nodehome.Dir
	Section string // "rpc" or "explorer"
	File    string // the setting's value
}

func (k KeySetting) marker() apikey.Marker {
	return apikey.MarkerFile(k.Home.KeysRequiredFile(k.Section))
}

func (k KeySetting) variable() string { return "TALLY_" + strings.ToUpper(k.Section) + "_KEYS_FILE" }

// consent reports whether the operator has turned keys off. An empty value in config.toml does not count,
// because every generated file has one. An empty variable cannot date from when keys were required, because it
// would have overridden the file.
func (k KeySetting) consent() bool {
	value, set := os.LookupEnv(k.variable())
	return set && value == ""
}

// lost reports whether the server has required keys, and has lost the setting.
func (k KeySetting) lost() bool { return k.File == "" && !k.consent() && k.marker().Exists() }

// ReportLost logs an error and returns true if the setting is lost.
func (k KeySetting) ReportLost(log *slog.Logger) bool {
	lost := k.lost()
	if lost {
		log.Error(fmt.Sprintf("%s.keys_file is not set, but this server has required API keys, so it rejects every client "+
			"when it starts without the setting: %s", k.Section, k.advice()))
	}
	return lost
}

func (k KeySetting) advice() string {
	advice := fmt.Sprintf("restore the setting or, to open the ledger to everyone, set %s.public = true and restart the node "+
		"once with %s= (empty) in its environment", k.Section, k.variable())
	if k.Section == "explorer" {
		advice += "; after such a restart without explorer.public, the explorer uses rpc.keys_file"
	}
	return advice
}

// Remember is apikey.Remember for the server. The caller must hold the data directory's lock.
func (k KeySetting) Remember(log *slog.Logger) (required bool) {
	return apikey.Remember(k.marker(), k.File, k.consent(), log.With("setting", k.Section+".keys_file"))
}
