package deploy

import (
	"os/exec"
	"path"
	"slices"
	"strings"
	"testing"

	"github.com/tallystick/tallystick/internal/repotest"
)

func TestDockerBuildContextContainsOnlySourcesAndDocumentation(t *testing.T) {
	if first := find(t, ".dockerignore", `^[^#\n].*$`)[0]; first != "*" {
		t.Errorf(".dockerignore starts with %q, so a node's home in the checkout would be copied", first)
	}
	want := []string{"LICENSE", "NOTICE", "go.mod", "go.sum", "README.md", "CHANGELOG.md", "scripts/licences"}
	module := find(t, "go.mod", `^module (\S+)$`)[0] + "/"
	packages, err := exec.Command("go", "list", "-buildvcs=false", "-deps", module+"cmd/tally", module+"cmd/tally-node").Output()
	if err != nil {
		t.Fatal(err)
	}
	for name := range strings.FieldsSeq(string(packages)) {
		if relative, ours := strings.CutPrefix(name, module); ours {
			directory, _, _ := strings.Cut(relative, "/")
			want = append(want, directory)
		}
	}
	slices.Sort(want)
	want = slices.Compact(want)
	included := slices.DeleteFunc(find(t, ".dockerignore", `^!(.*)$`), func(pattern string) bool { return strings.HasPrefix(pattern, "docs/") })
	slices.Sort(included)
	if !slices.Equal(included, want) {
		t.Errorf(".dockerignore includes %v, but the image needs %v", included, want)
	}
}

func TestDockerBuildContextContainsTheWholeManualButNoHome(t *testing.T) {
	rules := find(t, ".dockerignore", `^[^#\n].*$`)
	files := slices.DeleteFunc(repotest.Files(t, "../.."), func(name string) bool {
		return !strings.HasPrefix(name, "docs/") || strings.HasSuffix(name, "_test.go")
	})
	if len(files) == 0 {
		t.Fatal("the manual has no files")
	}
	for _, name := range files {
		if !inBuildContext(rules, name) {
			t.Errorf(".dockerignore keeps %s out of the image", name)
		}
	}
	for _, name := range []string{"docs/bank/config.toml", "docs/start/keys/README.md", "docs/examples/typescript/payments/key.json"} {
		if inBuildContext(rules, name) {
			t.Errorf(".dockerignore admits %s", name)
		}
	}
}

// inBuildContext applies the rules of a .dockerignore file: the last one that matches the file or a parent directory decides.
// It supports ** only as the first element of a pattern. Like Buildah, it ignores an exception with a wildcard in its directory.
func inBuildContext(rules []string, name string) bool {
	for _, rule := range slices.Backward(rules) {
		pattern, admits := strings.CutPrefix(rule, "!")
		if admits && strings.Contains(path.Dir(pattern), "*") {
			continue
		}
		pattern, anyDepth := strings.CutPrefix(pattern, "**/")
		for place := name; place != "."; place = path.Dir(place) {
			subject := place
			if anyDepth {
				subject = path.Base(place)
			}
			if matches, _ := path.Match(pattern, subject); matches { // an invalid pattern matches nothing
				return admits
			}
		}
	}
	return true
}
