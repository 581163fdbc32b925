package arch

import (
	"os"
	"os/exec"
	"slices"
	"strings"
	"testing"
)

// SQLite's Go code is generated for one version of libc, and supports no other. Updating any other module can raise it.
func TestSQLiteHasItsOwnVersionOfLibc(t *testing.T) {
	list := func(format, module string) string {
		out, err := exec.Command("go", "list", "-m", "-f", format, module).Output()
		if err != nil {
			t.Fatalf("go list %s: %v", module, err)
		}
		return strings.TrimSpace(string(out))
	}
	const libc = "modernc.org/libc"
	required, err := os.ReadFile(list("{{.GoMod}}", "modernc.org/sqlite"))
	if err != nil {
		t.Fatal(err)
	}
	words := strings.Fields(string(required))
	if got, want := list("{{.Version}}", libc), words[slices.Index(words, libc)+1]; got != want {
		t.Errorf("go.mod selects %s %s, but SQLite requires exactly %s", libc, got, want)
	}
}
