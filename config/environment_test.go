package config

import (
	"io/fs"
	"os"
	"path"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/tallystick/tallystick/internal/repotest"
)

// The test collects every TALLY_ environment variable in the docs, deployment files and non-test code. The config
// loader must not report any of them as a misspelled setting.
func TestEveryEnvironmentVariableInTheRepositoryIsRecognised(t *testing.T) {
	variable := regexp.MustCompile(`\b(TALLY_[A-Z0-9_]*[A-Z0-9])\b(=\S*)?`)
	repository, found := os.DirFS(".."), map[string]bool{}
	for _, file := range repotest.Files(t, "..") {
		inProduct := strings.HasPrefix(file, "deploy/") || file == "Dockerfile" || slices.Contains([]string{".go", ".md", ".ts"}, path.Ext(file))
		if !inProduct || strings.HasSuffix(file, "_test.go") {
			continue
		}
		text, err := fs.ReadFile(repository, file)
		if err != nil {
			t.Fatal(err)
		}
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
	}
	for _, name := range reserved {
		if !found[name] {
			t.Errorf("the search missed %s", name)
		}
	}
}
