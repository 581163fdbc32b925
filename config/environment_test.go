package config

import (
	"io/fs"
	"os"
	"path"
	"regexp"
	"slices"
	"strings"
	"testing"
)

// No variable that the manual, the deployment files or the product's code names is mistaken for a misspelled setting.
func TestEveryVariableInUseIsAccepted(t *testing.T) {
	variable := regexp.MustCompile(`\b(TALLY_[A-Z0-9_]*[A-Z0-9])\b(=\S*)?`)
	repository, found := os.DirFS(".."), map[string]bool{}
	err := fs.WalkDir(repository, ".", func(file string, entry fs.DirEntry, err error) error {
		if err != nil {
			return err
		}
		if entry.IsDir() && slices.Contains([]string{".git", "node_modules", "testdata"}, entry.Name()) {
			return fs.SkipDir
		}
		inProduct := strings.HasPrefix(file, "deploy/") || file == "Dockerfile" || slices.Contains([]string{".go", ".md", ".ts"}, path.Ext(file))
		if !entry.Type().IsRegular() || !inProduct || strings.HasSuffix(file, "_test.go") {
			return nil
		}
		text, err := fs.ReadFile(repository, file)
		for line := range strings.Lines(string(text)) {
			if !strings.Contains(line, environmentPrefix) {
				continue
			}
			for _, match := range variable.FindAllStringSubmatch(line, -1) {
				found[match[1]] = true
				for _, problem := range unknownVariables(match[:1]) {
					t.Errorf("%s: %v (correct the name, or add it to reserved)", file, problem)
				}
			}
		}
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
	for _, name := range reserved {
		if !found[name] {
			t.Errorf("the search missed %s", name)
		}
	}
}
