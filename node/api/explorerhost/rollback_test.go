//go:build long

package explorerhost

import (
	"log/slog"
	"strings"
	"testing"

	"github.com/tallystick/tallystick/config"
	"github.com/tallystick/tallystick/explorer/explorertest"
	"github.com/tallystick/tallystick/explorer/explorertest/indextest"
	"github.com/tallystick/tallystick/node/setup/nodehome"
)

func TestRollbackLogsTheMigrationOfAnOutdatedExplorerDatabase(t *testing.T) {
	d := explorertest.SQLite(t)
	db := d.Open(t)
	indextest.Update(t, db, explorertest.New(t, 1))
	w, err := db.Writer(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	explorertest.Downgrade(t, w, 7)
	if err := w.Close(); err != nil {
		t.Fatal(err)
	}
	var log strings.Builder
	c := config.Explorer{Listen: "127.0.0.1:0", Database: d.Where}
	if err := RollBack(t.Context(), c, nodehome.Dir(t.TempDir()), 0, slog.New(slog.NewTextHandler(&log, nil))); err != nil {
		t.Fatal(err)
	}
	if !strings.Contains(log.String(), "finished a step of the explorer's migration") {
		t.Errorf("the log has no progress:\n%s", &log)
	}
}
