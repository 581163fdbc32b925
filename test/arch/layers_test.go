package arch

import (
	"go/parser"
	"path"
	"slices"
	"strings"
	"testing"
)

// layers lists the parts of node/ and explorer/ from the bottom up. A part is a directory with
// everything below it, and "." is the top-level package itself. A part may import only parts in
// earlier rows.
var layers = map[string][][]string{
	"node": {
		{"setup", "control", "internal"},
		{"comet"},
		{"storage"},
		{"peers", "validator"},
		{"monitor"},
		{"api"},
		{"blockreaders"},
		{"."},
		{"devnet"},
	},
	"explorer": {
		{".", "limit", "urlquery"},
		{"store"},
		{"index", "query"}, // the indexer and the queries must not import each other
		{"remote", "api", "live"},
		{"web", "respond"},
		{"signin"},
		{"server"},
		{"explorertest", "loadtest"},
	},
}

// layerOf returns the subdirectory of root that contains dir, and its row in `layers`, or -1 if it is not listed.
func layerOf(root, dir string) (part string, row int) {
	part = "."
	if below, ok := strings.CutPrefix(dir, root+"/"); ok {
		part, _, _ = strings.Cut(below, "/")
	}
	return part, slices.IndexFunc(layers[root], func(parts []string) bool { return slices.Contains(parts, part) })
}

// layerViolation describes what is wrong if package directory dir imports target, or returns "".
func layerViolation(dir, target string) string {
	root, _, _ := strings.Cut(dir, "/")
	if root == "tools" && (target == "node" || within(target, "node/devnet")) {
		return "imports " + target + ", but a tool uses only the parts of a node, and never starts one"
	}
	if layers[root] == nil {
		return ""
	}
	from, fromRow := layerOf(root, dir)
	if fromRow < 0 {
		return path.Join(root, from) + " is missing from the table in layers_test.go"
	}
	if to, toRow := layerOf(root, target); within(target, root) && to != from && toRow >= fromRow {
		return "imports " + target + ", which is not in a lower layer: declare an interface, and let the wiring supply it"
	}
	return ""
}

func TestPackagesImportOnlyLowerLayers(t *testing.T) {
	for _, s := range sources(t, ".", parser.ImportsOnly) {
		for _, imported := range s.imports {
			if problem := layerViolation(path.Dir(s.path), strings.TrimPrefix(imported, module+"/")); problem != "" && !s.test {
				t.Errorf("%s: %s", s.path, problem)
			}
		}
	}
}

func TestLayerViolationsAreDetected(t *testing.T) {
	for _, c := range []struct {
		dir, target string
		allowed     bool
	}{
		{"node", "node/storage/index", true},
		{"node/storage/datadir", "node/storage/index", true},
		{"node/devnet", "node", true},
		{"node/comet", "ledger", true},
		{"node/comet", "node/storage/index", false},
		{"node/peers", "node/validator/signer", false},
		{"tools/doctor", "node", false},
		{"tools/doctor", "node/monitor", true},
		{"node/unlisted", "fmt", false},
		{"explorer/query", "explorer/index", false},
		{"explorer/store", "explorer/web", false},
	} {
		if problem := layerViolation(c.dir, c.target); (problem == "") != c.allowed {
			t.Errorf("%s imports %s: %q", c.dir, c.target, problem)
		}
	}
}

// An optional service can be removed by deleting its packages and editing at most three files of node/ and tools/.
func TestEachOptionalServiceIsImportedByAtMostThreeNodeFiles(t *testing.T) {
	for name, own := range map[string][]string{
		"the explorer":     {"node/api/explorerhost", "explorer"},
		"webhooks":         {"node/api/webhook"},
		"pruning":          {"node/storage/prune"},
		"scrubbing":        {"node/storage/scrub"},
		"the clock check":  {"node/monitor/clock"},
		"the disk monitor": {"node/monitor/diskspace"},
	} {
		belongs := func(p string) bool {
			return slices.ContainsFunc(own, func(dir string) bool { return within(strings.TrimPrefix(p, module+"/"), dir) })
		}
		var users []string
		for _, s := range sources(t, ".", parser.ImportsOnly) {
			inNodeOrTools := within(s.path, "node") || within(s.path, "tools")
			if inNodeOrTools && !s.test && !belongs(s.path) && slices.ContainsFunc(s.imports, belongs) {
				users = append(users, s.path)
			}
		}
		if len(users) == 0 || len(users) > 3 {
			t.Errorf("%s is imported by %d files of node/ and tools/, want 1 to 3: %v", name, len(users), users)
		}
	}
}
