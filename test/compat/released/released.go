// Package released lists the releases, and builds their binaries from the repository's history. The stored data of all of
// them must open, whereas programs and peers are compared only with the latest.
package released

import (
	"bytes"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"strings"
)

// Release is a published version.
type Release struct {
	Name     string
	Commit   string
	Protocol uint64 // the newest protocol version that it supports
}

// All lists the releases, oldest first. After adding a row, run
//
//	go run ./test/compat/record
var All = []Release{
	{"0.1.0", "b3fdabc3e41f29db2c1fb14a55ae93fb1d6f37f8", 1},
	{"0.2.0", "20f122716d8607dd166a47b29ad9fb6b90df9495", 2},
	{"0.3.0", "ad100f14dbd5be6ad406a40cbd18233ee49d99ec", 3},
	{"0.4.0", "f63a978ee37b5741056c4d2a27be6e64f02fbe50", 4},
	{"0.5.0", "454ff8634a412b293142b04b0dd0e8d20d52c4f3", 4},
	{"0.6.0", "473e5ec2436dde9b9872ba0604ad9b1a51ebebd1", 4},
	{"0.7.0", "f7472b68e1c3af4c802fa3db0dc2df8e49485755", 4},
	{"0.8.0", "24ee79bb40d759210002bafe64f1ef6a05a40af3", 4},
	{"0.9.0", "ff4cd15354402925cfda52ee49a848db2c5036c2", 5},
}

// Latest returns the newest release.
func Latest() Release { return All[len(All)-1] }

// Testdata returns the absolute path of a file recorded from the release. If name is empty, it returns the
// directory of those files.
func (r Release) Testdata(name string) string {
	_, file, _, _ := runtime.Caller(0)
	return filepath.Join(filepath.Dir(file), "..", "testdata", r.Commit[:7], name)
}

// Extract writes the release's source tree to dir. It must run inside a Git clone.
func (r Release) Extract(dir string) error {
	if err := os.MkdirAll(dir, 0o700); err != nil {
		return err
	}
	root, err := run(".", "git", "rev-parse", "--show-toplevel")
	if err != nil {
		return err
	}
	if _, err := run(root, "git", "cat-file", "-e", r.Commit+"^{commit}"); err != nil {
		return fmt.Errorf("this clone does not have release %s; fetch it with `git fetch --unshallow`, or `git fetch origin %s`: %w", r.Name, r.Commit, err)
	}
	archive := filepath.Join(dir, ".released.tar")
	if _, err := run(root, "git", "archive", "--output", archive, r.Commit); err != nil {
		return err
	}
	_, err = run(dir, "tar", "-xf", archive)
	return err
}

// CachedSource returns a source tree of the release in the user's cache directory, and extracts it if necessary.
// Go's build cache is keyed by directory, so a tree at a temporary path would be recompiled by every run.
func (r Release) CachedSource() (string, error) {
	cache, err := os.UserCacheDir()
	if err != nil {
		return "", err
	}
	dir := filepath.Join(cache, "tallystick-releases", r.Commit)
	if _, err := os.Stat(dir); err == nil {
		return dir, nil
	}
	partial := fmt.Sprintf("%s.%d", dir, os.Getpid())
	defer os.RemoveAll(partial)
	if err := r.Extract(partial); err != nil {
		return "", err
	}
	if err := os.Rename(partial, dir); err != nil && !errors.Is(err, fs.ErrExist) { // another run may have created dir
		return "", err
	}
	return dir, nil
}

// Build compiles tally from an extracted source tree into dir, and returns the binary's path. The binary
// reports the release's name as its version.
func (r Release) Build(source, dir string) (program string, err error) {
	program = filepath.Join(dir, "tally-"+r.Name)
	_, err = run(source, "go", "build", "-buildvcs=false", "-ldflags", "-s -X main.version="+r.Name, "-o", program, "./cmd/tally")
	return program, err
}

// run runs a command in a directory, and returns its standard output.
func run(dir string, command ...string) (string, error) {
	cmd := exec.Command(command[0], command[1:]...)
	cmd.Dir = dir
	var problems bytes.Buffer
	cmd.Stderr = &problems
	out, err := cmd.Output()
	if err != nil {
		return "", fmt.Errorf("%s: %w\n%s", strings.Join(command, " "), err, &problems)
	}
	return strings.TrimSpace(string(out)), nil
}
