//go:build long

package explorerhost

import (
	"errors"
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/tallystick/tallystick/config"
	"github.com/tallystick/tallystick/node/setup/nodehome"
)

func TestCheckFilesValidatesExplorerKeySettings(t *testing.T) {
	home := t.TempDir()
	if err := errors.Join(
		os.WriteFile(filepath.Join(home, "keys.toml"), nil, 0o600),
		os.WriteFile(filepath.Join(home, "invalid.toml"), []byte("[[key]]\n"), 0o600),
	); err != nil {
		t.Fatal(err)
	}
	const local, public = "127.0.0.1:8080", "0.0.0.0:8080"
	for name, tc := range map[string]struct {
		listen, keys, rpcKeys string
		problem               string
	}{
		"no keys":           {listen: public},
		"disabled":          {keys: "missing.toml", rpcKeys: "keys.toml"},
		"shared file":       {listen: local, keys: "keys.toml", rpcKeys: "keys.toml"},
		"keys only for RPC": {listen: public, rpcKeys: "keys.toml"},
		"missing file":      {listen: local, keys: "missing.toml", problem: "explorer.keys_file: "},
		"invalid file":      {listen: local, keys: "invalid.toml", rpcKeys: "keys.toml", problem: "key 1"},
	} {
		c := config.Default()
		c.Explorer.Listen = tc.listen
		c.Explorer.KeysFile = tc.keys
		c.RPC.KeysFile = tc.rpcKeys
		var log strings.Builder
		err := CheckFiles(c, nodehome.Dir(home), slog.New(slog.NewTextHandler(&log, nil)))
		if (err == nil) != (tc.problem == "") || err != nil && !strings.Contains(err.Error(), tc.problem) {
			t.Errorf("%s: got the error %v, want %q", name, err, tc.problem)
		}
		if log.Len() > 0 {
			t.Errorf("%s: got the log %q", name, &log)
		}
	}
}
