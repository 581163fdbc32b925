package arch

import (
	"fmt"
	"io/fs"
	"os"
	"path"
	"regexp"
	"strings"
	"testing"
	"testing/fstest"
)

func TestDecisionsAreNamedAndIndexed(t *testing.T) {
	for _, problem := range decisionProblems(t, os.DirFS(path.Join(root, "docs/decisions"))) {
		t.Errorf("docs/decisions/%s", problem)
	}
}

func TestMisnamedAndUnlistedDecisionsAreDetected(t *testing.T) {
	const index = "- [8. JSON-RPC server](0008-json-rpc-server.md)\n- [9. Old title](0009-node.md)\n"
	for _, c := range []struct{ name, text, problem string }{
		{"0008-json-rpc-server.md", "# 8. JSON-RPC server\n\nText.\n", ""},
		{"0007-holds.md", "# Holds\n", "must start with"},
		{"0007-holds.md", "# 7. Holds and settlement\n", "rename it to 0007-holds-and-settlement.md"},
		{"0007-holds.md", "# 12. Holds\n", "rename it to 0012-holds.md"},
		{"0008-second.md", "# 8. Second\n", "same number"},
		{"0007-holds.md", "# 7. Holds\n", "add [7. Holds](0007-holds.md)"},
		{"0009-node.md", "# 9. Node\n", "add [9. Node](0009-node.md)"},
	} {
		files := fstest.MapFS{
			"README.md":               {Data: []byte(index)},
			"0008-json-rpc-server.md": {Data: []byte("# 8. JSON-RPC server\n")},
		}
		files[c.name] = &fstest.MapFile{Data: []byte(c.text)}
		got := strings.Join(decisionProblems(t, files), "\n")
		if (got == "") != (c.problem == "") || !strings.Contains(got, c.problem) {
			t.Errorf("%s containing %q: the problems are %q, want %q", c.name, c.text, got, c.problem)
		}
	}
}

var (
	decisionTitle = regexp.MustCompile(`^# ([1-9][0-9]*)\. (.+)`)
	notInFileName = regexp.MustCompile(`[^a-z0-9]+`)
)

// decisionProblems checks that each page in dir has a unique number, a file name that matches its title, and
// a link with that title in README.md. TestDocumentationLinks finds entries of README.md that have no page.
func decisionProblems(t *testing.T, dir fs.FS) (problems []string) {
	t.Helper()
	read := func(name string) string {
		data, err := fs.ReadFile(dir, name)
		if err != nil {
			t.Fatal(err)
		}
		return string(data)
	}
	names, err := fs.Glob(dir, "*.md")
	if err != nil {
		t.Fatal(err)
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
		want := fmt.Sprintf("%04s-%s.md", number, notInFileName.ReplaceAllString(strings.ToLower(title), "-"))
		link := fmt.Sprintf("[%s. %s](%s)", number, title, name)
		switch {
		case name != want:
			problems = append(problems, name+" does not match its title: rename it to "+want)
		case numbered[number] != "":
			problems = append(problems, name+" has the same number as "+numbered[number])
		case !strings.Contains(index, link):
			problems = append(problems, name+" is not in the index: add "+link+" to README.md")
		}
		numbered[number] = name
	}
	return problems
}
