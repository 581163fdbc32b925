//go:build long

package doctor

import (
	"errors"
	"os"
	"path/filepath"
	"syscall"
	"testing"

	"github.com/tallystick/tallystick/node/storage/disk"
)

func TestFullDiskIsReported(t *testing.T) {
	t.Parallel()
	if os.Getuid() != 0 {
		t.Skip("only root may mount a disk")
	}
	home := newNetwork(t, 1).Home(0)
	data := home.DataDir()
	err := syscall.Mount("tmpfs", data, "tmpfs", 0, "size=8m,mode=700")
	if errors.Is(err, syscall.EPERM) && os.Getenv("CI") != "true" {
		t.Skip("this machine lets nobody mount a disk")
	}
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if err := syscall.Unmount(data, syscall.MNT_DETACH); err != nil {
			t.Error(err)
		}
	})
	if r := examine(t, home); !healthy(r) {
		t.Errorf("on an empty disk:\n%s", r.Text())
	}
	space, _ := disk.SpaceOf(data)
	spareBytes := space.Spare()
	if err := os.WriteFile(filepath.Join(data, "ballast"), make([]byte, spareBytes+1), 0o600); err != nil {
		t.Fatal(err)
	}
	if r := examine(t, home); len(r.Findings) != 1 || !r.finds("disk", data) {
		t.Errorf("on a full disk:\n%s", r.Text())
	}
}
