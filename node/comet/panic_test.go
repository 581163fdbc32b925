package comet

import (
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	gotypes "go/types"
	"io/fs"
	"os"
	"os/exec"
	"regexp"
	"slices"
	"strings"
	"testing"
)

const inventoryFile = "testdata/panics.txt"

var (
	fatalCall   = regexp.MustCompile(`^(panic|\w+\.Exit|log\.(Fatal|Panic)\w*)$`)
	verdictLine = regexp.MustCompile(`^(guarded|validated|invariant|local|recovered|unused): \S`)
	testName    = regexp.MustCompile(`\b(Test|Fuzz)[A-Z]\w*`)
	testFunc    = regexp.MustCompile(`(?m)^func ((Test|Fuzz)\w+)\(`)
)

func TestEveryPanicCallIsListedInTheInventory(t *testing.T) {
	module, err := exec.Command("go", "list", "-m", "-f", "{{.Version}} {{.Dir}}", "github.com/cometbft/cometbft").Output()
	must(t, err)
	version, dir, _ := strings.Cut(strings.TrimSpace(string(module)), " ")
	unlisted, tests := map[string]bool{}, map[string]bool{}
	collect := func(path string, source []byte) { addSites(t, unlisted, path, source) }
	eachGoFile(t, dir, collect, "consensus", "state", "evidence", "types")
	eachGoFile(t, "../..", collect, "app", "node", "tools")
	eachGoFile(t, "../..", func(_ string, source []byte) {
		for _, match := range testFunc.FindAllSubmatch(source, -1) {
			tests[string(match[1])] = true
		}
	}, "app", "node", "tools", "ledger")

	text, err := os.ReadFile(inventoryFile)
	must(t, err)
	_, entries, current := strings.Cut(string(text), "\nversion "+version+"\n\n")
	if !current {
		t.Fatalf("%s is not for CometBFT %s: review its verdicts, and update its version", inventoryFile, version)
	}
	for entry := range strings.SplitSeq(entries, "\n\n") {
		if !strings.HasPrefix(entry, "#") {
			checkEntry(t, entry, unlisted, tests)
		}
	}
	for site := range unlisted {
		if !strings.HasSuffix(site, " implicit") {
			t.Errorf("%s has no verdict for %q", inventoryFile, site)
		}
	}
}

// checkEntry validates one entry of testdata/panics.txt, and deletes the call sites that it covers from unlisted.
func checkEntry(t *testing.T, entry string, unlisted, tests map[string]bool) {
	reason, sites, _ := strings.Cut(entry, "\n\t")
	named := testName.FindAllString(reason, -1)
	if !verdictLine.MatchString(reason) || sites == "" || strings.HasPrefix(reason, "guarded") && len(named) == 0 {
		t.Errorf("an entry needs a verdict, a reason, sites and, if it is guarded, a test:\n%s", entry)
	}
	for _, name := range named {
		if !tests[name] {
			t.Errorf("%s names %s, which does not exist", inventoryFile, name)
		}
	}
	for line := range strings.Lines(sites) {
		fields := strings.Fields(line)
		if len(fields) < 3 {
			t.Fatalf("%q is not a file, a function and calls", line)
		}
		for _, call := range fields[2:] {
			site := fields[0] + " " + fields[1] + " " + call
			if !unlisted[site] {
				t.Errorf("%q does not exist, or is listed twice in %s", site, inventoryFile)
			}
			delete(unlisted, site)
		}
	}
}

// addSites records in sites each function of a Go file, and each call that panics or exits.
func addSites(t *testing.T, sites map[string]bool, path string, source []byte) {
	if strings.HasSuffix(path, "_test.go") {
		return
	}
	file, err := parser.ParseFile(token.NewFileSet(), path, source, parser.SkipObjectResolution)
	must(t, err)
	calls := map[string]int{}
	for _, declaration := range file.Decls {
		name := "var"
		if f, is := declaration.(*ast.FuncDecl); is {
			if name = f.Name.Name; f.Recv != nil {
				name = strings.TrimPrefix(gotypes.ExprString(f.Recv.List[0].Type), "*") + "." + name
			}
		}
		sites[path+" "+name+" implicit"] = true
		for node := range ast.Preorder(declaration) {
			if call, is := node.(*ast.CallExpr); is && fatalCall.MatchString(gotypes.ExprString(call.Fun)) {
				calls[name]++
				sites[fmt.Sprintf("%s %s %d", path, name, calls[name])] = true
			}
		}
	}
}

// eachGoFile visits the files in some directories under root, except for those that handle no input from peers.
func eachGoFile(t *testing.T, root string, visit func(path string, source []byte), dirs ...string) {
	files := os.DirFS(root)
	for _, dir := range dirs {
		must(t, fs.WalkDir(files, dir, func(path string, d fs.DirEntry, err error) error {
			if err == nil && d.IsDir() && slices.Contains([]string{"mocks", "testdata", "setup", "devnet", "bench"}, d.Name()) {
				return fs.SkipDir
			}
			if err != nil || !strings.HasSuffix(path, ".go") {
				return err
			}
			source, err := fs.ReadFile(files, path)
			if err == nil {
				visit(path, source)
			}
			return err
		}))
	}
}
