package simulation

import (
	"bytes"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/pelletier/go-toml/v2"

	"github.com/tallystick/tallystick/test/simulation/report"
)

const root = "../.."

// mutation is a deliberate bug that the tests must detect. testdata/mutations.toml lists them, and documents the fields.
type mutation struct {
	Name              string
	Failure, Scenario string
	Package, Test     string
	Edits             []edit
}

type edit struct{ File, Old, New string }

// lessPatience is a source edit that shortens the test timeout. It is added to mutations that name a test, because many
// tests detect a bug only by timing out.
var lessPatience = edit{"node/devnet/devnettest/devnettest.go", "Patience = 5 * time.Minute", "Patience = time.Minute"}

func readFile(t *testing.T, path string) []byte {
	t.Helper()
	content, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	return content
}

func readMutations(t *testing.T) []mutation {
	var table struct{ Mutation []mutation }
	if err := toml.NewDecoder(bytes.NewReader(readFile(t, "testdata/mutations.toml"))).DisallowUnknownFields().Decode(&table); err != nil {
		t.Fatal(err)
	}
	return table.Mutation
}

// apply returns the mutated text of each edited file.
func (m mutation) apply(t *testing.T) map[string]string {
	texts := map[string]string{}
	if m.Test != "" && len(m.Edits) > 0 {
		m.Edits = append(slices.Clip(m.Edits), lessPatience)
	}
	for _, e := range m.Edits {
		if texts[e.File] == "" {
			texts[e.File] = string(readFile(t, filepath.Join(root, e.File)))
		}
		if n := strings.Count(texts[e.File], e.Old); n != 1 {
			t.Fatalf("%s contains %q %d times, want once; update testdata/mutations.toml", e.File, e.Old, n)
		}
		texts[e.File] = strings.Replace(texts[e.File], e.Old, e.New, 1)
	}
	return texts
}

func TestEveryMutationTestingPatchStillMatchesTheSourceCode(t *testing.T) {
	for _, m := range readMutations(t) {
		t.Run(m.Name, func(t *testing.T) {
			if len(m.apply(t)) == 0 || (m.Failure == "") == (m.Test == "") {
				t.Fatal("a mutation needs edits, and either a failure or a test")
			}
			if m.Test != "" {
				files, _ := filepath.Glob(filepath.Join(root, m.Package, "*_test.go"))
				if !slices.ContainsFunc(files, func(file string) bool { return bytes.Contains(readFile(t, file), []byte("func "+m.Test+"(")) }) {
					t.Errorf("the package %q has no %s", m.Package, m.Test)
				}
				return
			}
			for kind := range strings.SplitSeq(m.Failure, ",") {
				if !slices.Contains(report.Kinds, report.Kind(kind)) {
					t.Errorf("%q is not one of %v", kind, report.Kinds)
				}
			}
		})
	}
}
