package surface

import (
	"archive/zip"
	"cmp"
	"fmt"
	"go/ast"
	"go/build"
	"go/parser"
	"go/token"
	"go/types"
	"io"
	"io/fs"
	"os"
	"path"
	"slices"
	"strconv"
	"strings"
	"testing"

	"golang.org/x/exp/apidiff"
	"golang.org/x/tools/go/packages"

	"github.com/tallystick/tallystick/test/compat/released"
)

const (
	module     = "github.com/tallystick/tallystick/"
	moduleRoot = "../../.."
)

// promised lists the Go packages that have a compatibility guarantee.
var promised = []string{
	"client", "client/proof", "rpc/wire", "ledger",
	"crypto", "crypto/keystore", "crypto/mnemonic", "crypto/pasted", "crypto/smt",
}

// The compatibility guarantee covers crypto/..., so `promised` must list every current or released package under crypto.
func TestCompatibilityGuaranteeListsEveryCryptoPackage(t *testing.T) {
	trees := map[string]fs.FS{"the working tree": os.DirFS(moduleRoot), "the latest release": openSource(t, released.Latest())}
	for where, tree := range trees {
		for _, name := range cryptoPackages(t, tree) {
			if !slices.Contains(promised, name) {
				t.Errorf("%s has the package %s: add it to promised and to docs/reference/compatibility.md", where, name)
			}
		}
	}
}

func TestCompatibilityPageListsEveryStableGoPackage(t *testing.T) {
	page, err := os.ReadFile(path.Join(moduleRoot, "docs/reference/compatibility.md"))
	if err != nil {
		t.Fatal(err)
	}
	_, item, _ := strings.Cut(string(page), "\n- Go packages:")
	item, _, _ = strings.Cut(item, "\n- ")
	for _, name := range promised {
		if !strings.Contains(item, "`"+name+"`") {
			t.Errorf("docs/reference/compatibility.md: the guarantee for Go packages omits %s", name)
		}
	}
}

// cryptoPackages lists crypto and the packages below it that another module can import.
func cryptoPackages(t *testing.T, tree fs.FS) []string {
	t.Helper()
	var names []string
	err := fs.WalkDir(tree, "crypto", func(name string, e fs.DirEntry, err error) error {
		switch {
		case err != nil:
			return err
		case e.IsDir() && (e.Name() == "internal" || e.Name() == "testdata"):
			return fs.SkipDir
		case path.Ext(name) == ".go" && !strings.HasSuffix(name, "_test.go"):
			names = append(names, path.Dir(name))
		}
		return nil
	})
	if err != nil {
		t.Fatal(err)
	}
	return unique(names)
}

// Programs that use the released packages must compile with the current ones.
func TestPublicGoPackagesStayCompatibleWithTheLatestRelease(t *testing.T) {
	before := &sourceImporter{archive: openSource(t, released.Latest()), files: token.NewFileSet(), done: map[string]*types.Package{}}
	Check(t, GoPackages, changedPackages(t, before, load(t, unique(before.needs(t)))))
}

// moved maps the import paths of released source to their current paths.
var moved = map[string]string{
	"github.com/btcsuite/btcd/btcutil/hdkeychain": "github.com/btcsuite/btcd/btcutil/v2/hdkeychain",
	"github.com/btcsuite/btcd/chaincfg":           "github.com/btcsuite/btcd/chaincfg/v2",
}

func changedPackages(t *testing.T, before *sourceImporter, today map[string]*types.Package) []string {
	before.others = today
	var changes []string
	recorded := cryptoPackages(t, before.archive)
	for _, name := range promised {
		if strings.HasPrefix(name, "crypto/") && !slices.Contains(recorded, name) {
			continue // the package did not exist in this release
		}
		old, err := before.Import(module + name)
		if err != nil {
			t.Fatal(err)
		}
		now := today[module+name]
		if now == nil {
			changes = append(changes, name+": the package is gone")
			continue
		}
		changes = append(changes, incompatible(name, old, now)...)
	}
	for _, err := range before.problems {
		changes = append(changes, "the released source does not fit what it imports: "+err)
	}
	return changes
}

