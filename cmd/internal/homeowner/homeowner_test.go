package homeowner

import (
	"os"
	"path/filepath"
	"testing"
	"time"
)

const service = 60001

func must(t *testing.T, errs ...error) {
	t.Helper()
	for _, err := range errs {
		if err != nil {
			t.Fatal(err)
		}
	}
}

// create writes empty files, and their directories, as root.
func create(t *testing.T, paths ...string) {
	t.Helper()
	for _, path := range paths {
		must(t, os.MkdirAll(filepath.Dir(path), 0o700), os.WriteFile(path, nil, 0o600))
	}
}

// setUp changes to a temporary directory, and creates the directories "home" and "disk", owned by the service user.
func setUp(t *testing.T) {
	t.Helper()
	if os.Geteuid() != 0 {
		t.Skip("only root can change owners")
	}
	t.Chdir(t.TempDir())
	for _, dir := range []string{"home", "home/data", "disk"} {
		must(t, os.Mkdir(dir, 0o700), os.Chown(dir, service, service))
	}
}

// link creates a symbolic link that is owned by the service user.
func link(t *testing.T, target, path string) {
	t.Helper()
	target, err := filepath.Abs(target)
	must(t, err, os.RemoveAll(path), os.Symlink(target, path), os.Lchown(path, service, service))
}

func wantOwner(t *testing.T, want int, paths ...string) {
	t.Helper()
	for _, path := range paths {
		info, err := os.Stat(path)
		must(t, err)
		if owner(info) != want {
			t.Errorf("%s belongs to %d, want %d", path, owner(info), want)
		}
	}
}

func TestOnlyNewFilesGetTheOwnerOfTheirDirectory(t *testing.T) {
	setUp(t)
	create(t, "home/config.toml", "home/private/old", "home/secret", "etc/linked", "etc/named")
	must(t, os.Chtimes("home/secret", time.Time{}, time.Now().Add(-time.Hour)))
	link(t, "disk", "home/data/index")
	link(t, "home/data", "home/data/loop")
	link(t, "etc/named", "home/copied")
	v := Begin("home")
	must(t, os.Remove("home/copied"))
	create(t, "home/copied")

	given := []string{"home/new", "home/keys/new", "home/data/ledger/db/LOCK", "disk/db/LOCK"}
	create(t, given...)
	// A new file with an old mtime, as after a restore.
	must(t, os.Chtimes("home/new", time.Time{}, time.Now().Add(-time.Hour)))
	create(t, "home/config.toml", "home/private/new")
	must(t, os.Rename("home/secret", "home/data/moved"), os.Link("etc/linked", "home/data/linked"))
	link(t, "etc/named", "home/data/file")
	link(t, "etc", "home/data/dir")
	must(t, v.End())

	wantOwner(t, service, append(given, "home/keys", "home/data/ledger", "disk/db")...)
	wantOwner(t, 0, "home/copied", "home/config.toml", "home/private", "home/private/new", "home/data/moved", "etc", "etc/linked", "etc/named")
}
