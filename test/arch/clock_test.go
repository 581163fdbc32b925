package arch

import (
	"go/ast"
	"go/parser"
	"path"
	"slices"
	"testing"
)

// Calling synctest.Test directly can occasionally crash the race detector, so tests must use internal/clocktest instead.
func TestOnlyTheClocktestPackageCallsSynctestDirectly(t *testing.T) {
	allowed := 0
	for _, s := range sources(t, ".", parser.SkipObjectResolution) {
		if !slices.Contains(s.imports, "testing/synctest") {
			continue
		}
		ast.Inspect(s.syntax, func(node ast.Node) bool {
			switch {
			case !isSelector(node, "synctest", "Test"):
			case path.Dir(s.path) == "internal/clocktest":
				allowed++
			default:
				t.Errorf("%s calls synctest.Test; use Run from internal/clocktest", s.path)
			}
			return true
		})
	}
	if allowed == 0 {
		t.Error("the search did not find the call in internal/clocktest")
	}
}
