package arch

import (
	"path"
	"regexp"
	"slices"
	"strings"
	"testing"
)

func TestReadmeMapsEveryTopLevelDirectory(t *testing.T) {
	var directories, mapped []string
	walk(t, ".", func(name string) {
		if top, _, nested := strings.Cut(name, "/"); nested && !slices.Contains(directories, top) {
			directories = append(directories, top)
		}
	})
	_, section, _ := strings.Cut(readText(t, path.Join(root, "README.md")), "\n## Source tree\n")
	for _, row := range regexp.MustCompile("(?m)^\\| `(\\w+)` \\|").FindAllStringSubmatch(section, -1) {
		mapped = append(mapped, row[1])
	}
	slices.Sort(directories)
	slices.Sort(mapped)
	if !slices.Equal(mapped, directories) {
		t.Errorf("README.md maps the directories %v, but the repository has %v", mapped, directories)
	}
}
