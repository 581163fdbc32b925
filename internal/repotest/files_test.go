package repotest

import (
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"testing"
)

func TestFilesOmitsHiddenAndScratchFiles(t *testing.T) {
	// A Git hook sets these variables, which would direct the commands below to the real repository.
	for _, name := range []string{"GIT_DIR", "GIT_INDEX_FILE", "GIT_WORK_TREE"} {
		t.Setenv(name, "")
		os.Unsetenv(name)
	}
	root := t.TempDir()
	create := func(names ...string) {
		for _, name := range names {
			name = filepath.Join(root, name)
			if err := os.MkdirAll(filepath.Dir(name), 0o700); err != nil {
				t.Fatal(err)
			}
			if err := os.WriteFile(name, nil, 0o600); err != nil {
				t.Fatal(err)
			}
		}
	}
	want := []string{"README.md", "deploy/_helpers.tpl", "ledger/hold.go"}
	create(want...)
	create(".DS_Store", ".idea/a.md", "ledger/._hold.go", "ledger/_old.go", "ledger/testdata/a.go", "dist/a.md")
	if err := os.Symlink("missing", filepath.Join(root, "ledger/link.go")); err != nil {
		t.Fatal(err)
	}
	if got := Files(t, root); !slices.Equal(got, want) {
		t.Errorf("without Git: got %q, want %q", got, want)
	}

	if _, err := exec.LookPath("git"); err != nil {
		t.Skip("the rest needs Git")
	}
	for _, arguments := range [][]string{{"init"}, {"add", "--force", "."}} {
		git := exec.Command("git", arguments...)
		git.Dir = root
		if out, err := git.CombinedOutput(); err != nil {
			t.Fatalf("%v: %s", err, out)
		}
	}
	create("NOTES.md", "ledger.test", "try.go", "scratch/main.go", "ledger/TODO.md", "ledger/new/util.go")
	want = append(want, "ledger/new/util.go")
	if got := Files(t, root); !slices.Equal(got, want) {
		t.Errorf("in a checkout: got %q, want %q", got, want)
	}
}
