package arch

import (
	"go/ast"
	"go/parser"
	"go/token"
	"testing"
)

// Package fuzztest makes a plain `go test` run each fuzz target on mutated inputs. Without it, only the seed inputs run.
func TestEveryFuzzTargetUsesTheFuzztestHelperPackage(t *testing.T) {
	count := 0
	for _, s := range sources(t, ".", parser.SkipObjectResolution) {
		if !s.test {
			continue
		}
		for _, name := range bareTargets(s.syntax) {
			t.Errorf("%s: %s uses its *testing.F itself; let it begin with f := fuzztest.New(tf)", s.path, name)
		}
		count++
	}
	if count == 0 {
		t.Error("found no test")
	}
}

// bareTargets returns the functions in file that call a method of their *testing.F directly, instead of passing it
// to fuzztest.New or another function.
func bareTargets(file *ast.File) (names []string) {
	for _, declared := range file.Decls {
		f, ok := declared.(*ast.FuncDecl)
		if !ok {
			continue
		}
		for _, parameter := range f.Type.Params.List {
			pointer, ok := parameter.Type.(*ast.StarExpr)
			if !ok || !isSelector(pointer.X, "testing", "F") {
				continue
			}
			bare := false
			ast.Inspect(f.Body, func(node ast.Node) bool {
				for _, name := range parameter.Names {
					bare = bare || isSelector(node, name.Name, "Fuzz") || isSelector(node, name.Name, "Add")
				}
				return true
			})
			if bare {
				names = append(names, f.Name.Name)
			}
		}
	}
	return names
}

// isSelector reports whether node is the selector expression `of.name`.
func isSelector(node ast.Node, of, name string) bool {
	s, ok := node.(*ast.SelectorExpr)
	if !ok || s.Sel.Name != name {
		return false
	}
	left, ok := s.X.(*ast.Ident)
	return ok && left.Name == of
}

func TestFuzzTargetsThatUseTestingFDirectlyAreDetected(t *testing.T) {
	for code, count := range map[string]int{
		`func FuzzX(tf *testing.F) { f := fuzztest.New(tf); f.Add(1); f.Fuzz(nil) }`: 0,
		`func FuzzX(f *testing.F) { fuzzRecord(f, nil) }`:                            0,
		`func FuzzX(f *testing.F) { f.Fuzz(nil) }`:                                   1,
		`func FuzzX(f *testing.F) { fuzztest.New(f); f.Add(1) }`:                     1,
		`func fuzzRecord(name string, f *testing.F) { if true { f.Fuzz(nil) } }`:     1,
	} {
		file, err := parser.ParseFile(token.NewFileSet(), "x_test.go", "package p; "+code, 0)
		if err != nil {
			t.Fatal(err)
		}
		if got := bareTargets(file); len(got) != count {
			t.Errorf("%s: got %q, want %d", code, got, count)
		}
	}
}
