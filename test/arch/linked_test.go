package arch

import (
	"bytes"
	"encoding/json"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
)

// notInANode lists what neither the core nor tally-node may link: the explorer, SQL, webhooks, clients, the wallet and
// its files. Each entry includes its subpackages.
var notInANode = []string{
	"explorer", "node/api/explorerhost", "node/api/webhook", "node/blockreaders",
	"client", "wallet", "crypto/keystore", "crypto/mnemonic", "internal/signerprogram", "internal/csvfile", "node/validator/pkcs11",
	"modernc.org/sqlite", "github.com/jackc/pgx", "github.com/pressly/goose", "github.com/danielgtaylor/huma",
}

// onlyForDependencies lists packages that our node code must not import. They are linked anyway, because libraries import
// them for features that a node never enables, such as CometBFT's PostgreSQL indexer.
var onlyForDependencies = []string{"database/sql", "github.com/lib/pq", "html/template"}

// signerPackages are all our packages that tally-signer may link. It holds keys, so each addition needs a reason.
var signerPackages = []string{
	"cmd/internal/helptext", "cmd/internal/homeowner", "cmd/internal/program", "cmd/internal/signing", "cmd/internal/strictflags",
	"cmd/tally-signer", "config", "crypto", "ledger",
	"internal/atomicfile", "internal/awake", "internal/dirlock", "internal/jsonfile", "internal/safetext", "internal/signerprogram",
	"internal/localpath", "internal/textfile", "internal/tomlfile",
	"node/comet/wal", "node/internal/reactor", "node/setup/card", "node/setup/lastsign", "node/setup/nodehome",
	"node/validator/pkcs11", "node/validator/remotesigner", "node/validator/signer",
}

// closure is a set of packages with everything that they import.
type closure struct {
	ours    map[string][]string // the imports of each of our packages, by directory
	foreign []string
}

// closureOf returns the closure of our packages in the given directories, which may end in "/...".
func closureOf(t *testing.T, dirs ...string) closure {
	t.Helper()
	list := exec.Command("go", "list", "-deps", "-json=ImportPath,Imports")
	for _, dir := range dirs {
		list.Args = append(list.Args, module+"/"+dir)
	}
	list.Stderr = t.Output()
	out, err := list.Output()
	if err != nil {
		t.Fatalf("go list: %v", err)
	}
	c := closure{ours: map[string][]string{}}
	for packages := json.NewDecoder(bytes.NewReader(out)); packages.More(); {
		var p struct {
			ImportPath string
			Imports    []string
		}
		if err := packages.Decode(&p); err != nil {
			t.Fatal(err)
		}
		dir, ours := strings.CutPrefix(p.ImportPath, module+"/")
		if !ours {
			c.foreign = append(c.foreign, p.ImportPath)
			continue
		}
		c.ours[dir] = p.Imports
	}
	return c
}

func readText(t *testing.T, file string) string {
	t.Helper()
	data, err := os.ReadFile(file)
	if err != nil {
		t.Fatal(err)
	}
	return string(data)
}

// expectExactly checks that the closure contains exactly the listed packages of this module.
func (c closure) expectExactly(t *testing.T, list []string) {
	t.Helper()
	for dir := range c.ours {
		if !slices.Contains(list, dir) {
			t.Errorf("%s is linked, but is not in the list", dir)
		}
	}
	for _, dir := range list {
		if _, linked := c.ours[dir]; !linked {
			t.Errorf("%s is no longer linked: remove it from the list", dir)
		}
	}
}

// expectNone fails the test if c has one of the forbidden packages or their subpackages.
func (c closure) expectNone(t *testing.T, forbidden ...string) {
	t.Helper()
	for _, path := range slices.AppendSeq(slices.Clone(c.foreign), maps.Keys(c.ours)) {
		if slices.ContainsFunc(forbidden, func(f string) bool { return within(path, f) }) {
			t.Errorf("%s must not be linked", path)
		}
	}
	for dir, imports := range c.ours {
		for _, imported := range imports {
			if slices.Contains(onlyForDependencies, imported) {
				t.Errorf("%s must not import %s", dir, imported)
			}
		}
	}
}

// corePackages returns the packages that docs/internals/architecture.md lists under "The consensus-critical core".
func corePackages(t *testing.T) (dirs []string) {
	t.Helper()
	_, section, _ := strings.Cut(readText(t, filepath.Join(root, "docs", "internals", "architecture.md")), "# The consensus-critical core\n")
	section, _, _ = strings.Cut(section, "\n#")
	for _, cell := range regexp.MustCompile(`(?m)^\|[^|]+`).FindAllString(section, -1) {
		for _, name := range inlineCode.FindAllString(cell, -1) {
			dirs = append(dirs, strings.Trim(name, "`"))
		}
	}
	if !slices.Contains(dirs, "ledger") {
		t.Fatalf("the table of the core in docs/internals/architecture.md lists %v", dirs)
	}
	return dirs
}

// docs/internals/architecture.md lists the consensus-critical packages for auditors. Those packages must not import any other
// package of this module.
func TestConsensusCoreImportsOnlyDocumentedPackages(t *testing.T) {
	listed := corePackages(t)
	core := closureOf(t, listed...)
	core.expectExactly(t, listed)
	core.expectNone(t, append([]string{"rpc", "node/api", "cmd"}, notInANode...)...)
}

func TestNodeBinaryExcludesExplorerWalletAndTools(t *testing.T) {
	node := closureOf(t, "cmd/tally-node")
	node.expectNone(t, append([]string{"tools", "node/devnet"}, notInANode...)...)
}

// GO-2026-4479 covers every version of this module, so govulncheck would stop each release.
func TestProgramsDoNotLinkDTLSv2(t *testing.T) {
	const module = "github.com/pion/dtls/v2"
	if slices.ContainsFunc(closureOf(t, "cmd/tally", "cmd/tally-node", "cmd/tally-signer").foreign, func(p string) bool { return within(p, module) }) {
		t.Errorf("%s must not be linked", module)
	}
}

func TestLedgerCryptoRPCAndClientDoNotDependOnTheNodesSettings(t *testing.T) {
	closureOf(t, "ledger/...", "crypto/...", "rpc/...", "client/...").expectNone(t, "config")
}

func TestSignerBinaryLinksOnlyAllowedPackages(t *testing.T) {
	signer := closureOf(t, "cmd/tally-signer")
	signer.expectExactly(t, signerPackages)
	signer.expectNone(t, "github.com/cockroachdb/pebble")
}

// Every test binary that links libp2p takes seconds longer to build.
func TestStorageAndSetupPackagesDoNotDependOnTheNetworkStack(t *testing.T) {
	light := []string{"node/comet/chaindb", "node/comet/screen", "node/setup/nodehome"}
	if slices.ContainsFunc(closureOf(t, light...).foreign, func(p string) bool { return within(p, "github.com/libp2p/go-libp2p") }) {
		t.Errorf("one of %v imports libp2p, probably through CometBFT's node, consensus, blocksync or privval package", light)
	}
}

// Pebble's dependency swiss compiles only with the Go versions that it lists.
func TestPublicPackagesDoNotDependOnPebble(t *testing.T) {
	public := closureOf(t, "client", "client/proof", "rpc/wire", "ledger", "crypto", "crypto/keystore", "crypto/mnemonic", "crypto/pasted", "crypto/smt")
	public.expectNone(t, "github.com/cockroachdb/pebble", "github.com/cockroachdb/swiss")
}