// incompatible lists the breaking changes of a package.
func incompatible(name string, old, now *types.Package) []string {
	var changes []string
	for _, c := range apidiff.Changes(old, now).Changes {
		if c.Compatible {
			continue
		}
		message := c.Message
		if method, added := strings.CutSuffix(message, ": added"); added {
			message = method + ": a method more in an interface, which types of before do not have"
		}
		changes = append(changes, name+"."+message)
	}
	return changes
}

// load returns the types of the current packages, by path. It omits packages that fail to load.
func load(t *testing.T, paths []string) map[string]*types.Package {
	t.Helper()
	loaded, err := packages.Load(&packages.Config{Mode: packages.LoadTypes &^ packages.NeedImports, Context: t.Context(), Dir: moduleRoot}, paths...)
	if err != nil {
		t.Fatal(err)
	}
	found := map[string]*types.Package{"unsafe": types.Unsafe}
	for _, p := range loaded {
		if len(p.Errors) > 0 {
			t.Logf("%s: %v", p.PkgPath, p.Errors)
		}
		if p.Types != nil && p.Types.Complete() {
			found[p.PkgPath] = p.Types
		}
	}
	return found
}

// sourceImporter type-checks the released packages from source, against the current dependencies. The fixtures hold
// source because export data depends on the Go version and is not human-readable.
type sourceImporter struct {
	archive  *zip.ReadCloser
	files    *token.FileSet
	others   map[string]*types.Package
	done     map[string]*types.Package
	problems []string
}

// Import implements types.Importer.
func (r *sourceImporter) Import(importPath string) (*types.Package, error) {
	name, ours := strings.CutPrefix(importPath, module)
	if !ours {
		if p := r.others[cmp.Or(moved[importPath], importPath)]; p != nil {
			return p, nil
		}
		// Return an empty stub package. Only function bodies use this import, and they are not type-checked.
		p := types.NewPackage(importPath, path.Base(importPath))
		p.MarkComplete()
		return p, nil
	}
	if p := r.done[importPath]; p != nil {
		return p, nil
	}
	files, err := r.parse(name)
	if err != nil {
		return nil, err
	}
	config := types.Config{Importer: r, IgnoreFuncBodies: true, Error: func(err error) { r.problems = append(r.problems, err.Error()) }}
	p, _ := config.Check(importPath, r.files, files, nil) // the error handler collects the errors
	r.done[importPath] = p
	return p, nil
}

// parse parses the files of a package that match this platform's build constraints.
func (r *sourceImporter) parse(dir string) ([]*ast.File, error) {
	entries, err := fs.ReadDir(r.archive, dir)
	if err != nil {
		return nil, fmt.Errorf("source.zip: %w", err)
	}
	context := build.Default
	context.OpenFile = func(name string) (io.ReadCloser, error) { return r.archive.Open(name) }
	context.JoinPath = path.Join
	var files []*ast.File
	for _, e := range entries {
		if ok, err := context.MatchFile(dir, e.Name()); err != nil || !ok || path.Ext(e.Name()) != ".go" {
			continue
		}
		text, err := fs.ReadFile(r.archive, path.Join(dir, e.Name()))
		if err != nil {
			return nil, err
		}
		file, err := parser.ParseFile(r.files, path.Join(dir, e.Name()), text, parser.SkipObjectResolution)
		if err != nil {
			return nil, err
		}
		files = append(files, file)
	}
	return files, nil
}

// needs returns the import paths to load: the packages in `promised`, and the external imports of the released source.
func (r *sourceImporter) needs(t *testing.T) []string {
	t.Helper()
	var paths []string
	for _, name := range promised {
		paths = append(paths, module+name)
	}
	var dirs []string
	for _, file := range r.archive.File {
		if path.Ext(file.Name) == ".go" {
			dirs = append(dirs, path.Dir(file.Name))
		}
	}
	for _, name := range unique(dirs) {
		files, err := r.parse(name)
		if err != nil || len(files) == 0 {
			t.Fatalf("%s: %d files, %v", name, len(files), err)
		}
		for _, file := range files {
			for _, clause := range file.Imports {
				imported, err := strconv.Unquote(clause.Path.Value)
				if err != nil {
					t.Fatal(err)
				}
				if !strings.HasPrefix(imported, module) && imported != "unsafe" {
					paths = append(paths, cmp.Or(moved[imported], imported))
				}
			}
		}
	}
	return paths
}
