//go:build unix

package atomicfile

import (
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"syscall"
	"testing"
)

const alice, bob = 60001, 60002

func needRoot(t *testing.T) {
	t.Helper()
	if os.Geteuid() != 0 {
		t.Skip("only root can change owners")
	}
}

func oldFile(t *testing.T, dir string, user, group int, mode fs.FileMode) string {
	t.Helper()
	path := filepath.Join(dir, "file")
	must(t, os.WriteFile(path, []byte("old"), 0o600))
	must(t, os.Chown(path, user, group))
	must(t, os.Chmod(path, mode))
	return path
}

func wantAccess(t *testing.T, path string, user, group int, mode fs.FileMode) {
	t.Helper()
	info, err := os.Lstat(path)
	must(t, err)
	if u, g := Owner(info); u != user || g != group || info.Mode() != mode {
		t.Errorf("%s has %d:%d %s, want %d:%d %s", path, u, g, info.Mode(), user, group, mode)
	}
}

func TestReplacedFilesKeepOwnerAndMode(t *testing.T) {
	user, group := os.Geteuid(), os.Getegid()
	if user == 0 {
		user, group = alice, bob
	}
	for name, write := range map[string]func(string, []byte) error{
		"Replace": Replace, "WritePublic": WritePublic,
		"WriteFile": func(path string, data []byte) error { return WriteFile(path, 0o644, data) },
	} {
		t.Run(name, func(t *testing.T) {
			for _, mode := range []fs.FileMode{0o400, 0o600, 0o640, 0o664} {
				path := oldFile(t, t.TempDir(), user, group, mode)
				must(t, write(path, []byte("new")))
				wantContent(t, path, "new")
				wantAccess(t, path, user, group, mode)
			}
		})
	}
}

func TestWriteInStickyDirDoesNotInheritAnotherUsersOwnerOrMode(t *testing.T) {
	needRoot(t)
	dir := t.TempDir()
	must(t, os.Chmod(dir, 0o777|fs.ModeSticky))
	path := oldFile(t, dir, alice, alice, 0o666)
	must(t, WriteFile(path, 0o600, nil))
	wantAccess(t, path, 0, os.Getegid(), 0o600)
}

func TestReplaceByNonRootFailsIfOtherUsersWouldLoseAccess(t *testing.T) {
	needRoot(t)
	t.Chdir(t.TempDir())
	must(t, os.Chown(".", alice, alice))
	for _, c := range []struct {
		user, group int
		mode, want  fs.FileMode // file mode before and after Replace; want is 0 if Replace must fail
	}{{0, 0, 0o640, 0o640}, {bob, bob, 0o664, 0o644}, {alice, bob, 0o600, 0o600}, {alice, bob, 0o640, 0}, {bob, 0, 0o660, 0}} {
		path := oldFile(t, ".", c.user, c.group, c.mode)
		must(t, syscall.Seteuid(alice))
		err := Replace(path, []byte("new"))
		must(t, syscall.Seteuid(0))
		if (err != nil) != (c.want == 0) {
			t.Errorf("%+v: %v", c, err)
		} else if err != nil {
			wantContent(t, path, "old")
		} else {
			wantAccess(t, path, alice, 0, c.want)
		}
	}
}

func TestRootFollowsAUsersSymlinkOnlyIfThatUserOwnsTheTarget(t *testing.T) {
	needRoot(t)
	users := []int{0, alice, bob}
	for i := range 27 {
		first := users[i%3]
		second := users[i/3%3]
		owner := users[i/9]
		t.Run(fmt.Sprint(first, second, owner), func(t *testing.T) {
			t.Chdir(t.TempDir())
			target := oldFile(t, ".", owner, owner, 0o640)
			must(t, os.Symlink("second", "first"))
			must(t, os.Symlink(target, "second"))
			must(t, os.Lchown("first", first, first))
			must(t, os.Lchown("second", second, second))
			want := "old"
			if (first == 0 || first == owner) && (second == 0 || second == owner) {
				want = "new"
			}
			must(t, Replace("first", []byte("new")))
			wantContent(t, "first", "new")
			wantContent(t, target, want)
			wantAccess(t, target, owner, owner, 0o640)
		})
	}
}
