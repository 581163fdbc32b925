//go:build unix

package archive

import (
	"os"
	"syscall"
	"testing"
)

// The list of known archives must be world-readable: root may write it with a strict umask, and the node may run as
// another user.
func TestKnownArchivesFileIsWorldReadableDespiteUmask(t *testing.T) {
	defer syscall.Umask(syscall.Umask(0o077))
	home := t.TempDir()
	known := KnownIn(home)
	if err := known.Add(home); err != nil {
		t.Fatal(err)
	}
	if info, err := os.Stat(string(known)); err != nil || info.Mode().Perm() != 0o644 {
		t.Errorf("%s is not world-readable (%v)", known, err)
	}
}
