// Package repotest lists the project's files for tests that check the whole repository, so that a contributor's
// notes, experiments and build outputs cannot fail those tests.
package repotest

import (
	"io/fs"
	"os"
	"os/exec"
	"path"
	"slices"
	"strings"
	"testing"
)

// skippedDirs hold fixtures, other projects' code and build outputs.
var skippedDirs = []string{"testdata", "node_modules", "dist", "build"}

// Files returns the slash-separated paths of the regular files in the repository at root, except hidden files and
// those in skippedDirs.
//
// In a Git checkout it also omits untracked files. New Go files below a tracked top-level directory are included,
// because they can be part of the product before they are added.
func Files(t testing.TB, root string) (names []string) {
	t.Helper()
	tracked := trackedPaths(root)
	err := fs.WalkDir(os.DirFS(root), ".", func(name string, entry fs.DirEntry, err error) error {
		if err != nil || name == "." {
			return err
		}
		top, _, _ := strings.Cut(name, "/")
		code := entry.IsDir() || path.Ext(name) == ".go"
		hidden := entry.Name()[0] == '.' || code && entry.Name()[0] == '_' // as for the go command
		included := !hidden && (len(tracked) == 0 || tracked[name] || code && tracked[top])
		if entry.IsDir() && (!included || slices.Contains(skippedDirs, entry.Name())) {
			return fs.SkipDir
		}
		if included && entry.Type().IsRegular() {
			names = append(names, name)
		}
		return nil
	})
	if err != nil {
		t.Fatal(err)
	}
	return names
}

// trackedPaths returns the files that Git tracks, and their top-level directories. The result is empty if Git is
// missing or root is not a checkout.
func trackedPaths(root string) map[string]bool {
	out, err := exec.Command("git", "-C", root, "ls-files", "-z").Output()
	if err != nil {
		return nil
	}
	paths := map[string]bool{}
	for name := range strings.FieldsFuncSeq(string(out), func(r rune) bool { return r == 0 }) {
		top, _, _ := strings.Cut(name, "/")
		paths[name], paths[top] = true, true
	}
	return paths
}
