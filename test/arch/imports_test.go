package arch

import (
	"fmt"
	"go/parser"
	"path"
	"slices"
	"strings"
	"testing"
)

func TestPackagesHaveOnlyAllowedImports(t *testing.T) {
	for _, s := range sources(t, ".", parser.ImportsOnly) {
		if s.test {
			continue
		}
		for _, imported := range s.imports {
			if problem := violation(path.Dir(s.path), imported); problem != "" {
				t.Errorf("%s: %s", s.path, problem)
			}
		}
	}
}

// violation returns the reason why the package in dir may not import `imported`, or "" if it may.
func violation(dir, imported string) string {
	from, ok := packageOf(dir)
	if !ok {
		return fmt.Sprintf("%s is not in the table of packages_test.go: add it with its reason", dir)
	}
	target, ours := strings.CutPrefix(imported, module+"/")
	if !ours {
		return libraryViolation(from, imported)
	}
	to, ok := packageOf(target)
	switch {
	case !ok:
		return fmt.Sprintf("imports %s, which is not in the table", imported)
	case forTests(target) && !forTests(dir) && from.path != "test":
		return fmt.Sprintf("imports %s, which is for tests; only _test.go files, test/ and packages named …test may", target)
	case from.path == to.path || slices.Contains(from.may, to.path):
		return ""
	case slices.Contains(from.may, everyPackage) && !within(to.path, "cmd") && to.path != "test":
		return ""
	}
	return fmt.Sprintf("the arrow %s → %s is not allowed: %s. Declare the narrow interface that %s needs, let node "+
		"supply it; or, if the design is to change, add the arrow to packages_test.go with its reason and a decision note",
		from.path, to.path, from.why, from.path)
}

// libraryViolation checks an external import against the most specific matching rule in `libraries`. It returns the
// problem, or "" if the import is allowed.
func libraryViolation(from pkg, imported string) string {
	var rule library
	for _, l := range libraries {
		if within(imported, l.path) && len(l.path) > len(rule.path) {
			rule = l
		}
	}
	if rule.path == "" || slices.Contains(rule.packages, from.path) {
		return ""
	}
	return fmt.Sprintf("the arrow %s → %s is not allowed, it is for %s: %s. Ask one of those packages for what you need",
		from.path, imported, strings.Join(rule.packages, ", "), rule.why)
}

func TestForbiddenImportsAreDetected(t *testing.T) {
	cases := []struct {
		dir, imported string
		want          string // a substring of the violation; empty if the import is allowed
	}{
		{"ledger", module + "/crypto", ""},
		{"crypto/keystore", module + "/crypto", ""},
		{"ledger/store", module + "/crypto/smt", ""},
		{"node", module + "/rpc", ""},
		{"node/devnet", module + "/app", ""},
		{"cmd/tally", module + "/node/devnet", ""},
		{"app", "github.com/cometbft/cometbft/abci/types", ""},
		{"client", "github.com/cometbft/cometbft/types", ""},
		{"ledger/ledgertest", module + "/ledger", ""},
		{"test/byzantine", module + "/ledger/ledgertest", ""},

		{"ledger", module + "/ledger/store", "ledger → ledger/store"},
		{"ledger", module + "/crypto/smt", "ledger → crypto/smt"},
		{"ledger/store", module + "/crypto", "ledger/store → crypto "},
		{"crypto", module + "/ledger", "crypto → ledger"},
		{"crypto/smt", module + "/crypto", "crypto/smt → crypto"},
		{"crypto", module + "/crypto/smt", "crypto → crypto/smt"},
		{"config", module + "/ledger", "config → ledger"},
		{"rpc", module + "/app", "rpc → app"},
		{"rpc", module + "/explorer", "rpc → explorer"},
		{"app", module + "/rpc", "app → rpc"},
		{"explorer/web", module + "/ledger/store", "explorer → ledger/store"},
		{"client", module + "/node", "client → node"},
		{"cmd/tally", module + "/app", "cmd → app"},
		{"node", module + "/tools/recovery", "node → tools"},
		{"node", module + "/client", "node → client"},
		{"client", module + "/wallet/payrun", "client → wallet"},
		{"wallet/payrun", module + "/node", "wallet → node"},
		{"node", module + "/cmd/tally", "node → cmd"},
		{"node", module + "/test/arch", "node → test"},
		{"node", module + "/ledger/ledgertest", "which is for tests"},
		{"ledger", module + "/stray", "which is not in the table"},
		{"stray", module + "/crypto", "is not in the table"},
		{"ledger", "github.com/cometbft/cometbft/types", "ledger → github.com/cometbft/cometbft/types"},
		{"client", "github.com/cometbft/cometbft/abci/types", "client → github.com/cometbft/cometbft/abci"},
		{"rpc", "github.com/cockroachdb/pebble", "rpc → github.com/cockroachdb/pebble"},
		{"node", "github.com/spf13/viper", "node → github.com/spf13/viper"},
		{"ledger", "github.com/ethereum/go-ethereum/crypto/secp256k1", "ledger → "},
	}
	for _, c := range cases {
		got := violation(c.dir, c.imported)
		if (c.want == "") != (got == "") || !strings.Contains(got, c.want) {
			t.Errorf("%s imports %s: got %q, want %q", c.dir, c.imported, got, c.want)
		}
	}
}

func TestImportRulesAreUniqueAndNameOnlyListedPackages(t *testing.T) {
	names := map[string]bool{}
	for _, r := range packages {
		if r.why == "" || names[r.path] {
			t.Errorf("package %s stands twice or without a reason", r.path)
		}
		names[r.path] = true
	}
	for _, r := range packages {
		for _, to := range r.may {
			if to != everyPackage && !names[to] {
				t.Errorf("package %s may import %s, which is not in the table", r.path, to)
			}
		}
	}
	for _, l := range libraries {
		for _, r := range l.packages {
			if !names[r] {
				t.Errorf("library %s is for %s, which is not in the table", l.path, r)
			}
		}
	}
}
