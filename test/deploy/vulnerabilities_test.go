//go:build long

package deploy

import (
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"strings"
	"testing"
	"testing/fstest"
)

// databaseWith returns the URL of a database in which one function of package os is vulnerable.
func databaseWith(t *testing.T, function string) string {
	const modified = `"modified": "2026-01-01T00:00:00Z"`
	const entry = `"id": "GO-2026-0001", ` + modified
	dir := t.TempDir()
	err := os.CopyFS(dir, fstest.MapFS{
		"index/db.json":      {Data: []byte(`{` + modified + `}`)},
		"index/modules.json": {Data: []byte(`[{"path": "stdlib", "vulns": [{` + entry + `}]}]`)},
		"ID/GO-2026-0001.json": {Data: []byte(`{` + entry + `, "database_specific": {}, "affected": [{
			"package": {"name": "stdlib", "ecosystem": "Go"},
			"ranges": [{"type": "SEMVER", "events": [{"introduced": "0"}]}],
			"ecosystem_specific": {"imports": [{"path": "os", "symbols": ["` + function + `"]}]}}]}`)},
	})
	if err != nil {
		t.Fatal(err)
	}
	return "file://" + dir
}

func TestVulnerabilityCheckNeverPassesWithoutADatabase(t *testing.T) {
	down := httptest.NewServer(http.HandlerFunc(func(http.ResponseWriter, *http.Request) { panic(http.ErrAbortHandler) }))
	defer down.Close()
	for name, c := range map[string]struct {
		database string
		code     int
		want     string
	}{
		"not called":      {databaseWith(t, "Chdir"), 0, "No vulnerabilities found"},
		"called":          {databaseWith(t, "Rename"), 3, "VULNERABLE"},
		"unreachable":     {down.URL, 1, "UNKNOWN"},
		"empty directory": {"file://" + t.TempDir(), 1, "UNKNOWN"},
	} {
		check := exec.Command("../../scripts/check-vulnerabilities", "./internal/atomicfile")
		check.Env = append(os.Environ(), "GOVULNDB="+c.database)
		if out, err := check.CombinedOutput(); check.ProcessState.ExitCode() != c.code || !strings.Contains(string(out), c.want) {
			t.Errorf("%s: got %v, want exit code %d and %q:\n%s", name, err, c.code, c.want, out)
		}
	}
}
