package arch

import (
	"go/ast"
	"go/parser"
	"go/token"
	"path"
	"path/filepath"
	"strconv"
	"strings"
	"testing"

	"github.com/tallystick/tallystick/internal/repotest"
)

// root is the repository's root, relative to this directory.
const root = "../.."

// A source is one Go file.
type source struct {
	path    string // slash-separated, from the repository's root
	test    bool
	imports []string
	syntax  *ast.File // has only the imports, unless the whole file was parsed
}

// sources parses every Go file below dir: import clauses only, or all of it.
func sources(t *testing.T, dir string, mode parser.Mode) []source {
	t.Helper()
	var found []source
	walk(t, dir, func(name string) {
		if !strings.HasSuffix(name, ".go") {
			return
		}
		file, err := parser.ParseFile(token.NewFileSet(), filepath.Join(root, name), nil, mode)
		if err != nil {
			t.Errorf("parse %s: %v", name, err)
			return
		}
		s := source{path: name, test: strings.HasSuffix(name, "_test.go"), syntax: file}
		for _, clause := range file.Imports {
			imported, err := strconv.Unquote(clause.Path.Value)
			if err != nil {
				t.Fatalf("%s: %v", name, err)
			}
			s.imports = append(s.imports, imported)
		}
		found = append(found, s)
	})
	return found
}

// walk visits the project's files below dir.
func walk(t *testing.T, dir string, visit func(name string)) {
	t.Helper()
	for _, name := range repotest.Files(t, root) {
		if dir == "." || within(name, dir) {
			visit(name)
		}
	}
}

// packageOf returns the most specific import rule in `packages` that covers the directory dir.
func packageOf(dir string) (pkg, bool) {
	var best pkg
	for _, r := range packages {
		if within(dir, r.path) && len(r.path) > len(best.path) {
			best = r
		}
	}
	return best, best.path != ""
}

// within reports whether the path `name` equals `place` or is below it.
func within(name, place string) bool {
	return name == place || strings.HasPrefix(name, place+"/")
}

// forTests reports whether one of our packages is test-only.
func forTests(dir string) bool {
	return strings.HasSuffix(path.Base(dir), "test")
}
