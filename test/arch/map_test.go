package arch

import (
	"go/parser"
	"os"
	"path"
	"regexp"
	"slices"
	"strings"
	"testing"
)

// Only directories with Go code are required, because an unpacked source archive can also contain a user's homes.
func TestReadmeMapsEveryTopLevelSourceDirectory(t *testing.T) {
	_, section, _ := strings.Cut(readText(t, path.Join(root, "README.md")), "\n## Source tree\n")
	var mapped []string
	for _, row := range regexp.MustCompile("(?m)^\\| `(\\w+)` \\|").FindAllStringSubmatch(section, -1) {
		mapped = append(mapped, row[1])
		if _, err := os.Stat(path.Join(root, row[1])); err != nil {
			t.Errorf("README.md maps a missing directory: %v", err)
		}
	}
	for _, s := range sources(t, ".", parser.PackageClauseOnly) {
		if top, _, _ := strings.Cut(s.path, "/"); !slices.Contains(mapped, top) {
			t.Fatalf("README.md does not map the directory of %s", s.path)
		}
	}
}
