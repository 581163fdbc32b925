//go:build long

package compat

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/tallystick/tallystick/node"
	"github.com/tallystick/tallystick/node/blockreaders"
	"github.com/tallystick/tallystick/node/setup/nodehome"
	"github.com/tallystick/tallystick/test/compat/homes"
)

// raisedDatabases is the number of Pebble databases that a node has.
const raisedDatabases = 5

// wantRaised checks how many of a home's databases have Pebble's format 13.
func wantRaised(t *testing.T, home string, want int) {
	t.Helper()
	comet, _ := filepath.Glob(filepath.Join(home, "data/*.db/marker.format-version.*.013"))
	ours, _ := filepath.Glob(filepath.Join(home, "data/*/*.db/marker.format-version.*.013"))
	if len(comet)+len(ours) != want {
		t.Fatalf("want %d databases in format 13, got %v and %v", want, comet, ours)
	}
}

func TestOldDatabasesAreNotMigratedByABackupOrAFailedStart(t *testing.T) {
	n := unpack(t, sinceThird[0], homes.Stopped)
	n.tally("backup", "--new", "--home", n.home, filepath.Join(t.TempDir(), "backup"))
	wantRaised(t, n.home, 0)

	index := nodehome.Dir(n.home).IndexDir() // the last database that the node validates at startup
	check(t, os.RemoveAll(index))
	check(t, os.Rename(nodehome.Dir(filepath.Join(n.dir, homes.SuccessorNode)).IndexDir(), index))
	n.options.BlockReaders = new(blockreaders.Services)
	if _, err := node.New(n.settings, n.home, n.options); err == nil || !strings.Contains(err.Error(), "another network") {
		t.Fatalf("got %v, want a rejection of the other network's index", err)
	}
	wantRaised(t, n.home, 0)
}
