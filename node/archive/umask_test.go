//go:build unix

package archive

import (
	"errors"
	"os"
	"path/filepath"
	"syscall"
	"testing"
)

// Root's cron job may have a strict umask, and the node may run as another user.
func TestNodeCanReadWhatTheCommandWrites(t *testing.T) {
	defer syscall.Umask(syscall.Umask(0o077))
	home := t.TempDir()
	order, known := OrderFile(filepath.Join(home, "order")), KnownIn(home)
	if err := errors.Join(order.write(Order{Dir: home}), known.Add(home)); err != nil {
		t.Fatal(err)
	}
	for _, file := range []string{string(order), string(known)} {
		if info, err := os.Stat(file); err != nil || info.Mode().Perm() != 0o644 {
			t.Errorf("%s is not world-readable (%v)", file, err)
		}
	}
}
