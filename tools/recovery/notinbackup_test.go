package recovery

import (
	"slices"
	"testing"

	"github.com/tallystick/tallystick/config"
)

func TestKeyFilesExcludedFromABackupAreListedWithoutDuplicates(t *testing.T) {
	for explorerKeys, want := range map[string][]string{
		"rpc.toml":      {"/home/keys", "/home/rpc.toml"},
		"explorer.toml": {"/home/keys", "/home/rpc.toml", "/home/explorer.toml"},
	} {
		var c config.Config
		c.RPC.KeysFile, c.Explorer.KeysFile = "rpc.toml", explorerKeys
		if got := NotInBackup(c, "/home"); !slices.Equal(got, want) {
			t.Errorf("got %v, want %v", got, want)
		}
	}
}
