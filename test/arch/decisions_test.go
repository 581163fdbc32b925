package arch

import (
	"fmt"
	"io/fs"
	"maps"
	"os"
	"path"
	"regexp"
	"slices"
	"strings"
	"testing"
	"testing/fstest"
)

func TestDesignDecisionPagesHaveUniqueNumbersAndAreListedInTheReadme(t *testing.T) {
	for _, problem := range decisionProblems(t, os.DirFS(path.Join(root, "docs/internals/decisions")), pagesIn(t, "docs/internals/decisions")) {
		t.Errorf("docs/internals/decisions/%s", problem)
	}
}

// pagesIn returns the base names of the Markdown files in dir.
func pagesIn(t *testing.T, dir string) (names []string) {
	t.Helper()
	walk(t, dir, func(name string) {
		if path.Dir(name) == dir && path.Ext(name) == ".md" {
			names = append(names, path.Base(name))
		}
	})
	if len(names) == 0 {
		t.Fatalf("%s has no pages", dir)
	}
	return names
}

func TestMisnumberedOrUnlistedDesignDecisionPagesAreDetected(t *testing.T) {
	const index = "- [8. JSON-RPC server](0008-json-rpc-server.md)\n- [9. Old title](0009-node.md)\n"
	for _, c := range []struct{ name, text, problem string }{
		{"0008-json-rpc-server.md", "# 8. JSON-RPC server\n\nText.\n", ""},
		{"0007-holds.md", "# Holds\n", "must start with"},
		{"0009-node.md", "# 9. Old title\n", ""},
		{"0008-second.md", "# 8. Second\n", "same number"},
		{"0007-holds.md", "# 7. Holds\n", "add [7. Holds](0007-holds.md)"},
		{"0009-node.md", "# 9. Node\n", "add [9. Node](0009-node.md)"},
	} {
		files := fstest.MapFS{
			"README.md":               {Data: []byte(index)},
			"0008-json-rpc-server.md": {Data: []byte("# 8. JSON-RPC server\n")},
		}
		files[c.name] = &fstest.MapFile{Data: []byte(c.text)}
		got := strings.Join(decisionProblems(t, files, slices.Sorted(maps.Keys(files))), "\n")
		if (got == "") != (c.problem == "") || !strings.Contains(got, c.problem) {
			t.Errorf("%s containing %q: the problems are %q, want %q", c.name, c.text, got, c.problem)
		}
	}
}

var decisionTitle = regexp.MustCompile(`^# ([1-9][0-9]*)\. (.+)`)

// decisionProblems checks that each named page in dir has a unique number, and a link with its title in README.md.
// TestDocumentationHasNoBrokenLinks finds entries of README.md that have no page.
func decisionProblems(t *testing.T, dir fs.FS, names []string) (problems []string) {
	t.Helper()
	read := func(name string) string {
		data, err := fs.ReadFile(dir, name)
		if err != nil {
			t.Fatal(err)
		}
		return string(data)
	}
	index, numbered := read("README.md"), map[string]string{}
	for _, name := range names {
		if name == "README.md" {
			continue
		}
		match := decisionTitle.FindStringSubmatch(read(name))
		if match == nil {
			problems = append(problems, name+` must start with "# NUMBER. Title"`)
			continue
		}
		number, title := match[1], strings.TrimSpace(match[2])
		link := fmt.Sprintf("[%s. %s](%s)", number, title, name)
		switch {
		case numbered[number] != "":
			problems = append(problems, name+" has the same number as "+numbered[number])
		case !strings.Contains(index, link):
			problems = append(problems, name+" is not in the index: add "+link+" to README.md")
		}
		numbered[number] = name
	}
	return problems
}
