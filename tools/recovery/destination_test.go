package recovery

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/tallystick/tallystick/node/setup/nodehome"
)

func TestDamagedListOfBackupsIsNamed(t *testing.T) {
	home, dir := t.TempDir(), t.TempDir()
	list := filepath.Join(home, "backups.json")
	if err := os.WriteFile(list, []byte("{"), 0o600); err != nil {
		t.Fatal(err)
	}
	if err := CheckDestination(nodehome.Dir(home), dir, false); err == nil || !strings.Contains(err.Error(), "read "+list) {
		t.Errorf("without --new: %v", err)
	}
	if err := CheckDestination(nodehome.Dir(home), dir, true); err != nil {
		t.Errorf("with --new: %v", err)
	}
}
