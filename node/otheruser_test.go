//go:build linux || darwin || freebsd

package node

import (
	"os"
	"syscall"
	"testing"

	"github.com/tallystick/tallystick/node/nodehome"
)

func TestAskSnapshotGivesTheDirectoryToTheNodesUser(t *testing.T) {
	home, user := nodehome.Dir(t.TempDir()), os.Getuid()
	if user == 0 { // only root can act for another user
		user = 65534
	}
	noErrors(t, os.Mkdir(home.DataDir(), 0o700), os.Chown(home.DataDir(), user, -1), AskSnapshot(home), AskSnapshot(home))
	info, err := os.Stat(home.SnapshotsDir())
	noErrors(t, err)
	if owner := int(info.Sys().(*syscall.Stat_t).Uid); owner != user {
		t.Errorf("the directory belongs to user %d, want %d", owner, user)
	}
}
